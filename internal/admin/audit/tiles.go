package audit

import (
	"context"

	"github.com/scribe-ledger/scribe/merkle"
)

// tileTree is a Tree backed by tiles of the ledger tree (C2SP tlog-tiles). It is not safe for
// concurrent use.
type tileTree struct {
	size  uint64 // tree size, which determines the width of partial tiles
	read  func(ctx context.Context, t merkle.Tile) ([]merkle.Hash, error)
	cache map[merkle.Tile][]merkle.Hash // cache of recent tiles, which neighbouring proofs mostly share
}

const maxTilesKept = 64

func (t *tileTree) cachedTile(ctx context.Context, at merkle.Tile) ([]merkle.Hash, error) {
	if hashes, ok := t.cache[at]; ok {
		return hashes, nil
	}
	hashes, err := t.read(ctx, at)
	if err != nil {
		return nil, err
	}
	if t.cache == nil || len(t.cache) == maxTilesKept {
		t.cache = make(map[merkle.Tile][]merkle.Hash)
	}
	t.cache[at] = hashes
	return hashes, nil
}

// nodeFunc returns a function that reads a tree node from a tile or computes it from the tile's
// hashes.
func (t *tileTree) nodeFunc(ctx context.Context) merkle.NodeFunc {
	return func(level uint, index uint64) (merkle.Hash, error) {
		at, up := int(level/merkle.TileHeight), level%merkle.TileHeight
		first := index << up
		tile := merkle.Tile{Level: at, Index: first / merkle.TileWidth}
		tile.Width = merkle.TileWidthAt(at, tile.Index, t.size)
		hashes, err := t.cachedTile(ctx, tile)
		if err != nil {
			return merkle.Hash{}, err
		}
		first %= merkle.TileWidth
		if first+1<<up > uint64(len(hashes)) {
			return merkle.Hash{}, merkle.ErrRange
		}
		return merkle.RootOf(hashes[first:][:1<<up]), nil
	}
}

// Consistency implements Tree.
func (t *tileTree) Consistency(ctx context.Context, from, to uint64) (root merkle.Hash, proof []merkle.Hash, err error) {
	if root, err = merkle.RootAt(from, t.nodeFunc(ctx)); err == nil {
		proof, err = merkle.ConsistencyProof(from, to, t.nodeFunc(ctx))
	}
	return root, proof, err
}
