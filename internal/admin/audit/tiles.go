package audit

import (
	"context"

	"github.com/scribe-ledger/scribe/merkle"
)

// tileTree is a Tree over tiles of the ledger tree (C2SP tlog-tiles). It is for one goroutine.
type tileTree struct {
	size uint64 // entries: what partial tiles follow from
	read func(ctx context.Context, t merkle.Tile) ([]merkle.Hash, error)
	kept map[merkle.Tile][]merkle.Hash // those read last: neighbouring proofs share most of them
}

const maxTilesKept = 64

func (t *tileTree) tile(ctx context.Context, at merkle.Tile) ([]merkle.Hash, error) {
	if hashes, ok := t.kept[at]; ok {
		return hashes, nil
	}
	hashes, err := t.read(ctx, at)
	if err != nil {
		return nil, err
	}
	if t.kept == nil || len(t.kept) == maxTilesKept {
		t.kept = make(map[merkle.Tile][]merkle.Hash)
	}
	t.kept[at] = hashes
	return hashes, nil
}

// nodes gives the nodes of the tree: each is a hash of a tile, or follows from some of its hashes.
func (t *tileTree) nodes(ctx context.Context) merkle.NodeFunc {
	return func(level uint, index uint64) (merkle.Hash, error) {
		at, up := int(level/merkle.TileHeight), level%merkle.TileHeight
		first := index << up
		tile := merkle.Tile{Level: at, Index: first / merkle.TileWidth}
		tile.Width = merkle.TileWidthAt(at, tile.Index, t.size)
		hashes, err := t.tile(ctx, tile)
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
	if root, err = merkle.RootAt(from, t.nodes(ctx)); err == nil {
		proof, err = merkle.ConsistencyProof(from, to, t.nodes(ctx))
	}
	return root, proof, err
}
