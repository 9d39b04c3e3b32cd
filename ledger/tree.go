package ledger

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Root returns the ledger's size and the root of its tree at that size.
func (l *Ledger) Root() (size uint64, root merkle.Hash) {
	f := l.tree.Load().Frontier()
	return f.Size(), f.Root()
}

// RootAt returns the root of the first size entries, or merkle.ErrRange if the ledger has fewer.
func (l *Ledger) RootAt(size uint64) (merkle.Hash, error) {
	root, err := l.tree.Load().RootAt(size, l)
	l.corruption.report(err)
	return root, err
}

// TileHashes returns the hashes of a ledger tree tile, or merkle.ErrRange if the ledger has too few
// entries.
func (l *Ledger) TileHashes(t merkle.Tile) ([]merkle.Hash, error) {
	var leaves tlog.LeafReader = l
	if t.Level == 0 && l.canCacheLeaves(t.Index*merkle.TileWidth) {
		// Tiles are mostly read in sequence, which soon needs all of the segment's leaves.
		leaves = struct{ tlog.LeafReader }{l} // hides PeekLeaves
	}
	hashes, err := l.tree.Load().TileHashes(t, leaves)
	l.corruption.report(err)
	return hashes, err
}

// Checkpoint returns the checkpoint text for the first size entries, or merkle.ErrRange if the
// ledger has fewer.
func (l *Ledger) Checkpoint(size uint64) (string, error) {
	root, err := l.RootAt(size)
	if err != nil {
		return "", err
	}
	c := tlog.Checkpoint{Origin: l.Origin(), Size: size, Root: root}
	return c.Text()
}

// Origin returns the ledger's initial origin, which identifies its archive. It is the first line of
// unsigned checkpoints. Signed checkpoints use the origin in Signing.
func (l *Ledger) Origin() string {
	if s := l.signing.Load(); s != nil {
		return s.First
	}
	return l.opts.Origin
}

// Consistency returns the roots at sizes from and to, and their ConsistencyProof.
func (l *Ledger) Consistency(from, to uint64) (fromRoot, toRoot merkle.Hash, proof []merkle.Hash, err error) {
	proof, err = l.ConsistencyProof(from, to)
	if err != nil {
		return fromRoot, toRoot, nil, err
	}
	fromRoot, err = l.RootAt(from)
	if err != nil {
		return fromRoot, toRoot, nil, err
	}
	toRoot, err = l.RootAt(to)
	if err != nil {
		return fromRoot, toRoot, nil, err
	}
	return fromRoot, toRoot, proof, nil
}

// ConsistencyProof returns the proof that the tree of size from is a prefix of the tree of size to
// (RFC 6962 §2.1.2). It returns merkle.ErrRange unless from <= to <= NextSeq.
func (l *Ledger) ConsistencyProof(from, to uint64) ([]merkle.Hash, error) {
	if next := l.NextSeq(); from > to || to > next {
		return nil, fmt.Errorf("%w: cannot prove consistency from %d to %d entries in a ledger of %d", merkle.ErrRange, from, to, next)
	}
	proof, err := l.tree.Load().Consistency(from, to, l)
	l.corruption.report(err)
	return proof, err
}

// ReadLeaves fills dst with the leaf hashes of the entries starting at first. The ledger tree calls
// it for leaves that it does not keep in memory.
func (l *Ledger) ReadLeaves(first uint64, dst []merkle.Hash) error {
	if l.treeLeaves(l.tree.Load(), first, dst) {
		return nil
	}
	v, err := l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	return v.readLeaves(first, dst)
}

// PeekLeaves implements tlog.LeafPeeker. A segment stores leaves in key order, so ReadLeaves may
// read a whole checksummed tile for each of them. PeekLeaves reads only the leaves themselves. It
// returns false if that would take a request to the object store per leaf.
func (l *Ledger) PeekLeaves(first uint64, dst []merkle.Hash) bool {
	if l.opts.Leaves != nil {
		return false
	}
	v, err := l.views.acquire() // without the gate, because this reads only local files
	if err != nil {
		return false
	}
	defer v.release()
	if v.tableOf(first) == nil {
		return false // ReadLeaves is just as cheap, and its result needs no check
	}
	for len(dst) > 0 {
		t := v.tableOf(first)
		if t == nil {
			return v.readLeaves(first, dst) == nil // the rest is in memtables
		}
		n := min(uint64(len(dst)), t.last-first+1)
		if !t.hasLocalLeaves() || t.PeekLeaves(first, dst[:n]) != nil {
			return false
		}
		first, dst = first+n, dst[n:]
	}
	return true
}

// canCacheLeaves reports whether seq is in a segment whose leaves fit in the block cache.
func (l *Ledger) canCacheLeaves(seq uint64) bool {
	v, err := l.views.acquire() // without the gate, because this reads only local files
	if err != nil {
		return false
	}
	defer v.release()
	t := v.tableOf(seq)
	return t != nil && t.CanCacheLeaves()
}

// treeLeaves fills dst with leaves of one tile from Options.Leaves. If it returns false, the caller
// must read them from the segments. It verifies a complete tile against the tree's node. For an
// incomplete tile, the caller must verify the root.
func (l *Ledger) treeLeaves(tree *tlog.Tree, first uint64, dst []merkle.Hash) bool {
	begin := first &^ (merkle.TileWidth - 1)
	if l.opts.Leaves == nil || len(dst) == 0 {
		return false
	}
	if tree == nil {
		return first == begin && l.opts.Leaves(first, dst) == nil
	}
	node := tree.Level8(begin, begin+merkle.TileWidth)
	if len(node) == 0 {
		return false // the tree keeps the last tile in memory
	}
	if quota.Pass(l.gate) != nil {
		return false // The read from the segments gets the error.
	}
	tile := make([]merkle.Hash, merkle.TileWidth)
	if err := l.opts.Leaves(begin, tile); err != nil || merkle.RootOf(tile) != node[0] {
		l.opts.Logger.Debug("reading ledger tree tile from segments", "first", begin, "error", err)
		return false
	}
	copy(dst, tile[first-begin:])
	return true
}

// Inclusion proves entry seq in the tree of the first size entries. It returns merkle.ErrRange
// unless seq < size <= NextSeq, and tlog.ErrTreeMismatch if stored leaves do not match the tree.
func (l *Ledger) Inclusion(seq, size uint64) ([]merkle.Hash, error) {
	proof, err := l.tree.Load().Inclusion(seq, size, l)
	l.corruption.report(err)
	return proof, err
}
