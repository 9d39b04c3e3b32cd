package tier

import (
	"bytes"
	"cmp"
	"slices"
)

// RegionRule says which segments the nodes of one region keep in files. They read all others from the store. This file is the rule
// alone, without I/O or a clock; regionfiles.go applies it.
type RegionRule struct {
	// Prefixes of keys: a segment with such a key is kept. With the empty prefix every segment is, without any prefix none.
	Prefixes [][]byte
}

// verdict is what a RegionRule says of a segment. Files are given up in this order.
type verdict uint8

const (
	released  verdict = iota + 1
	undecided         // only its keys can tell
	kept
)

// judge returns what the least and the greatest key of a segment tell. Segments are cut by seq, so that range often spans a prefix
// of which the segment has no key: open lists those.
func (r *RegionRule) judge(minKey, maxKey []byte) (v verdict, open [][]byte) {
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

// spareBytes is the free space, beyond the node's reserve, below which kept files are given up. A fetch leaves twice as much, so that
// no file goes back and forth.
const spareBytes = 64 << 20

// judged is a segment as planByRule sees it.
type judged struct {
	placement
	verdict verdict
	cold    bool
	mayGo   bool // its file may be evicted now
}

// planByRule chooses the moves of one round. Released files go. Others go only for want of room, the least read first: limit bounds
// all files unless it is 0, and free is what the disk has. Kept segments come back as far as there is room, the newest first.
func planByRule(segments []judged, limit, free uint64) (evictions, fetches []placement) {
	var local uint64
	for _, g := range segments {
		if !g.cold {
			local += g.bytes
		}
	}
	over, room := beyond(spareBytes, free), beyond(free, 2*spareBytes)
	if limit > 0 {
		over, room = max(over, beyond(local, limit)), min(room, beyond(limit, local))
	}
	for _, g := range slices.Backward(segments) {
		if g.cold && g.verdict == kept && g.bytes <= room {
			fetches, room = append(fetches, g.placement), room-g.bytes
		}
	}
	for _, g := range slices.SortedStableFunc(slices.Values(segments), func(a, b judged) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), cmp.Compare(a.verdict, b.verdict), cmp.Compare(a.reads, b.reads))
	}) {
		if g.mayGo && (g.verdict == released || over > 0) {
			evictions, over = append(evictions, g.placement), beyond(over, g.bytes)
		}
	}
	return evictions, fetches
}

// beyond is how much a is greater than b, or 0.
func beyond(a, b uint64) uint64 { return a - min(a, b) }
