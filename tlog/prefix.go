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
	size   uint64
	edge   *merkle.Edge
	upper  pagedUpper // includes all tiles that are complete at that size
	recent recentTiles
	tail   []merkle.Hash        // the leaves after those tiles; nil if recent has them
	inner  func() *merkle.Inner // inner nodes of the tail, computed once
}

// prefixAt returns the tree of the first size leaves. The largest tree requested is cached.
func (t *Tree) prefixAt(size uint64, leaves LeafReader) (*prefixTree, error) {
	kept := t.cachedPrefix.Load()
	if kept != nil && kept.size == size {
		return kept, nil
	}
	s := t.snapshot()
	if err := s.checkSize(size); err != nil {
		return nil, err
	}
	p := &prefixTree{size: size, upper: s.upper, recent: s.recent}
	tile, n := size/merkle.TileWidth, int(size%merkle.TileWidth)
	if n > 0 && s.recent.find(tile) == nil {
		var err error
		if p.tail, err = s.readTile(tile, n, leaves); err != nil {
			return nil, err
		}
	}
	p.inner = sync.OnceValue(func() *merkle.Inner { return merkle.InnerOf(p.tail) })
	var err error
	if p.edge, err = merkle.NewEdge(size, p.nodes(t, leaves)); err != nil {
		return nil, err
	}
	if kept == nil || kept.size < size {
		t.cachedPrefix.CompareAndSwap(kept, p)
	}
	return p, nil
}

// inclusionProof returns the inclusion proof for a leaf of the prefix.
func (p *prefixTree) inclusionProof(t *Tree, index uint64, leaves LeafReader) ([]merkle.Hash, error) {
	return p.edge.InclusionProof(index, p.nodes(t, leaves))
}

// nodes returns the nodes of the prefix, for one proof.
func (p *prefixTree) nodes(t *Tree, leaves LeafReader) merkle.NodeFunc {
	stored := merkle.NodesBy(&p.upper, &tileReader{p, p.size / merkle.TileWidth, t, leaves}, p.size)
	return p.recent.orElse(stored)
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
	if c := r.tree.inner.get(tile); c != nil {
		return &c.Inner, nil, nil
	}
	want, err := r.p.upper.Node(merkle.TileHeight, tile)
	if err != nil {
		return nil, nil, err
	}
	first, dst := tile*merkle.TileWidth, make([]merkle.Hash, merkle.TileWidth)
	var in *merkle.Inner
	if peekLeaves(r.leaves, first, dst) {
		in = merkle.InnerOf(dst)
	}
	if in == nil || in.Root() != want {
		if err := readLeaves(r.leaves, first, dst); err != nil {
			return nil, nil, err
		}
		if in = merkle.InnerOf(dst); in.Root() != want {
			return nil, nil, fmt.Errorf("%w: the leaves from %d hash to %s, want %s", ErrTreeMismatch, first, in.Root(), want)
		}
	}
	r.tree.inner.put(tile, in)
	return in, dst, nil
}

// Leaves implements merkle.TileReader. A proof calls it only for one group of a complete tile.
func (r *tileReader) Leaves(first uint64, n int) ([]merkle.Hash, error) {
	c := r.tree.inner.get(first / merkle.TileWidth)
	if c != nil {
		if g := c.group.Load(); g != nil && g.first == first {
			return g.leaves, nil
		}
	}
	dst := make([]merkle.Hash, n)
	if c != nil && peekLeaves(r.leaves, first, dst) && c.HasGroup(first, dst) {
		c.group.Store(&leafGroup{first, dst})
		return dst, nil
	}
	return dst, readLeaves(r.leaves, first, dst)
}

// innerSlots is the number of tiles whose inner nodes a Tree caches. It covers 2 million entries in
// 20 MiB.
const innerSlots = 8192

// innerCache is a direct-mapped cache of the inner nodes of complete tiles, so adjacent tiles never
// evict each other.
type innerCache [innerSlots]atomic.Pointer[cachedInner]

type cachedInner struct {
	tile uint64
	merkle.Inner
	// group holds the leaves that were last peeked. Every proof of a key includes the records of
	// the same few segments.
	group atomic.Pointer[leafGroup]
}

type leafGroup struct {
	first  uint64
	leaves []merkle.Hash
}

func (c *innerCache) get(tile uint64) *cachedInner {
	if in := c[tile%innerSlots].Load(); in != nil && in.tile == tile {
		return in
	}
	return nil
}

func (c *innerCache) put(tile uint64, in *merkle.Inner) {
	c[tile%innerSlots].Store(&cachedInner{tile: tile, Inner: *in})
}
