package memtable

import (
	"bytes"
	"cmp"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Tree is the segment tree of a seq range within a table: the Merkle tree that a segment of those
// entries would have. It is immutable, and takes 20 bytes per entry.
type Tree struct {
	table  *Table
	first  uint64
	order  []Ref           // the entries in segment order
	levels [][]merkle.Hash // the complete nodes, from lowestLevel upwards
	root   merkle.Hash
	record uint64 // seq of the entry that records the tree
}

// lowestLevel is the lowest level of nodes that a Tree stores. A proof computes the nodes below it.
const lowestLevel = 2

// Descriptor returns the tree's range and root.
func (x *Tree) Descriptor() tlog.Descriptor {
	return tlog.Descriptor{FirstSeq: x.first, LastSeq: x.End() - 1, Entries: x.size(), Root: x.root}
}

// End returns the seq after the tree's last entry.
func (x *Tree) End() uint64 { return x.first + x.size() }

func (x *Tree) size() uint64 { return uint64(len(x.order)) }

// RecordSeq returns the seq of the entry that records the tree. That entry is in the same table.
func (x *Tree) RecordSeq() uint64 { return x.record }

// At returns the entry at an ordinal, which must be less than the number of entries.
func (x *Tree) At(ordinal uint64) Ref {
	x.table.countVisits(1)
	return x.order[ordinal]
}

// Find returns the ordinal of the newest version of key with seq <= maxSeq. If the tree has no such
// version, it returns the ordinal that the version would have.
func (x *Tree) Find(key []byte, maxSeq uint64) (ordinal uint64, found bool) {
	t := x.table
	i := sort.Search(len(x.order), func(i int) bool {
		r := x.order[i]
		if t.Op(r) == tlog.OpSegment {
			return false
		}
		c := bytes.Compare(t.keyOf(r), key)
		return c > 0 || (c == 0 && t.Seq(r) <= maxSeq)
	})
	return uint64(i), i < len(x.order) && bytes.Equal(t.keyOf(x.order[i]), key)
}

// Inclusion returns the inclusion proof for the entry at ordinal, or merkle.ErrRange.
func (x *Tree) Inclusion(ordinal uint64) ([]merkle.Hash, error) {
	return merkle.InclusionProof(ordinal, x.size(), x.node)
}

// MultiProof returns the merkle.MultiProof for the entries at ordinals.
func (x *Tree) MultiProof(ordinals []uint64) ([]merkle.Hash, error) {
	return merkle.MultiProof(ordinals, x.size(), x.node)
}

// node implements merkle.NodeFunc. It never fails.
func (x *Tree) node(level uint, index uint64) (merkle.Hash, error) {
	if level >= lowestLevel {
		return x.levels[level-lowestLevel][index], nil
	}
	return x.hashLeaves(level, index), nil
}

// hashLeaves computes a complete node from the leaves.
func (x *Tree) hashLeaves(level uint, index uint64) merkle.Hash {
	if level == 0 {
		return x.table.version(x.order[index]).leaf
	}
	return merkle.NodeHash(x.hashLeaves(level-1, 2*index), x.hashLeaves(level-1, 2*index+1))
}

// computeNodes computes x.levels and x.root from the sorted entries in x.order.
func (x *Tree) computeNodes() {
	nodes := make([]merkle.Hash, len(x.order)>>lowestLevel)
	for i := range nodes {
		nodes[i] = x.hashLeaves(lowestLevel, uint64(i))
	}
	for len(nodes) > 0 {
		x.levels = append(x.levels, nodes)
		parents := make([]merkle.Hash, len(nodes)/2)
		for i := range parents {
			parents[i] = merkle.NodeHash(nodes[2*i], nodes[2*i+1])
		}
		nodes = parents
	}
	x.root, _ = merkle.RootAt(x.size(), x.node) // node never fails
}

func (t *Table) keyOf(r Ref) []byte { return t.order.keyBytesOf(t.version(r).key, &t.data) }

// compareEntries compares two entries in segment order.
func (t *Table) compareEntries(a, b Ref) int {
	switch isRecordA, isRecordB := t.Op(a) == tlog.OpSegment, t.Op(b) == tlog.OpSegment; {
	case isRecordA && isRecordB:
		return cmp.Compare(a, b)
	case isRecordA:
		return -1
	case isRecordB:
		return 1
	}
	return cmp.Or(bytes.Compare(t.keyOf(a), t.keyOf(b)), cmp.Compare(b, a))
}

// sortEntries returns the entries with seqs in [first, end) in segment order.
func (t *Table) sortEntries(first, end uint64) []Ref {
	// Most comparisons are decided by the first 16 bytes of the keys, without following a pointer.
	type item struct {
		hi, lo uint64 // zero for a segment record
		ref    Ref
	}
	items := make([]item, end-first)
	for i := range items {
		r := t.ScanAt(first+uint64(i), &tally.Tally{}) // building a tree is not a read
		items[i].ref = r
		if t.Op(r) != tlog.OpSegment {
			h := headOf(t.keyOf(r))
			items[i].hi, items[i].lo = h.hi, h.lo
		}
	}
	slices.SortFunc(items, func(a, b item) int {
		switch {
		case a.hi != b.hi:
			return cmp.Compare(a.hi, b.hi)
		case a.lo != b.lo:
			return cmp.Compare(a.lo, b.lo)
		}
		return t.compareEntries(a.ref, b.ref)
	})
	order := make([]Ref, len(items))
	for i := range items {
		order[i] = items[i].ref
	}
	return order
}

// mergeEntries merges two lists that are in segment order.
func (t *Table) mergeEntries(a, b []Ref) []Ref {
	out := make([]Ref, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if t.compareEntries(a[0], b[0]) < 0 {
			out, a = append(out, a[0]), a[1:]
		} else {
			out, b = append(out, b[0]), b[1:]
		}
	}
	return append(append(out, a...), b...)
}
