package tlog

import (
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
)

// minPeekedLeaves is the smallest number of leaves for which peeking at their whole tile (see
// LeafPeeker) is cheaper than reading only those leaves.
const minPeekedLeaves = 8

// readTile returns the first n leaves of a complete tile.
func (s *treeState) readTile(tile uint64, n int, leaves LeafReader) ([]merkle.Hash, error) {
	dst := make([]merkle.Hash, n)
	if s.peekTile(tile, dst, leaves) {
		return dst, nil
	}
	return dst, readLeaves(leaves, tile*merkle.TileWidth, dst)
}

// peekTile fills dst with the first leaves of a complete tile, and reports whether it succeeded. It
// fails unless the argument leaves is a LeafPeeker whose result matches the tile's hash in the
// tree.
func (s *treeState) peekTile(tile uint64, dst []merkle.Hash, leaves LeafReader) bool {
	p, ok := leaves.(LeafPeeker)
	if !ok || len(dst) < minPeekedLeaves {
		return false
	}
	want, err := s.upper.Node(merkle.TileHeight, tile)
	if err != nil {
		return false
	}
	all := make([]merkle.Hash, merkle.TileWidth)
	if !p.PeekLeaves(tile*merkle.TileWidth, all) || merkle.RootOf(all) != want {
		return false
	}
	copy(dst, all)
	return true
}

// peekLeaves fills dst with unverified leaves if leaves is a LeafPeeker, and reports whether it
// did.
func peekLeaves(leaves LeafReader, first uint64, dst []merkle.Hash) bool {
	p, ok := leaves.(LeafPeeker)
	return ok && p.PeekLeaves(first, dst)
}

func readLeaves(leaves LeafReader, first uint64, dst []merkle.Hash) error {
	if err := leaves.ReadLeaves(first, dst); err != nil {
		return fmt.Errorf("tlog: read leaves from %d: %w", first, err)
	}
	return nil
}
