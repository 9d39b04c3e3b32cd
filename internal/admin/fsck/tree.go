package fsck

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// window holds the leaf hashes of a range of seqs. It is reused for all segments.
type window struct {
	first  uint64
	leaves []merkle.Hash
	size   uint64 // size of a full window in the current segment
	order  []uint64
}

// startSegment positions the window at the start of a segment.
func (w *window) startSegment(first, entries, limit uint64) {
	w.first, w.size = first, min(entries, limit)
	if uint64(cap(w.leaves)) < w.size {
		w.leaves = make([]merkle.Hash, w.size)
	}
	w.leaves = w.leaves[:w.size]
}

func (w *window) setLeaf(seq uint64, leaf merkle.Hash) {
	if at := seq - w.first; at < uint64(len(w.leaves)) {
		w.leaves[at] = leaf
	}
}

// loadStored reads the stored leaf hashes for [first, first+n). It reads them in ordinal order, so
// each of the segment's tiles is read once per window.
func (w *window) loadStored(t *sstable.Table, first, n uint64) error {
	w.first, w.leaves = first, w.leaves[:n]
	w.order = slices.Grow(w.order[:0], int(n)) // ordinal in the high 32 bits, index in the window in the low 32
	for i := range n {
		ordinal, err := t.Ordinal(first + i)
		if err != nil {
			return err
		}
		w.order = append(w.order, ordinal<<32|i)
	}
	slices.Sort(w.order)
	for _, o := range w.order {
		leaf, err := t.Leaf(o >> 32)
		if err != nil {
			return err
		}
		w.leaves[o&(1<<32-1)] = leaf
	}
	return nil
}

// treeCheck rebuilds the ledger tree from the leaves of all segments in seq order.
type treeCheck struct {
	c        *checker
	frontier tlog.Frontier
	tile     []merkle.Hash     // leaves since the last complete tile of 256
	tiles    []merkle.Hash     // hashes of the tiles completed in the current segment
	checks   []ledgerRoot      // agreed roots still to be checked, by ascending size
	broken   string            // why the tree cannot be built further; empty while it can
	leaf     func(merkle.Hash) // called with every leaf; may be nil
	// supplies a segment's remaining leaves from another source; may be nil
	fallback func(*manifest.Segment) bool
}

// ledgerRoot is an agreed root from the log or from a checkpoint.
type ledgerRoot struct {
	size, index uint64
	root        merkle.Hash
	by          string // name of the checkpoint; empty for the log entry at index
}

func newTreeCheck(c *checker) *treeCheck {
	t := &treeCheck{c: c, checks: c.commands.checks}
	slices.SortFunc(t.checks, func(a, b ledgerRoot) int { return compareSeq(a.size, b.size) })
	return t
}

// skipSegment records that a segment's leaves cannot be read from it.
func (t *treeCheck) skipSegment(s *manifest.Segment) {
	if t.broken == "" && (t.fallback == nil || !t.fallback(s)) {
		t.broken = "segment " + idOf(s) + " could not be read"
	}
	t.c.records.incomplete = true
}

// addSegment adds a segment's leaves. For an intact segment it uses the leaves computed from the
// entries. Otherwise it uses the stored leaves.
func (t *treeCheck) addSegment(table *sstable.Table, s *manifest.Segment, name string, w *window, whole bool) {
	if t.broken != "" {
		return
	}
	t.tiles = t.tiles[:0]
	for first := s.FirstSeq; first <= s.LastSeq; first += w.size {
		n := min(w.size, s.LastSeq-first+1)
		if first > s.FirstSeq || !whole {
			if err := w.loadStored(table, first, n); err != nil {
				t.skipSegment(s) // the corruption has already been reported
				return
			}
		}
		for _, leaf := range w.leaves[:n] {
			t.addLeaf(leaf)
		}
	}
	nodes, err := table.LedgerNodes()
	if err != nil {
		return // Verify has reported it
	}
	if len(nodes) != len(t.tiles) {
		t.c.addCorruption(KindLedgerTree, name, 0, "proofs of its entries", t.c.advice.segment,
			"the segment stores %d ledger tree nodes, but its entries complete %d", len(nodes), len(t.tiles))
		return
	}
	for i := range nodes {
		if nodes[i] != t.tiles[i] {
			t.c.addCorruption(KindLedgerTree, name, 0, "proofs of its entries", t.c.advice.segment,
				"the segment's ledger tree node %d is %s, but the computed hash is %s", i, nodes[i], t.tiles[i])
			return
		}
	}
}

