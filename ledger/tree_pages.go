package ledger

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// The ledger tree keeps only the roots of its old pages (see merkle.PageLevel). Such a page is read
// from the segments' ledger nodes, verified against its root, and kept in the block cache. The pages
// of memtables and of the newest stored entries stay in memory, so that apply, flushes and the signing
// of new checkpoints read none.

// treeShare limits the newest pages to 1/treeShare of the resident budget's size, beside that budget.
const treeShare = 16

// countOldPages returns the number of pages that leave memory once the segments have size entries.
func (s *segments) countOldPages(size uint64) uint64 {
	resident := max(1, s.budget.Stats().MaxBytes/treeShare/merkle.PageBytes)
	stored := size / merkle.PageLeaves
	return stored - min(stored, resident)
}

// treePages reads pages from the segments of the current view. It is safe for concurrent use.
type treePages struct {
	segments *segments
	// isForRebuild indicates that the caller is about to rebuild a file, so a read must not do that too.
	isForRebuild bool
}

// OldPages implements tlog.PageStore.
func (p treePages) OldPages() uint64 {
	return p.segments.countOldPages(p.segments.views.peekView().state.TreeSize)
}

// ReadPage implements tlog.PageReader.
func (p treePages) ReadPage(index uint64, root merkle.Hash) (*merkle.Upper, error) {
	s := p.segments
	if page := s.cache.TreePage(root); page != nil {
		return page, nil
	}
	v, err := s.views.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	runs, err := v.peekPage(index)
	if err != nil {
		return nil, err
	}
	page := joinRuns(runs)
	if page.PageRoot() != root {
		page, err = p.recoverPage(v, runs, root)
		if err != nil {
			return nil, err
		}
	}
	s.cache.AddTreePage(page)
	return page, nil
}

// A nodeRun is the part of a page that one segment stores.
type nodeRun struct {
	table *table
	first uint64 // index of the first tile
	nodes []merkle.Hash
}

// position returns the index of the run's first node among the segment's ledger nodes.
func (r nodeRun) position() uint64 { return r.first - r.table.first/merkle.TileWidth }

func joinRuns(runs []nodeRun) *merkle.Upper {
	nodes := make([]merkle.Hash, 0, merkle.TileWidth)
	for _, r := range runs {
		nodes = append(nodes, r.nodes...)
	}
	return merkle.NewUpper(nodes)
}

// peekPage reads the nodes of a page without verifying them. Nodes in unreadable sectors are zero.
func (v *view) peekPage(index uint64) (runs []nodeRun, _ error) {
	end := (index + 1) * merkle.TileWidth
	for tile := index * merkle.TileWidth; tile < end; {
		t := v.tableOf((tile+1)*merkle.TileWidth - 1)
		if t == nil {
			return nil, fmt.Errorf("%w: no segment completes tile %d", merkle.ErrRange, tile)
		}
		count := min(end, (t.last+1)/merkle.TileWidth) - tile
		run := nodeRun{table: t, first: tile, nodes: make([]merkle.Hash, count)}
		var file io.ReaderAt
		if !t.isCold() {
			file = t.file // the table's own source may start a rebuild, which reads this page
		}
		if err := t.PeekLedgerNodes(file, run.position(), run.nodes); err != nil && !vfs.IsCorrupt(err) {
			return nil, t.wrapError(err)
		}
		runs = append(runs, run)
		tile += count
	}
	return runs, nil
}

// recoverPage returns the page whose stored nodes do not match root, and has those nodes repaired.
func (p treePages) recoverPage(v *view, stored []nodeRun, root merkle.Hash) (*merkle.Upper, error) {
	recovered := slices.Clone(stored)
	for i, run := range stored {
		nodes, err := v.recoverRun(run)
		if err != nil {
			p.segments.corruption.report(err) // Tree.Level8 would discard it
			return nil, err
		}
		recovered[i].nodes = nodes
	}
	page := joinRuns(recovered)
	if got := page.PageRoot(); got != root {
		return nil, fmt.Errorf("%w: the segments give %s, want %s", tlog.ErrTreeMismatch, got, root)
	}
	for i, run := range stored {
		if !slices.Equal(run.nodes, recovered[i].nodes) {
			p.repairNodes(run.table)
		}
	}
	return page, nil
}

