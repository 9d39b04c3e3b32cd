package tlog

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
)

// prefix is the tree of the first entries, up to a size at which many proofs are asked for, as that of a checkpoint is. It holds what
// they share, and never changes.
type prefix struct {
	edge  *merkle.Edge
	upper merkle.Upper         // has all tiles that are complete at that size
	tail  []merkle.Hash        // the leaves behind them
	inner func() *merkle.Inner // of the tail, computed once
}

// prefix returns the tree of the first size leaves. The newest one that was asked for is kept.
func (t *Tree) prefix(size uint64, leaves LeafReader) (*prefix, error) {
	kept := t.kept.Load()
	if kept != nil && kept.edge.Size() == size {
		return kept, nil
	}
	s := t.snapshot()
	if err := s.holds(size); err != nil {
		return nil, err
	}
	p := &prefix{upper: s.upper}
	tile, n := size/merkle.TileWidth, int(size%merkle.TileWidth)
	if tile == s.upper.Tiles() {
		p.tail = s.tail[:n]
	} else if n > 0 {
		p.tail = make([]merkle.Hash, n)
		if err := leaves.ReadLeaves(tile*merkle.TileWidth, p.tail); err != nil {
			return nil, fmt.Errorf("tlog: leaves from %d: %w", tile*merkle.TileWidth, err)
		}
	}
	p.inner = sync.OnceValue(func() *merkle.Inner { return merkle.InnerOf(p.tail) })
	var err error
	if p.edge, err = merkle.NewEdge(size, p.upper.NodesBy(&tileReader{p, tile, t, leaves}, size)); err != nil {
		return nil, err
	}
	if kept == nil || kept.edge.Size() < size {
		t.kept.CompareAndSwap(kept, p)
	}
	return p, nil
}

// inclusion proves a leaf of the prefix of a tree.
func (p *prefix) inclusion(t *Tree, index uint64, leaves LeafReader) ([]merkle.Hash, error) {
	size := p.edge.Size()
	return p.edge.InclusionProof(index, p.upper.NodesBy(&tileReader{p, size / merkle.TileWidth, t, leaves}, size))
}

// tileReader reads tiles for one proof: the last one in memory, the others by a LeafReader.
type tileReader struct {
	p      *prefix
	last   uint64 // the tile that the tail is of
	tree   *Tree
	leaves LeafReader
}

// Inner implements merkle.TileReader.
func (r *tileReader) Inner(tile uint64) (*merkle.Inner, []merkle.Hash, error) {
	if tile == r.last {
		return r.p.inner(), r.p.tail, nil
	}
	if in := r.tree.inner.get(tile); in != nil {
		return in, nil, nil
	}
	dst, err := r.Leaves(tile*merkle.TileWidth, merkle.TileWidth)
	if err != nil {
		return nil, nil, err
	}
	in := merkle.InnerOf(dst)
	want, err := r.p.upper.Node(merkle.TileHeight, tile)
	if err != nil {
		return nil, nil, err
	}
	if got := in.Root(); got != want {
		return nil, nil, fmt.Errorf("%w: the leaves from %d give %s, want %s", ErrTreeMismatch, tile*merkle.TileWidth, got, want)
	}
	r.tree.inner.put(tile, in)
	return in, dst, nil
}

// Leaves implements merkle.TileReader.
func (r *tileReader) Leaves(first uint64, n int) ([]merkle.Hash, error) {
	dst := make([]merkle.Hash, n)
	if err := r.leaves.ReadLeaves(first, dst); err != nil {
		return nil, fmt.Errorf("tlog: leaves from %d: %w", first, err)
	}
	return dst, nil
}

// innerSlots is how many tiles a Tree remembers the inner nodes of: 2 million entries, 16 MiB.
const innerSlots = 8192

// innerCache remembers the inner nodes of complete tiles, each in the slot that its number falls on. So neighbours never push each
// other out.
type innerCache [innerSlots]atomic.Pointer[innerOf]

type innerOf struct {
	tile uint64
	merkle.Inner
}

func (c *innerCache) get(tile uint64) *merkle.Inner {
	if in := c[tile%innerSlots].Load(); in != nil && in.tile == tile {
		return &in.Inner
	}
	return nil
}

func (c *innerCache) put(tile uint64, in *merkle.Inner) {
	c[tile%innerSlots].Store(&innerOf{tile, *in})
}
