package tlog

import "github.com/scribe-ledger/scribe/merkle"

// recentTileCount is the number of tiles, counting the incomplete one, whose nodes a Tree keeps as
// it computes them. The tiles take 128 KiB. They cover the entries that have just been written and
// the checkpoints that busy clients hold, which most proofs are about.
const recentTileCount = 8

// tileNodes holds the nodes of one tile that are below merkle.TileHeight.
//
// The tree's writer sets each node once, when the node becomes complete. A reader uses only the
// nodes that were complete in its snapshot, so the two never access the same node concurrently.
type tileNodes struct {
	tile   uint64
	hashes [2*merkle.TileWidth - 2]merkle.Hash // level by level, starting with the leaves
}

// at returns the place of a node, given its level and its index in the whole tree.
func (n *tileNodes) at(level uint, index uint64) *merkle.Hash {
	width := uint64(merkle.TileWidth) >> level
	levelStart := 2*merkle.TileWidth - 2*width
	return &n.hashes[levelStart+index%width]
}

// leaves returns the tile's first count leaves. The caller must not modify them.
func (n *tileNodes) leaves(count int) []merkle.Hash { return n.hashes[:count:count] }

// recentTiles is a ring of the newest tiles. A copy is a snapshot, because a new tile replaces the
// pointer to an old one and does not reuse its memory.
type recentTiles [recentTileCount]*tileNodes

// begin adds an empty tile in place of the oldest one.
func (r *recentTiles) begin(tile uint64) { r[tile%recentTileCount] = &tileNodes{tile: tile} }

// find returns the nodes of a tile, or nil if the tile is not in the ring.
func (r *recentTiles) find(tile uint64) *tileNodes {
	nodes := r[tile%recentTileCount]
	if nodes == nil || nodes.tile != tile {
		return nil
	}
	return nodes
}

// orElse returns a NodeFunc that takes a node from the ring if it is there, and otherwise from other.
func (r *recentTiles) orElse(other merkle.NodeFunc) merkle.NodeFunc {
	return func(level uint, index uint64) (merkle.Hash, error) {
		if level >= merkle.TileHeight {
			return other(level, index)
		}
		nodes := r.find(index >> (merkle.TileHeight - level))
		if nodes == nil {
			return other(level, index)
		}
		return *nodes.at(level, index), nil
	}
}
