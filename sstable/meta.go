package sstable

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// MetaOffset returns the offset of the file's meta tail, which holds everything except the entries.
func (t *Table) MetaOffset() uint64 { return t.file.MetaOffset() }

// WholeBytes returns the length of the segment file whose final bytes are src, for callers that
// have only the meta tail. It returns 0 if src does not end with a valid footer.
func WholeBytes(src segfile.Source) int64 {
	footer := make([]byte, min(src.Size(), segfile.FooterBytes))
	if n, _ := src.ReadAt(footer, src.Size()-int64(len(footer))); n < len(footer) {
		return 0
	}
	return segfile.WholeBytes(footer)
}

// ResidentFrom returns the offset of the data that a table with a resident index keeps in memory:
// everything after the leaf and seq tiles. metaOffset and entries come from the manifest.
func ResidentFrom(metaOffset, entries uint64) uint64 {
	_, seqs := tileArrays(metaOffset, entries)
	return seqs.endOffset()
}

// VerifyMeta rereads and verifies the meta tail, but no entries: the index, filters, seq index,
// summaries, and the leaf hashes, from which it computes the root. It returns a *vfs.CorruptError
// for the first mismatch. Unlike Verify, it cannot check that they match the entries.
func (t *Table) VerifyMeta(ctx context.Context) error {
	fresh, err := t.reopenUncached()
	if err != nil {
		return err
	}
	for n := range fresh.top.parts {
		if err := ctx.Err(); err != nil {
			return err
		}
		if _, err := fresh.loadPartition(n); err != nil {
			return err
		}
		if _, err := fresh.getEncryptedKeys(n); err != nil {
			return err
		}
	}
	for i := range fresh.leaves.tileCount() {
		if err := ctx.Err(); err != nil {
			return err
		}
		b, err := fresh.leafTile(i, false)
		if err != nil {
			return err
		}
		// Open has verified the root against the upper tree and the last partial tile.
		if !fresh.isCompleteTile(i) {
			continue
		}
		node, err := fresh.tileNode(i)
		if err != nil {
			return err
		}
		if merkle.RootOf(splitHashes(b)) != node {
			return fresh.corruptError(fresh.leaves.tileHandle(i).Offset, fmt.Errorf("leaf tile %d does not match its tree node", i))
		}
	}
	for i := range fresh.seqs.tileCount() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if _, err := fresh.getTile(fresh.seqs, i, false); err != nil {
			return err
		}
	}
	if err := fresh.verifySummaryBlocks(ctx); err != nil {
		return err
	}
	if _, err := fresh.sumSubjectIndex(func(subjectRecord) uint64 { return 0 }); err != nil {
		return err
	}
	return fresh.verifyRetained(ctx)
}
