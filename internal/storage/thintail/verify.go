package thintail

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// Verify rereads everything that t has, and returns a *vfs.CorruptError for the first mismatch. table
// must read t's segment through t. Verify needs no part that t omits.
func (t *Tail) Verify(ctx context.Context, table *sstable.Table) error {
	fresh, err := Open(t.file)
	if err != nil {
		return err
	}
	if fresh == nil {
		return t.corruptError(t.fileBytes, "the footer is missing")
	}
	if err := table.VerifyThinMeta(ctx, t.Has); err != nil {
		return err
	}
	nodes, err := table.LedgerNodes()
	if err != nil {
		return err
	}
	firstTile := table.Info().FirstSeq / merkle.TileWidth
	for _, index := range t.Tiles() {
		leaves, err := t.ReadTile(index)
		if err != nil {
			return err
		}
		// The next segment has the node of a tile that ends there.
		if i := index - firstTile; i < uint64(len(nodes)) && merkle.RootOf(leaves[:]) != nodes[i] {
			return t.corruptError(t.tiles[index].at, fmt.Sprintf("ledger tile %d does not match its tree node", index))
		}
	}
	return nil
}
