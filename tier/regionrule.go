package tier

import (
	"bytes"
	"cmp"
	"slices"
)

// RegionRule selects the segments that a region's nodes keep locally. They read all others from the
// store. This file has the pure logic, and regionfiles.go applies it.
type RegionRule struct {
	// Prefixes selects the segments that contain a key with one of these prefixes. The empty prefix
	// selects all segments, and an empty list selects none.
	Prefixes [][]byte
}

// verdict is a RegionRule's decision for a segment. Files are evicted in verdict order.
type verdict uint8

const (
	released  verdict = iota + 1
	undecided         // the key range is not enough to decide
	kept
)

// classifyRange returns the verdict implied by a segment's smallest and largest keys. Segments are
// split by seq, so the range often spans a prefix even though no key in the segment has that
// prefix. open lists the prefixes that still need a lookup.
func (r *RegionRule) classifyRange(minKey, maxKey []byte) (v verdict, open [][]byte) {
	v = released
	for _, prefix := range r.Prefixes {
		switch {
		case bytes.HasPrefix(minKey, prefix) || bytes.HasPrefix(maxKey, prefix):
			return kept, nil
		case bytes.Compare(minKey, prefix) < 0 && bytes.Compare(prefix, maxKey) < 0:
			v, open = undecided, append(open, prefix)
		}
	}
	return v, open
}

// spareBytes is the free space to maintain on top of the node's reserve. With less free space, even
// files that the rule keeps are evicted. A fetch must leave twice as much space free, to avoid
// thrashing.
const spareBytes = 64 << 20

// classifiedSegment is a segment as input to planByRule.
type classifiedSegment struct {
	placement
	verdict   verdict
	cold      bool
	evictable bool // its file can be evicted now
}

// planByRule plans one round. It evicts every evictable file that the rule does not select. It
// evicts other files only when space is short, ordered by fewest failures, then by verdict, then by
// fewest reads. limit caps the total file size unless it is 0, and free is the available disk
// space. Kept segments are fetched newest first, space permitting.
func planByRule(segments []classifiedSegment, limit, free uint64) (evictions, fetches []placement) {
	var local uint64
	for _, g := range segments {
		if !g.cold {
			local += g.bytes
		}
	}
	over, available := subClamped(spareBytes, free), subClamped(free, 2*spareBytes)
	if limit > 0 {
		over, available = max(over, subClamped(local, limit)), min(available, subClamped(limit, local))
	}
	for _, g := range slices.Backward(segments) {
		if g.cold && g.verdict == kept && g.bytes <= available {
			fetches, available = append(fetches, g.placement), available-g.bytes
		}
	}
	for _, g := range slices.SortedStableFunc(slices.Values(segments), func(a, b classifiedSegment) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), cmp.Compare(a.verdict, b.verdict), cmp.Compare(a.reads, b.reads))
	}) {
		if g.evictable && (g.verdict == released || over > 0) {
			evictions, over = append(evictions, g.placement), subClamped(over, g.bytes)
		}
	}
	return evictions, fetches
}

// subClamped returns a-b, or 0 if b is greater.
func subClamped(a, b uint64) uint64 { return a - min(a, b) }
