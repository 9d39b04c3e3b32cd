package audit

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// putIntegerType replaces the content type of an integer that no add has written.
	putIntegerType = "text/plain"
	// emptyCommitmentType replaces the start of a content type with a commitment, which would not compress.
	emptyCommitmentType = integer.ContentType + ";request="
	// adminKeyType replaces the content type of an admin's access key.
	adminKeyType = "application/json"
	// maxWholeRecordBytes is the size of the largest record that a catalog keeps with its data. Removing
	// the data costs as much as checking the record.
	maxWholeRecordBytes = 1 << 10
	// transposeBytes is the memory for reading a large table in seq order. The rest goes to a temporary file.
	transposeBytes = 48 << 20
)

// isNeededByRules reports whether the account rules need the value of an entry, however long it is.
func isNeededByRules(r *tlog.Record) bool {
	return r.ContentType == integer.TransferContentType || r.Principal == accounts.Principal
}

// abridgeForRules returns what the account rules need of an unencrypted put. The content type is empty if
// they need nothing. Any key can come under rules later, so the result does not depend on the key.
func abridgeForRules(e *sstable.Entry) (contentType string, value []byte) {
	switch {
	case e.Principal == accounts.Principal:
		return accounts.ContentType, slices.Clone(e.Value)
	case e.ContentType == integer.TransferContentType:
		return e.ContentType, abridgeRecord(e.Value)
	case journal.IsAdminKey(e.Key, e.Value):
		return adminKeyType, slices.Clone(e.Value)
	}

	if _, err := integer.ParseValue(e.Value); err != nil {
		return "", nil
	}
	return abridgeIntegerType(e.ContentType), slices.Clone(e.Value)
}

// abridgeIntegerType returns a content type with the same terms, which also says whether an add has written
// the integer, and whether that add has a commitment.
func abridgeIntegerType(contentType string) string {
	_, parameters := integer.CutParameters(contentType)
	switch {
	case integer.IsCommitted(contentType):
		return emptyCommitmentType + parameters
	case contentType == integer.ContentType:
		return integer.ContentType
	case parameters != "":
		return strings.Clone(contentType) // It is a copy of a balance, as from an import.
	}
	return putIntegerType
}

func abridgeRecord(value []byte) []byte {
	if len(value) <= maxWholeRecordBytes {
		return slices.Clone(value)
	}
	record, err := transfer.Parse(value)
	if err != nil {
		return nil // That is no record either.
	}
	record.Data = nil
	return record.Encode()
}

// toJournalEntry converts a put or a delete of a catalog.
func toJournalEntry(e *sstable.Entry) *journal.Entry {
	source := journal.Source{Seq: e.Seq, Time: time.UnixMicro(e.Time), Writer: e.Principal}
	return &journal.Entry{Source: source, Key: string(e.Key), IsDelete: e.Op == tlog.OpDelete,
		ContentType: e.ContentType, Value: slices.Clone(e.Value), IsEncrypted: hasEncryptionKey(e)}
}

// A catalogHistory is the journal.History of a complete catalog.
type catalogHistory struct {
	*catalog

	// Most lookups are for the key of a new record. In a table of random ids, each would read a block. One
	// scan in key order instead finds the entries that follow another version in the table.
	current   *journal.Entry // being replayed
	table     span           // has current
	followers []uint64       // a bit for each seq of table
}

// replay passes the puts and deletes in [from, end) to visit, in seq order.
func (h *catalogHistory) replay(ctx context.Context, from, end uint64, visit func(*journal.Entry) error) error {
	copies := sstable.NewTransposer(sstable.TransposerOptions{
		MemoryBytes: transposeBytes,
		SpareBytes:  func() uint64 { return math.MaxInt64 },
		CreateFile:  func() (sstable.ScratchFile, error) { return h.newScratch() },
		Now:         func() time.Time { return time.Time{} }, // No other reader competes for its space.
		OnCopy:      func() {},
		OnFailure:   func(error) {}, // The replay continues without the copy, more slowly.
	})
	for _, t := range h.overlapping(from, end) {
		err := h.replayTable(ctx, t, sstable.SeqOptions{From: from, End: end, Copies: copies}, visit)
		copies.Forget(t.Table)
		copies.Sweep()
		if err != nil {
			return err
		}
	}
	return nil
}

func (h *catalogHistory) replayTable(ctx context.Context, t catalogTable, o sstable.SeqOptions, visit func(*journal.Entry) error) error {
	if err := h.findFollowers(ctx, t); err != nil {
		return err
	}

	it := t.BySeq(o)
	for ctx.Err() == nil && it.Next() {
		e := it.Entry()
		if e.Op == tlog.OpSegment || system.IsKey(e.Key) {
			continue // No book can have it.
		}
		h.current = toJournalEntry(e)
		if err := visit(h.current); err != nil {
			return err
		}
	}
	return cmp.Or(ctx.Err(), it.Err())
}

func (h *catalogHistory) findFollowers(ctx context.Context, t catalogTable) error {
	h.table, h.followers = t.span, make([]uint64, (t.last-t.first)/64+1)

	var newerKey []byte
	var newerSeq uint64
	it := t.ByOrdinal(sstable.ScanOptions{From: t.SegmentEntries(), KeysOnly: true, NoFill: true, Reuse: true})
	for ctx.Err() == nil && it.Next() {
		e := it.Entry()
		if newerKey != nil && bytes.Equal(e.Key, newerKey) {
			offset := newerSeq - t.first
			h.followers[offset/64] |= 1 << (offset % 64)
		}
		newerKey, newerSeq = append(newerKey[:0], e.Key...), e.Seq
	}
	return cmp.Or(ctx.Err(), it.Err())
}

// Previous implements journal.History.
func (h *catalogHistory) Previous(key string, seq uint64) (*journal.Entry, error) {
	if h.current != nil && seq == h.current.Seq && key == h.current.Key {
		offset := seq - h.table.first
		if isFollower := h.followers[offset/64]&(1<<(offset%64)) != 0; !isFollower {
			seq = h.table.first
		}
	}

	e, isFound, err := h.newest([]byte(key), 0, seq)
	if err != nil || !isFound {
		return nil, err
	}
	return toJournalEntry(&e), nil
}

// VisitKeys implements journal.History.
func (h *catalogHistory) VisitKeys(prefix string, seq uint64, visit func(string) error) error {
	var visitErr error
	keys := []sstable.KeySpan{sstable.KeySpan(stateproof.PrefixSpan(prefix))}
	err := h.visitNewest(keys, seq, false, func(e *sstable.Entry) bool {
		visitErr = visit(string(e.Key))
		return visitErr == nil
	})
	return cmp.Or(visitErr, err)
}

func (h *catalogHistory) readEntries(seqs []uint64) (entries []*journal.Entry, _ error) {
	for _, seq := range seqs {
		e, err := h.tables[h.search(seq)].GetBySeq(seq, false)
		if err != nil {
			return nil, err
		}
		entries = append(entries, toJournalEntry(&e))
	}
	return entries, nil
}
