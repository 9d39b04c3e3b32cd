package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// tileConcurrency is the number of concurrent tile requests. Tiles are small.
const tileConcurrency = 16

// tileCheck compares an archive's published tiles, from which readers build proofs, with the
// computed leaves.
type tileCheck struct {
	bucket *Bucket
	tail   []merkle.Hash // known leaves after the last complete tile
	next   uint64        // seq after the tail
}

// compareLeafTiles compares the leaf tiles covered by run, which starts at seq first. A tile whose
// earlier leaves are unknown is left to verifyUpperTiles.
func (c *tileCheck) compareLeafTiles(ctx context.Context, first, size uint64, run leafRun) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(tileConcurrency)
	if first != c.next || len(c.tail) != int(first%merkle.TileWidth) {
		c.tail = c.tail[:0]
	}
	c.next = first
	for run.rewind(); ctx.Err() == nil; {
		leaves, err := run.nextBucket()
		if err != nil {
			return errors.Join(err, group.Wait())
		}
		leaves = leaves[:min(uint64(len(leaves)), size-c.next)]
		if len(leaves) == 0 {
			break
		}
		for len(leaves) > 0 {
			n := min(len(leaves), merkle.TileWidth-int(c.next%merkle.TileWidth))
			c.tail = append(c.tail, leaves[:n]...)
			leaves = leaves[n:]
			c.next += uint64(n)
			if c.next%merkle.TileWidth != 0 && c.next != size {
				break
			}
			tile := merkle.Tile{Index: (c.next - 1) / merkle.TileWidth, Width: int((c.next-1)%merkle.TileWidth) + 1}
			if len(c.tail) == tile.Width {
				want := slices.Clone(c.tail)
				group.Go(func() error { return c.compareTile(ctx, tile, want) })
			}
			c.tail = c.tail[:0]
		}
	}
	return group.Wait()
}

func (c *tileCheck) compareTile(ctx context.Context, tile merkle.Tile, want []merkle.Hash) error {
	got, err := c.bucket.readTile(ctx, tile)
	if err != nil {
		return err
	}
	if !slices.Equal(got, want) {
		return corruptionf(objstore.TileName(tile), "the tile's hashes do not match the entries")
	}
	return nil
}

// verifyUpperTiles checks the tiles added between tree sizes from and size. Each must hash to its
// node in the tile above, up to the signed root.
func (c *tileCheck) verifyUpperTiles(ctx context.Context, from, size uint64, root merkle.Hash) error {
	t := &c.bucket.tileTree
	got, err := merkle.RootAt(size, t.nodeFunc(ctx))
	if err != nil {
		return err
	}
	if got != root {
		return corruptionf(objstore.TilePrefix, "the tiles give root %s for %d entries, but the signed root is %s", got, size, root)
	}
	for level := 0; size>>(merkle.TileHeight*(level+1)) > 0; level++ {
		first := from >> (merkle.TileHeight * (level + 1))
		for i := first; i < size>>(merkle.TileHeight*(level+1)); i++ {
			if level == 0 && i > first {
				break // already compared with their leaves
			}
			tile := merkle.Tile{Level: level, Index: i, Width: merkle.TileWidth}
			hashes, err := t.cachedTile(ctx, tile)
			if err != nil {
				return err
			}
			above, err := t.nodeFunc(ctx)(uint(merkle.TileHeight*(level+1)), i)
			if err != nil {
				return err
			}
			if merkle.RootOf(hashes) != above {
				return corruptionf(objstore.TileName(tile), "the tile's hashes do not match its parent tile")
			}
		}
	}
	return nil
}

// tileFinding returns a finding about an archive's published tiles.
func tileFinding(b *Bucket, err error) Finding {
	return Finding{Kind: KindTree, File: b.Name(), Problem: fmt.Sprintf("%v; proofs from these tiles fail", err)}
}
