package access

import (
	"bytes"
	"slices"
	"strings"
)

// Principal is the authenticated identity of a request. Its name is stored in every record that it
// writes.
type Principal struct {
	Name string
	Role Role
	// Prefixes lists the key prefixes that the principal may access, sorted and non-overlapping.
	// nil means all keys.
	Prefixes []string
	// NeighborProofs grants InspectNeighbors despite Prefixes.
	NeighborProofs bool
	// The remaining fields are those of the Key.
	Tenant                                string
	AppendOnly, AllowAdds, ManageSubjects bool
	OpenTenants                           bool
}

// May reports whether the principal's role grants a permission. For a request on a specific key,
// the caller must also check Covers.
func (p *Principal) May(need Permission) bool {
	if p.Prefixes != nil && (need == InspectAll || (need == InspectNeighbors && !p.NeighborProofs)) {
		return false
	}
	if need == ReadRetention {
		return p.Tenant != ""
	}
	return slices.Contains(grants[p.Role], need) || (need == ManageSubjects && p.ManageSubjects)
}

// IsApplication reports whether the principal serves an application or a customer. The other roles operate
// or check the whole ledger.
func (p *Principal) IsApplication() bool {
	return p.Role == Reader || p.Role == Writer || p.Role == Provisioner || (p.Role == Auditor && p.Prefixes != nil)
}

// HasSameRights reports whether p and other may do the same things.
func (p *Principal) HasSameRights(other *Principal) bool {
	return p.Role == other.Role && slices.Equal(p.Prefixes, other.Prefixes) && p.NeighborProofs == other.NeighborProofs &&
		p.Tenant == other.Tenant && p.AppendOnly == other.AppendOnly && p.AllowAdds == other.AllowAdds &&
		p.ManageSubjects == other.ManageSubjects && p.OpenTenants == other.OpenTenants
}

// Covers reports whether key matches one of the principal's prefixes.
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

// Span is the half-open key range [Start, End). A nil End is unbounded.
type Span struct{ Start, End []byte }

// Spans returns the parts of whole that the principal's prefixes cover, in ascending order.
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
		if s.End == nil || (whole.End != nil && bytes.Compare(whole.End, s.End) < 0) {
			s.End = whole.End
		}
		if s.End == nil || bytes.Compare(s.Start, s.End) < 0 {
			out = append(out, s)
		}
	}
	return out
}

// CoversSpan reports whether every key in whole matches one of the principal's prefixes.
func (p *Principal) CoversSpan(whole Span) bool {
	next := whole.Start
	for _, s := range p.Spans(whole) {
		if !bytes.Equal(s.Start, next) {
			return false
		}
		next = s.End
		if bytes.Equal(next, whole.End) {
			return true
		}
	}
	return false
}

// After returns the smallest key greater than all keys with the given prefix, or nil if there is
// none.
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

// normalizePrefixes sorts prefixes and removes those covered by another. It returns nil if the list
// is empty or contains the empty prefix.
func normalizePrefixes(prefixes []string) []string {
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
