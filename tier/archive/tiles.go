package archive

import (
	"context"
	"errors"
	"iter"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// newTiles yields the tiles that are added when a tree grows from the size from to the size to.
// These are full tiles, plus a partial tile at the right edge of each level.
func newTiles(from, to uint64) iter.Seq[merkle.Tile] {
	return func(yield func(merkle.Tile) bool) {
		for level := 0; level < 8; level++ {
			had, has := from>>(merkle.TileHeight*level), to>>(merkle.TileHeight*level)
			if had == has { // higher levels are unchanged too
				return
			}
			for i := had / merkle.TileWidth; i*merkle.TileWidth < has; i++ {
				if !yield(merkle.Tile{Level: level, Index: i, Width: merkle.TileWidthAt(level, i, to)}) {
					return
				}
			}
		}
	}
}

// PartialTiles returns the tiles at the right edge of a tree.
func PartialTiles(size uint64) (tiles []merkle.Tile) {
	for level := 0; size > 0; level++ {
		if width := int(size % merkle.TileWidth); width > 0 {
			tiles = append(tiles, merkle.Tile{Level: level, Index: size / merkle.TileWidth, Width: width})
		}
		size /= merkle.TileWidth
	}
	return tiles
}

// putTiles uploads the tiles that were added since the tree had the size from.
func (w *publisher) putTiles(ctx context.Context, from uint64) error {
	return w.forEachTile(ctx, newTiles(from, w.treeSize()), w.putTile)
}

// forEachTile calls do for up to Publication.Parallel tiles at a time, and returns the first error.
func (w *publisher) forEachTile(ctx context.Context, tiles iter.Seq[merkle.Tile], do func(context.Context, merkle.Tile) error) error {
	if w.p.Parallel == 1 {
		for t := range tiles {
			if err := do(ctx, t); err != nil {
				return err
			}
		}
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(w.p.Parallel)
	for t := range tiles {
		if ctx.Err() != nil {
			break
		}
		group.Go(func() error { return do(ctx, t) })
	}
	return group.Wait()
}

// encodeTile returns the content of a tile's object.
func (w *publisher) encodeTile(t merkle.Tile) ([]byte, error) {
	hashes, err := w.p.Tree.TileHashes(t)
	if err != nil {
		return nil, storeError(w.store, "read tile "+t.Path(), err)
	}
	b := make([]byte, 0, len(hashes)*merkle.HashSize)
	for i := range hashes {
		b = append(b, hashes[i][:]...)
	}
	return b, nil
}

func (w *publisher) putTile(ctx context.Context, t merkle.Tile) error {
	b, err := w.encodeTile(t)
	if err != nil {
		return err
	}
	name := objstore.TileName(t)
	err = w.putOnce(ctx, name, b)
	if errors.Is(err, objstore.ErrChanged) { // written by a diverged publisher that did not update latest
		return &ConflictError{Store: w.store.Name(), Object: name, Size: w.treeSize(), Own: w.root}
	}
	return err
}

// FindLostTiles returns the tiles of a published tree that are not in the store.
func FindLostTiles(ctx context.Context, s objstore.Store, size uint64) (lost []merkle.Tile, err error) {
	// Full tiles are nearly all objects of an archive, so each takes only a flag.
	var hasFull [][]bool // by level and index
	for count := size / merkle.TileWidth; count > 0; count /= merkle.TileWidth {
		hasFull = append(hasFull, make([]bool, count))
	}
	hasPartial := make(map[merkle.Tile]bool)
	edge := PartialTiles(size)

	err = forEachObject(ctx, s, objstore.TilePrefix, "", func(name string) error {
		t, malformed := objstore.ParseTileName(name)
		switch {
		case malformed != nil:
			// A foreign object is for scribe fsck to report.
		case t.Width < merkle.TileWidth && slices.Contains(edge, t):
			hasPartial[t] = true
		case t.Width == merkle.TileWidth && t.Level < len(hasFull) && t.Index < uint64(len(hasFull[t.Level])):
			hasFull[t.Level][t.Index] = true
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	for t := range newTiles(0, size) {
		isStored := hasPartial[t] || (t.Width == merkle.TileWidth && hasFull[t.Level][t.Index])
		if !isStored {
			lost = append(lost, t)
		}
	}
	return lost, nil
}

// ReplaceTiles uploads lost tiles from the tree of a publication that extends the store's.
func ReplaceTiles(ctx context.Context, s objstore.Store, p Publication, lost []merkle.Tile) error {
	w := &publisher{store: s, p: p}
	for _, t := range lost {
		if err := w.putTile(ctx, t); err != nil {
			return err
		}
	}
	return nil
}
