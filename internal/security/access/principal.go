package access

import (
	"bytes"
	"slices"
	"strings"
)

// Principal is who stands behind a request: the holder of a key. Its name becomes part of every record that it writes.
type Principal struct {
	Name string
	Role Role
	// Prefixes are those of the ledger's keys that it may touch, ascending, none within another; nil for all.
	Prefixes []string
}

// May says whether the role is enough for a request. Where one key of the ledger is concerned, Covers has to agree.
func (p *Principal) May(need Need) bool {
	return slices.Contains(grants[p.Role], need) && (need != InspectAll || p.Prefixes == nil)
}

// Covers says whether a key of the ledger lies below the prefixes.
func (p *Principal) Covers(key []byte) bool {
	if p.Prefixes == nil {
		return true
	}
	for _, prefix := range p.Prefixes {
		if len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix {
			return true
		}
	}
	return false
}

// Span is a range of keys: from Start up to End, without it. A nil End is no bound.
type Span struct{ Start, End []byte }

// Spans returns the parts of a range that lie below the prefixes, ascending.
func (p *Principal) Spans(whole Span) []Span {
	if p.Prefixes == nil {
		return []Span{whole}
	}
	var out []Span
	for _, prefix := range p.Prefixes {
		s := Span{Start: []byte(prefix), End: After(prefix)}
		if bytes.Compare(s.Start, whole.Start) < 0 {
			s.Start = whole.Start
		}
		if s.End == nil || whole.End != nil && bytes.Compare(whole.End, s.End) < 0 {
			s.End = whole.End
		}
		if s.End == nil || bytes.Compare(s.Start, s.End) < 0 {
			out = append(out, s)
		}
	}
	return out
}

// After returns the least key behind all that begin with prefix; nil when there is none.
func After(prefix string) []byte {
	end := []byte(prefix)
	for len(end) > 0 {
		if end[len(end)-1] < 0xff {
			end[len(end)-1]++
			return end
		}
		end = end[:len(end)-1]
	}
	return nil
}

// normal returns prefixes ascending, without those that lie within another; nil when one of them is empty, or there is none.
func normal(prefixes []string) []string {
	sorted := slices.Sorted(slices.Values(prefixes))
	var out []string
	for _, p := range sorted {
		if p == "" {
			return nil
		}
		if len(out) == 0 || !strings.HasPrefix(p, out[len(out)-1]) {
			out = append(out, p)
		}
	}
	return out
}
