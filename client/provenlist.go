package client

import (
	"crypto/sha256"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// This file implements the lists for a client with verifier keys. Each entry is compared with a
// proven record before the caller sees it.

// listOf adapts a function that yields entries and returns a final error to an iterator.
func listOf(walk func(yield func(*Entry) bool) error) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) {
		if err := walk(func(e *Entry) bool { return yield(e, nil) }); err != nil {
			yield(nil, err)
		}
	}
}

// entryOf converts a record to an Entry without its value.
func entryOf(r *tlog.Record) *Entry {
	return &Entry{Seq: r.Seq, Time: time.UnixMicro(r.Time).UTC(), Op: Op(r.Op.String()), Key: string(r.Key), Size: r.ValueSize,
		ContentType: r.ContentType, Principal: r.Principal, LeafHash: r.LeafHash()}
}

// yieldRecords yields the entries of records, without their values.
func yieldRecords(records []tlog.Record, yield func(*Entry) bool) {
	for i := range records {
		if !yield(entryOf(&records[i])) {
			return
		}
	}
}

// checkEntry compares a listed entry with its proven record. wantValue indicates that values were
// requested.
func checkEntry(e *Entry, r *tlog.Record, wantValue bool) error {
	want := entryOf(r)
	switch {
	case e.Seq != want.Seq || !e.Time.Equal(want.Time) || e.Op != want.Op || e.Key != want.Key || e.Size != want.Size ||
		!sameInJSON(e.ContentType, want.ContentType) || e.Principal != want.Principal || e.LeafHash != want.LeafHash:
		return invalidProof("record", "listed entry %d does not match the record of entry %d", e.Seq, r.Seq)
	case wantValue && !e.HasValue && r.ValueSize > 0:
		return fmt.Errorf("%w: entry %d was returned without its value; request keys only if the access key may not read values", ErrUnprovable, e.Seq)
	case e.HasValue && sha256.Sum256(e.Value) != r.ValueHash:
		return invalidProof("value", "content of entry %d does not match the record's hash %s", e.Seq, r.ValueHash)
	}
	e.ContentType = want.ContentType
	return nil
}

// sameInJSON compares strings, ignoring that JSON encoding replaces invalid UTF-8.
func sameInJSON(a, b string) bool { return a == b || slices.Equal([]rune(a), []rune(b)) }
