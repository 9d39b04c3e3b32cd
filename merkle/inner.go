package merkle

import "fmt"

const (
	// groupLevel is the lowest level of Inner: below it a proof hashes leaves, 2^groupLevel of them at most.
	groupLevel = 3
	groupWidth = 1 << groupLevel
	tileGroups = TileWidth / groupWidth
)

// Inner is the complete nodes inside a tile at its levels 3 to 7, about 2 KiB. Where they are kept, a proof reads 8 of the tile's
// leaves and hashes 4 times; without them it reads all, and hashes 247 times.
type Inner [2*tileGroups - 2]Hash // level by level, from the lowest on

// InnerOf computes the nodes from the leaves of a tile, which may be fewer than 256. What is not complete then is zero.
func InnerOf(leaves []Hash) *Inner {
	in := new(Inner)
	for i := range len(leaves) / groupWidth {
		in[i] = RootOf(leaves[i*groupWidth : (i+1)*groupWidth])
	}
	for level := uint(groupLevel + 1); level < TileHeight; level++ {
		for i := range len(leaves) >> level {
			in[innerAt(level)+i] = NodeHash(in[innerAt(level-1)+2*i], in[innerAt(level-1)+2*i+1])
		}
	}
	return in
}

// Root is the hash of the tile, which is complete.
func (in *Inner) Root() Hash { return NodeHash(in[len(in)-2], in[len(in)-1]) }

// innerAt is where the nodes of a level begin.
func innerAt(level uint) int { return 2*tileGroups - 2*tileGroups>>(level-groupLevel) }

// TileReader gives proofs the tiles of leaves of one tree.
type TileReader interface {
	// Inner returns the inner nodes of a tile, and the tile's leaves if it had to read them; nil leaves otherwise.
	Inner(tile uint64) (in *Inner, leaves []Hash, err error)
	// Leaves returns the leaf hashes [first, first+n), all of one tile. The prover only reads the slice.
	Leaves(first uint64, n int) ([]Hash, error)
}

// NodesBy is Nodes for a reader that keeps inner nodes. size is that of the tree at hand.
func (u *Upper) NodesBy(tiles TileReader, size uint64) NodeFunc {
	p := lower{tiles: tiles, size: size}
	return func(level uint, index uint64) (Hash, error) {
		if level >= TileHeight {
			return u.Node(level, index)
		}
		return p.node(level, index)
	}
}

// lower gives the nodes below TileHeight, for one proof. It keeps the last tile it read.
type lower struct {
	tiles TileReader
	size  uint64

	inner *Inner // of tile; nil before the first
	tile  uint64
	first uint64 // leaf that group begins with
	group []Hash
}

func (p *lower) node(level uint, index uint64) (Hash, error) {
	first := index << level
	if (index+1)<<level > p.size {
		return Hash{}, fmt.Errorf("%w: node %d of level %d over %d leaves", ErrRange, index, level, p.size)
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
