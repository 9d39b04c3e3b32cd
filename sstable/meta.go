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
	if err := fresh.verifyLookupData(ctx, func(segfile.Handle) bool { return true }); err != nil {
		return err
	}
	if err := fresh.verifySummaryBlocks(ctx); err != nil {
		return err
	}
	return fresh.verifyRetained(ctx)
}

// VerifyThinMeta is like VerifyMeta for the ThinRanges, and for the tiles that hasTile selects.
func (t *Table) VerifyThinMeta(ctx context.Context, hasTile func(segfile.Handle) bool) error {
	fresh, err := t.reopenUncached()
	if err != nil {
		return err
	}
	if _, err := fresh.getSummaryIndex(); err != nil {
		return err
	}
	return fresh.verifyLookupData(ctx, hasTile)
}

// verifyLookupData verifies the index, the filters, the subject index and the selected tiles of a
// table that has no cache. A cached block would hide corruption on disk. hasTile lets the caller
// skip the tiles that a thin file lacks.
func (t *Table) verifyLookupData(ctx context.Context, hasTile func(segfile.Handle) bool) error {
	// Loading a partition verifies its checksums, and checks it against the top level.
	for n := range t.top.parts {
		if err := ctx.Err(); err != nil {
			return err
		}
		if _, err := t.loadPartition(n); err != nil {
			return err
		}
		if _, err := t.getEncryptedKeys(n); err != nil {
			return err
		}
	}

	// A checksum shows only that a tile is as it was written. Hashing the leaves ties them to the
	// root, which proofs must match.
	for i := range t.leaves.tileCount() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if !hasTile(t.leaves.tileHandle(i)) {
			continue
		}
		b, err := t.leafTile(i, false)
		if err != nil {
			return err
		}
		// The last, partial tile has no node in the upper tree to compare with. Open has verified
		// its leaves against the root.
		if !t.isCompleteTile(i) {
			continue
		}
		node, err := t.tileNode(i)
		if err != nil {
			return err
		}
		if merkle.RootOf(splitHashes(b)) != node {
			return t.corruptError(t.leaves.tileHandle(i).Offset, fmt.Errorf("leaf tile %d does not match its tree node", i))
		}
	}

	// Without the entries, a seq tile can be checked only for its checksum and length.
	for i := range t.seqs.tileCount() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if !hasTile(t.seqs.tileHandle(i)) {
			continue
		}
		if _, err := t.getTile(t.seqs, i, false); err != nil {
			return err
		}
	}

	// Of the subject index, only the order and the fences can be checked without the entries, so
	// the sum is ignored. Verify also compares the index with the entries.
	_, err := t.sumSubjectIndex(func(subjectRecord) uint64 { return 0 })
	return err
}
