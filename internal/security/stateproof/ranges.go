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
		// A server could otherwise keep the client asking for the same range forever.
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
// are nil at the ends of a segment. The cases are those of "Ranges" in
// docs/reference/format/state-proof.md. They follow from the order of a segment: segment records
// come first, and then the versions by key, newest first.
func (s *State) isHarmlessGap(span Span, a, b *tlog.Record) bool {
	if b != nil {
		endsBeforeSpan := b.Op == tlog.OpSegment || bytes.Compare(b.Key, span.Start) < 0
		// The gap can have versions of the span's first key, but they are even newer than b, which
		// is already after the state.
		endsAfterState := bytes.Equal(b.Key, span.Start) && b.Seq >= s.Size
		if endsBeforeSpan || endsAfterState {
			return true
		}
	}

	// Only a version can bound the gap's keys from below. The key of a segment record is an id,
	// and says nothing about the keys that follow it.
	if a == nil || a.Op == tlog.OpSegment {
		return false
	}

	// System records sort after all client keys, so a gap that follows one has no key of span.
	startsAfterSpan := system.IsRecord(a) || !span.endsAfter(a.Key)
	if startsAfterSpan {
		return true
	}

	// A version in the state supersedes the older versions of its key. One that is after the state
	// does not, so the gap could hide the version that is current.
	supersedesGap := a.Seq < s.Size

	// The span's last key is known if its exclusive end is that key followed by a zero byte.
	isLastKey := len(span.End) == len(a.Key)+1 && bytes.HasPrefix(span.End, a.Key) && span.End[len(a.Key)] == 0
	if isLastKey && supersedesGap {
		return true
	}

	// Between two versions of a key lie only other versions of it. They do not matter if a
	// supersedes them, or if they are newer than a version that is already after the state.
	isWithinKey := b != nil && bytes.Equal(a.Key, b.Key)
	return isWithinKey && (supersedesGap || b.Seq >= s.Size)
}
