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

// tilesAtOnce is how many tiles are requested at a time: they are small.
const tilesAtOnce = 16

// tileCheck compares the tiles that an archive has published with the leaves that were computed: who reads the archive proves by them.
type tileCheck struct {
	bucket *Bucket
	tail   []merkle.Hash // leaves behind the last whole tile, as far as they are known
	next   uint64        // the entry behind them
}

// follow compares the tiles of a run that begins with an entry. One that began before is left to finish.
func (c *tileCheck) follow(ctx context.Context, first, size uint64, run leafRun) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(tilesAtOnce)
	if first != c.next || len(c.tail) != int(first%merkle.TileWidth) {
		c.tail = c.tail[:0]
	}
	c.next = first
	for run.rewind(); ctx.Err() == nil; {
		leaves, err := run.bucket()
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
				group.Go(func() error { return c.compare(ctx, tile, want) })
			}
			c.tail = c.tail[:0]
		}
	}
	return group.Wait()
}

func (c *tileCheck) compare(ctx context.Context, tile merkle.Tile, want []merkle.Hash) error {
	got, err := c.bucket.readTile(ctx, tile)
	if err == nil && !slices.Equal(got, want) {
		err = damagef(objstore.TileName(tile), "its hashes are not those of the entries")
	}
	return err
}

// finish checks the tiles above those of leaves that a ledger of size entries has more than one of from: each is what the one above it
// says, up to the signed root.
func (c *tileCheck) finish(ctx context.Context, from, size uint64, root merkle.Hash) error {
	t := &c.bucket.tileTree
	got, err := merkle.RootAt(size, t.nodes(ctx))
	if err != nil {
		return err
	}
	if got != root {
		return damagef(objstore.TilePrefix, "the tiles give root %s of %d entries, and %s is signed", got, size, root)
	}
	for level := 0; size>>(merkle.TileHeight*(level+1)) > 0; level++ {
		first := from >> (merkle.TileHeight * (level + 1))
		for i := first; i < size>>(merkle.TileHeight*(level+1)); i++ {
			if level == 0 && i > first {
				break // these were compared with their leaves
			}
			tile := merkle.Tile{Level: level, Index: i, Width: merkle.TileWidth}
			hashes, err := t.tile(ctx, tile)
			if err != nil {
				return err
			}
			above, err := t.nodes(ctx)(uint(merkle.TileHeight*(level+1)), i)
			if err != nil {
				return err
			}
			if merkle.RootOf(hashes) != above {
				return damagef(objstore.TileName(tile), "its hashes are not those that the tile above it is of")
			}
		}
	}
	return nil
}

// published is a finding about what an archive publishes of the tree.
func published(b *Bucket, err error) Finding {
	return Finding{Kind: KindTree, File: b.Name(), Problem: fmt.Sprintf("%v; proofs by these tiles fail", err)}
}
