package archive

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// CountShared returns how many of a publication's first entries are also in a ledger with the given
// tree. The archive alone has the others. An entry whose tile is missing or corrupt counts as not
// shared. It reads a logarithmic number of hashes.
func CountShared(ctx context.Context, s objstore.Store, p Latest, tree HashReader) (uint64, error) {
	if root, err := tree.RootAt(p.TreeSize); err == nil && root == p.Root {
		return p.TreeSize, nil
	}
	// A leaf commits to its seq and time, so two histories that have diverged share no later leaf.
	low, high := uint64(0), p.TreeSize
	for low < high {
		seq := low + (high-low)/2
		index, at := seq/merkle.TileWidth, int(seq%merkle.TileWidth)
		own, err := tree.TileHashes(merkle.Tile{Index: index, Width: at + 1})
		var published merkle.Hash
		if err == nil {
			tile := merkle.Tile{Index: index, Width: merkle.TileWidthAt(0, index, p.TreeSize)}
			err = FollowTile(ctx, s, tile, func(name string) error {
				return objstore.ReadAt(ctx, s, name, published[:], int64(at)*merkle.HashSize)
			})
		}
		switch {
		case err == nil && own[at] == published:
			low = seq + 1
		case err == nil, errors.Is(err, merkle.ErrRange), errors.Is(err, objstore.ErrNotFound), isCorruption(err):
			high = seq
		default:
			return 0, storeError(s, "compare the published entries", err)
		}
	}
	return low, nil
}
