package merkle

import (
	"fmt"
	"sync"
)

const (
	// groupLevel is the lowest level stored in Inner. Below it, a proof hashes at most 2^groupLevel
	// leaves.
	groupLevel = 3
	groupWidth = 1 << groupLevel
	tileGroups = TileWidth / groupWidth
)

// Inner holds the complete nodes at levels 3 to 7 of a tile, about 2 KiB. With it, a proof reads 8
// of the tile's leaves and computes 4 hashes. Without it, a proof reads all leaves and computes 247
// hashes.
type Inner [2*tileGroups - 2]Hash // level by level, lowest first

// InnerOf computes the inner nodes of a tile from its leaves. If there are fewer than 256,
// incomplete nodes are zero.
func InnerOf(leaves []Hash) *Inner {
	in, h := new(Inner), hashers.Get().(*Hasher)
	defer hashers.Put(h)
	for i := range len(leaves) / groupWidth {
		in[i] = h.Root(leaves[i*groupWidth : (i+1)*groupWidth])
	}
	for level := uint(groupLevel + 1); level < TileHeight; level++ {
		for i := range len(leaves) >> level {
			in[innerAt(level)+i] = NodeHash(in[innerAt(level-1)+2*i], in[innerAt(level-1)+2*i+1])
		}
	}
	return in
}

var hashers = sync.Pool{New: func() any { return new(Hasher) }}

// Root returns the hash of the tile, which must be complete.
func (in *Inner) Root() Hash { return NodeHash(in[len(in)-2], in[len(in)-1]) }

// HasGroup reports whether leaves are the eight leaves of this tile that start at index first.
func (in *Inner) HasGroup(first uint64, leaves []Hash) bool {
	return first%groupWidth == 0 && len(leaves) == groupWidth && RootOf(leaves) == in[first%TileWidth/groupWidth]
}

// innerAt returns the offset in Inner of a level's first node.
func innerAt(level uint) int { return 2*tileGroups - 2*tileGroups>>(level-groupLevel) }

// A TileReader supplies the leaf tiles of one tree to proofs.
type TileReader interface {
	// Inner returns the inner nodes of a tile. It also returns the tile's leaves if it had to read
	// them, and nil otherwise.
	Inner(tile uint64) (in *Inner, leaves []Hash, err error)
	// Leaves returns the leaf hashes [first, first+n), which are all in one tile. The prover does
	// not modify the slice.
	Leaves(first uint64, n int) ([]Hash, error)
}

// NodesBy is like Nodes for a reader that caches inner nodes. size is the size of the tree being
// proved.
func (u *Upper) NodesBy(tiles TileReader, size uint64) NodeFunc { return NodesBy(u, tiles, size) }

// NodesBy is like [Upper.NodesBy] for any source of upper nodes.
func NodesBy(u UpperReader, tiles TileReader, size uint64) NodeFunc {
	p := lowerNodes{tiles: tiles, size: size}
	return func(level uint, index uint64) (Hash, error) {
		if level >= TileHeight {
			return u.Node(level, index)
		}
		return p.node(level, index)
	}
}

// lowerNodes supplies the nodes below TileHeight for one proof. It keeps the last tile read.
type lowerNodes struct {
	tiles TileReader
	size  uint64

	inner *Inner // inner nodes of tile; nil before the first read
	tile  uint64
	first uint64 // index of the first leaf in group
	group []Hash
}

func (p *lowerNodes) node(level uint, index uint64) (Hash, error) {
	first := index << level
	if (index+1)<<level > p.size {
		return Hash{}, fmt.Errorf("%w: node %d of level %d does not exist in a tree of %d leaves", ErrRange, index, level, p.size)
	}
	if tile := first / TileWidth; p.inner == nil || p.tile != tile {
		var err error
		if p.inner, p.group, err = p.tiles.Inner(tile); err != nil {
			return Hash{}, err
		}
		p.tile, p.first = tile, tile*TileWidth
	}
	if level >= groupLevel {
		return p.inner[innerAt(level)+int(index&(1<<(TileHeight-level)-1))], nil
	}
	if first < p.first || first+1<<level > p.first+uint64(len(p.group)) {
		from := first &^ (groupWidth - 1)
		group, err := p.tiles.Leaves(from, int(min(groupWidth, p.size-from)))
		if err != nil {
			return Hash{}, err
		}
		p.first, p.group = from, group
	}
	at := first - p.first
	return RootOf(p.group[at : at+1<<level]), nil
}
