package memtable

import "slices"

// The trees of a table cover a prefix of its entries without gaps. A new tree takes the entries
// after that prefix and absorbs the preceding trees while they are not much larger than it is. The
// number of trees is therefore logarithmic, and so is the number of times that an entry is hashed.
//
// The ledger records every tree, so these constants are part of the log format: replicas with
// different values would diverge.
const (
	// MaxTreeEntries limits the size of a tree, and with it the time that NextTree takes.
	MaxTreeEntries = 1 << 18
	// absorbRatio is the maximum size of an absorbed tree, relative to the tree that absorbs it.
	// Each absorption makes an entry's tree at least half again as large, so an entry belongs to at
	// most 31 successive trees. Auditors accept 64 nested descriptors, including those of
	// compactions.
	absorbRatio = 2
)

// Trees returns the table's current trees in seq order. The caller must not modify the slice.
func (t *Table) Trees() []*Tree {
	if trees := t.trees.Load(); trees != nil {
		return *trees
	}
	return nil
}

// TreesEnd returns the seq of the first entry that is in no tree.
func (t *Table) TreesEnd() uint64 {
	if trees := t.Trees(); len(trees) > 0 {
		return trees[len(trees)-1].End()
	}
	return t.first
}

// NextTree builds the next tree, which depends only on the table's entries and current trees. It
// returns nil if every published entry is in a tree. Only the writer may call it.
func (t *Table) NextTree() *Tree {
	first := t.TreesEnd()
	end := min(t.first+uint64(t.published.Load()), first+MaxTreeEntries)
	if first == end {
		return nil
	}
	x := &Tree{table: t, first: first, order: t.sortEntries(first, end)}
	for _, older := range slices.Backward(t.Trees()) {
		if older.size() > absorbRatio*x.size() || older.size()+x.size() > MaxTreeEntries {
			break
		}
		x.first, x.order = older.first, t.mergeEntries(older.order, x.order)
	}
	x.computeNodes()
	return x
}

// AddTree makes the result of NextTree visible in place of the trees that it absorbed. record is
// the seq of the published entry that records it. Only the writer may call AddTree.
func (t *Table) AddTree(x *Tree, record uint64) {
	x.record = record
	trees := slices.DeleteFunc(slices.Clone(t.Trees()), func(older *Tree) bool { return older.first >= x.first })
	trees = append(trees, x)
	t.trees.Store(&trees)
}