// hasLocalLeaves reports whether t's file has all of the segment's leaf hashes.
func (t *table) hasLocalLeaves() bool { return t.file != nil && t.thin == nil }

// recoverRun computes the nodes of a run from local leaves. Without those, it reads all of the segment's
// nodes, which come from the object if their checksum fails.
func (v *view) recoverRun(run nodeRun) ([]merkle.Hash, error) {
	t, count := run.table, uint64(len(run.nodes))
	if t.hasLocalLeaves() {
		return v.computeTileNodes(run.first, run.first+count)
	}
	nodes, err := t.LedgerNodes()
	if err != nil {
		return nil, t.wrapError(err)
	}
	// peekPage tolerates a section that is too short, as it does any corruption.
	if uint64(len(nodes)) < run.position()+count {
		return nil, t.wrapError(errors.New("the segment has too few ledger nodes"))
	}
	return nodes[run.position():][:count], nil
}

// computeTileNodes computes the hashes of the tiles [first, end), which must lie within the segments. It
// reads the segments' own leaf tiles, because other sources of leaves consult the tree.
func (v *view) computeTileNodes(first, end uint64) (nodes []merkle.Hash, _ error) {
	leaves := make([]merkle.Hash, merkle.TileWidth)
	for seq := first * merkle.TileWidth; seq < end*merkle.TileWidth; {
		t, at := v.tableOf(seq), seq%merkle.TileWidth
		count := min(merkle.TileWidth-at, t.last+1-seq)
		if err := t.Leaves(seq, leaves[at:at+count]); err != nil {
			return nil, t.wrapError(err)
		}
		seq += count
		if seq%merkle.TileWidth == 0 {
			nodes = append(nodes, merkle.RootOf(leaves))
		}
	}
	return nodes, nil
}

// repairNodes rebuilds the corrupt ledger nodes of a segment file, or has a metadata tail renewed.
func (p treePages) repairNodes(t *table) {
	s := p.segments
	switch {
	case !t.hasLocalLeaves():
		// The source has already handled the checksum failure in recoverRun.
	case t.isCold():
		s.corruption.report(t.wrapError(&vfs.CorruptError{File: s.fileOf(t),
			Reason: "metadata tail: the ledger nodes do not match the tree"}))
	case !p.isForRebuild:
		_, err := t.LedgerNodes() // the checksum failure starts the rebuild
		s.corruption.report(err)
	}
}

// readLevel8 is like tlog.Tree.Level8, but returns an error if a page is unreadable.
func (l *Ledger) readLevel8(first, end uint64) ([]merkle.Hash, error) {
	return l.tree.Load().ReadLevel8(first, end, treePages{segments: l.segments})
}

// dropOldNodes releases t's preloaded nodes unless a tree of size entries keeps some of them in memory.
// Opening a ledger would otherwise hold the nodes of all segments together.
func (t *table) dropOldNodes(size uint64) {
	if t.last/merkle.PageLeaves < t.owner.countOldPages(size) {
		t.nodes = nil
	}
}

// loadTreeNodes passes the ledger nodes of v's segments to a new builder, one segment at a time.
func (s *segments) loadTreeNodes(v *view) (*tlog.TreeBuilder, error) {
	builder := tlog.NewTreeBuilder(treePages{segments: s}, s.countOldPages(v.state.TreeSize))
	for i, t := range v.tables {
		if t.earlier == nil {
			nodes, err := t.ledgerNodes()
			if vfs.IsCorrupt(err) && !t.isCold() { // the builder verifies the result
				nodes, err = v.computeLedgerNodes(t)
			}
			if err != nil {
				return nil, t.wrapRemoteError(err)
			}
			builder.Add(nodes)
			continue
		}
		earlier := t.earlier
		t.earlier = nil // allow it to be garbage collected
		if i+1 < len(v.tables) && v.tables[i+1].earlier != nil {
			continue // adding both segments together saves reading the page that they share
		}
		if err := builder.AddFrom(earlier, t.last+1); err != nil {
			return nil, err
		}
	}
	return builder, nil
}

// wrapRemoteError is like wrapError if t's metadata is read from the store, and otherwise returns err.
func (t *table) wrapRemoteError(err error) error {
	if t.file != nil {
		return err
	}
	return t.wrapError(err)
}
