package stateproof

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

func (s Span) isEmpty() bool { return !s.endsAfter(s.Start) }

func (s Span) endsAfter(key []byte) bool { return len(s.End) == 0 || bytes.Compare(key, s.End) < 0 }

func (s Span) contains(key []byte) bool { return bytes.Compare(key, s.Start) >= 0 && s.endsAfter(key) }

// After returns what remains of r after the proven span, and reports whether anything does. It returns
// an error unless that span is the next part of r.
func (r Range) After(proven Span) (rest Range, hasRest bool, _ error) {
	hasStart, hasEnd := bytes.Equal(proven.Start, r.Start), bytes.Equal(proven.End, r.End)
	rest = r
	switch {
	case hasStart && hasEnd:
		return rest, false, nil
	case proven.isEmpty():
	case !r.Reverse && hasStart && len(proven.End) > 0 && r.endsAfter(proven.End):
		rest.Start = proven.End
		return rest, true, nil
	case r.Reverse && hasEnd && r.contains(proven.Start):
		rest.End = proven.Start
		return rest, true, nil
	}
	return rest, false, fmt.Errorf("the proof covers the keys from %.100q to %.100q, but those from %.100q to %.100q were requested",
		proven.Start, proven.End, r.Start, r.End)
}

// Range returns the newest version of every key in span, by ascending key. That includes deletes, but
// not system records.
func (s *State) Range(span Span) (newest []tlog.Record, _ error) {
	if !s.IsComplete() {
		return nil, fmt.Errorf("no segment covers the entries below %d", s.uncovered)
	}
	collect := func(r *tlog.Record) {
		if r.Op != tlog.OpSegment && r.Seq < s.Size && span.contains(r.Key) && !system.IsRecord(r) {
			newest = append(newest, *r)
		}
	}
	for _, e := range s.tail {
		collect(&e.Record)
	}
	for i := range s.Segments {
		g := &s.Segments[i]
		if g.FirstSeq >= s.Size {
			continue
		}
		var before *tlog.Record
		for j := 0; j <= len(g.Records); j++ {
			var after *tlog.Record
			if j < len(g.Records) {
				after = &g.Records[j]
				collect(after)
			}
			if g.HasGapBefore(j) && !s.isHarmlessGap(span, before, after) {
				return nil, fmt.Errorf("segment %s may have more keys of the range", g.ID())
			}
			before = after
		}
	}
	slices.SortFunc(newest, func(a, b tlog.Record) int { return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(b.Seq, a.Seq)) })
	return slices.CompactFunc(newest, func(a, b tlog.Record) bool { return bytes.Equal(a.Key, b.Key) }), nil
}

// isHarmlessGap reports whether the leaves between a and b hold no newest version in span. a and b
// are nil at the ends of a segment.
func (s *State) isHarmlessGap(span Span, a, b *tlog.Record) bool {
	if b != nil && (b.Op == tlog.OpSegment || bytes.Compare(b.Key, span.Start) < 0 || (bytes.Equal(b.Key, span.Start) && b.Seq >= s.Size)) {
		return true
	}
	if a == nil || a.Op == tlog.OpSegment {
		return false
	}
	isLastKey := len(span.End) == len(a.Key)+1 && bytes.HasPrefix(span.End, a.Key) && span.End[len(a.Key)] == 0
	return system.IsRecord(a) || !span.endsAfter(a.Key) || (isLastKey && a.Seq < s.Size) ||
		(b != nil && bytes.Equal(a.Key, b.Key) && (a.Seq < s.Size || b.Seq >= s.Size))
}
