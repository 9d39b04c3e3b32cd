package tlog

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
)

// A prefixTree is the tree at a size for which many proofs are requested, such as that of a
// checkpoint. It holds the data that those proofs share and is immutable.
type prefixTree struct {
	edge  *merkle.Edge
	upper merkle.Upper         // includes all tiles that are complete at that size
	tail  []merkle.Hash        // the leaves after those tiles
	inner func() *merkle.Inner // inner nodes of the tail, computed once
}

// prefixAt returns the tree of the first size leaves. The largest tree requested is cached.
func (t *Tree) prefixAt(size uint64, leaves LeafReader) (*prefixTree, error) {
	kept := t.cachedPrefix.Load()
	if kept != nil && kept.edge.Size() == size {
		return kept, nil
	}
	s := t.snapshot()
	if err := s.checkSize(size); err != nil {
		return nil, err
	}
	p := &prefixTree{upper: s.upper}
	tile, n := size/merkle.TileWidth, int(size%merkle.TileWidth)
	if tile == s.upper.Tiles() {
		p.tail = s.tail[:n]
	} else if n > 0 {
		p.tail = make([]merkle.Hash, n)
		if err := leaves.ReadLeaves(tile*merkle.TileWidth, p.tail); err != nil {
			return nil, fmt.Errorf("tlog: read leaves from %d: %w", tile*merkle.TileWidth, err)
		}
	}
	p.inner = sync.OnceValue(func() *merkle.Inner { return merkle.InnerOf(p.tail) })
	var err error
	if p.edge, err = merkle.NewEdge(size, p.upper.NodesBy(&tileReader{p, tile, t, leaves}, size)); err != nil {
		return nil, err
	}
	if kept == nil || kept.edge.Size() < size {
		t.cachedPrefix.CompareAndSwap(kept, p)
	}
	return p, nil
}

// inclusionProof returns the inclusion proof for a leaf of the prefix.
func (p *prefixTree) inclusionProof(t *Tree, index uint64, leaves LeafReader) ([]merkle.Hash, error) {
	size := p.edge.Size()
	return p.edge.InclusionProof(index, p.upper.NodesBy(&tileReader{p, size / merkle.TileWidth, t, leaves}, size))
}

// A tileReader reads tiles for one proof. It reads the last tile from memory, and all other tiles
// from a LeafReader.
type tileReader struct {
	p      *prefixTree
	last   uint64 // index of the tail's tile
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
		return nil, nil, fmt.Errorf("%w: the leaves from %d hash to %s, want %s", ErrTreeMismatch, tile*merkle.TileWidth, got, want)
	}
	r.tree.inner.put(tile, in)
	return in, dst, nil
}

// Leaves implements merkle.TileReader.
func (r *tileReader) Leaves(first uint64, n int) ([]merkle.Hash, error) {
	dst := make([]merkle.Hash, n)
	if err := r.leaves.ReadLeaves(first, dst); err != nil {
		return nil, fmt.Errorf("tlog: read leaves from %d: %w", first, err)
	}
	return dst, nil
}

// innerSlots is the number of tiles whose inner nodes a Tree caches. It covers 2 million entries in
// 16 MiB.
const innerSlots = 8192

// innerCache is a direct-mapped cache of the inner nodes of complete tiles, so adjacent tiles never
// evict each other.
type innerCache [innerSlots]atomic.Pointer[cachedInner]

type cachedInner struct {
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
	c[tile%innerSlots].Store(&cachedInner{tile, *in})
}
