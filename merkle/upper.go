package merkle

import "fmt"

// upperStride is the distance between stored levels. Storing every level would take twice the size
// of the lowest level. Storing every second level takes 1.33 times that size, and a node on a
// skipped level costs one hash.
const upperStride = 2

// upperLevels is enough for 2^64 leaves: levels 8, 10, … 62.
const upperLevels = (64 - TileHeight) / upperStride

// Upper holds the upper part of a tree: its complete nodes at levels >= TileHeight, about 0.17
// bytes per leaf. Together with a source of leaf tiles it supplies every node of the tree (see
// Nodes), each at a cost of at most 255 hashes.
//
// Only the level-8 nodes need to be persisted. Recomputing the rest takes about 8 ms for 2^24
// leaves.
//
// The zero Upper is empty. A copy made by assignment is a snapshot that is unaffected by appends to
// the original. Only one of the copies may be appended to. Reads are safe for concurrent use,
// including during an Append to another copy.
type Upper struct {
	levels [upperLevels][]Hash // levels[i] holds the nodes of level TileHeight + i*upperStride, in order
}

// NewUpper builds the upper part from the hashes of all complete leaf tiles, in order.
func NewUpper(level8 []Hash) *Upper {
	u := &Upper{}
	u.levels[0] = make([]Hash, 0, len(level8))
	for _, h := range level8 {
		u.Append(h)
	}
	return u
}

// UpperOf builds the upper part of the tree over leaves.
func UpperOf(leaves []Hash) *Upper {
	u := &Upper{}
	u.levels[0] = make([]Hash, 0, len(leaves)/TileWidth)
	for len(leaves) >= TileWidth {
		u.Append(RootOf(leaves[:TileWidth]))
		leaves = leaves[TileWidth:]
	}
	return u
}

// Append adds the hash of the next complete leaf tile, which is RootOf its 256 leaves.
func (u *Upper) Append(tile Hash) {
	for i := range u.levels {
		u.levels[i] = append(u.levels[i], tile)
		n := len(u.levels[i])
		if n%(1<<upperStride) != 0 {
			return
		}
		tile = RootOf(u.levels[i][n-1<<upperStride:])
	}
}

// Tiles returns the number of complete leaf tiles.
func (u *Upper) Tiles() uint64 { return uint64(len(u.levels[0])) }

// Level8 returns the hashes of all complete leaf tiles, in order. The caller must not modify the
// slice.
func (u *Upper) Level8() []Hash { return u.levels[0][:len(u.levels[0]):len(u.levels[0])] }

// Node returns the complete node at the given level, which must be at least TileHeight, and index.
// It returns ErrRange if the tree has no such node yet.
func (u *Upper) Node(level uint, index uint64) (Hash, error) {
	if level >= TileHeight && level < 64 {
		i, up := (level-TileHeight)/upperStride, (level-TileHeight)%upperStride
		stored := u.levels[i]
		if index < uint64(len(stored))>>up {
			return RootOf(stored[index<<up : (index+1)<<up]), nil
		}
	}
	return Hash{}, fmt.Errorf("%w: node %d of level %d does not exist in a tree of %d tiles", ErrRange, index, level, u.Tiles())
}

// A TileFunc returns the leaf hashes of a tile: 256, or fewer for the tree's last tile. The prover
// does not modify the slice or retain it after the proof.
type TileFunc func(tile uint64) ([]Hash, error)

// Nodes returns a NodeFunc for all levels of the tree, to be used for one proof or root. It caches
// the last tile read, because a proof needs a tile's levels consecutively. It is cheap to create
// and is not safe for concurrent use.
func (u *Upper) Nodes(leaves TileFunc) NodeFunc { return Nodes(u, leaves) }

// Nodes is like [Upper.Nodes] for any source of upper nodes.
func Nodes(u UpperReader, leaves TileFunc) NodeFunc {
	var (
		tile []Hash
		at   uint64
	)
	return func(level uint, index uint64) (Hash, error) {
		if level >= TileHeight {
			return u.Node(level, index)
		}
		want := index >> (TileHeight - level)
		if tile == nil || at != want {
			var err error
			if tile, err = leaves(want); err != nil {
				tile = nil
				return Hash{}, err
			}
			at = want
		}
		first := index << level & (TileWidth - 1)
		end := first + 1<<level
		if end > uint64(len(tile)) {
			return Hash{}, fmt.Errorf("%w: leaf %d of tile %d, which has %d", ErrRange, end-1, want, len(tile))
		}
		return RootOf(tile[first:end]), nil
	}
}
