package stateproof

import (
	"bytes"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/tlog"
)

// A Segment holds the verified leaves and filter blocks of a segment or an in-memory tree.
type Segment struct {
	tlog.Descriptor
	Entry    *tlog.Record  // that records it
	Records  []tlog.Record // in the order of its tree
	Ordinals []uint64      // of the records

	blockIndexes []uint64
	blocks       []Block
}

// Excludes reports whether the filter proves that the segment has no version of a key.
func (g *Segment) Excludes(d *KeyDigest) bool {
	if len(g.blocks) == 0 {
		return false
	}
	i, isShown := slices.BinarySearch(g.blockIndexes, d.BlockIndex(FilterBlocks(g.Entries)))
	return isShown && g.blocks[i].Excludes(d)
}

// HasGapBefore reports whether leaves are omitted directly before Records[i], or at the end of the
// segment if i is len(Records).
func (g *Segment) HasGapBefore(i int) bool {
	next, following := uint64(0), g.Entries
	if i > 0 {
		next = g.Ordinals[i-1] + 1
	}
	if i < len(g.Ordinals) {
		following = g.Ordinals[i]
	}
	return next != following
}

// Search returns the position of the first record that is not before the version (key, maxSeq), and
// that record if it is a version of key.
func (g *Segment) Search(key []byte, maxSeq uint64) (int, *tlog.Record) {
	i := sort.Search(len(g.Records), func(i int) bool {
		r := &g.Records[i]
		order := bytes.Compare(r.Key, key)
		return r.Op != tlog.OpSegment && (order > 0 || (order == 0 && r.Seq <= maxSeq))
	})
	return i, g.versionAt(i, key)
}

// versionAt returns Records[i] if that is a version of key.
func (g *Segment) versionAt(i int, key []byte) *tlog.Record {
	if i == len(g.Records) || !isVersionOf(&g.Records[i], key) {
		return nil
	}
	return &g.Records[i]
}

func isVersionOf(r *tlog.Record, key []byte) bool {
	return r.Op != tlog.OpSegment && bytes.Equal(r.Key, key)
}