// addThinSegment adds the leaves of a segment's first and last tiles, and its nodes for the tiles
// between them.
func (t *treeCheck) addThinSegment(thin *thintail.Tail, nodes []merkle.Hash, s *manifest.Segment) error {
	if t.broken != "" {
		return nil
	}
	firstTile, lastTile := s.FirstSeq/merkle.TileWidth, s.LastSeq/merkle.TileWidth
	if uint64(len(nodes)) < lastTile-firstTile {
		return &vfs.CorruptError{File: thin.Name(), Reason: "the segment stores too few ledger tree nodes"}
	}
	for index := firstTile; index <= lastTile; index++ {
		if firstTile < index && index < lastTile {
			t.frontier.AppendSubtree(merkle.TileHeight, nodes[index-firstTile])
			continue
		}
		leaves, err := thin.ReadTile(index)
		if err != nil {
			return err
		}
		for i, leaf := range leaves {
			if seq := index*merkle.TileWidth + uint64(i); s.FirstSeq <= seq && seq <= s.LastSeq {
				t.addLeaf(leaf)
			}
		}
	}
	return nil
}

func (t *treeCheck) addLeaf(leaf merkle.Hash) {
	t.frontier.Append(leaf)
	if t.leaf != nil {
		t.leaf(leaf)
	}
	t.tile = append(t.tile, leaf)
	if len(t.tile) == merkle.TileWidth {
		t.tiles = append(t.tiles, merkle.RootOf(t.tile))
		t.tile = t.tile[:0]
	}
	for len(t.checks) > 0 && t.checks[0].size <= t.frontier.Size() {
		if at := t.checks[0]; at.size == t.frontier.Size() && t.frontier.Root() != at.root {
			t.reportMismatch(at)
		}
		t.checks = t.checks[1:]
	}
}

// reportMismatch reports that the current root differs from the agreed one.
func (t *treeCheck) reportMismatch(at ledgerRoot) {
	if at.by != "" {
		t.c.addCorruption(KindCheckpoint, at.by, 0, "the checkpoint against which readers verify the ledger's root", t.c.advice.all,
			"the first %d entries have the root %s, but the checkpoint says %s", at.size, t.frontier.Root(), at.root)
		return
	}
	t.c.addCorruption(KindLedgerTree, t.c.places.segments, 0, "", t.c.advice.all,
		"the first %d entries have the root %s, but the members agreed on %s (log entry %d)", at.size, t.frontier.Root(),
		at.root, at.index)
}

// finish compares the rebuilt tree with the manifest's frontier.
func (t *treeCheck) finish() {
	c, state := t.c, t.c.state
	if t.broken != "" {
		c.addNotice(KindNotChecked, c.places.manifest, "", "not checked: the root of the whole ledger, because %s", t.broken)
		return
	}
	c.report.Root = t.frontier.Root().String()
	want, err := tlog.UnmarshalFrontier(state.Frontier)
	if state.TreeSize == 0 || err != nil || want.Size() != state.TreeSize {
		return // nothing to compare, or already reported
	}
	if got := t.frontier.Root(); got != want.Root() {
		c.addCorruption(KindLedgerTree, c.places.manifest, 0, "", c.advice.all,
			"the %d entries in segments have the root %s, but the manifest says %s", state.TreeSize, got, want.Root())
	} else if string(t.frontier.Marshal()) != string(state.Frontier) {
		c.addCorruption(KindLedgerTree, c.places.manifest, 0, "", c.advice.all,
			"the manifest's ledger tree frontier has the correct root but incorrect nodes")
	}
}
