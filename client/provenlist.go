package client

import (
	"context"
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

// provenHistory proves each version of a key separately. If the key has no versions, it proves that
// instead.
func (c *Client) provenHistory(ctx context.Context, key string, o HistoryOptions, yield func(*Entry) bool) error {
	ctx, err := c.startBoundedRead(ctx, o.Consistency)
	if err != nil {
		return err
	}
	if localOf(ctx) != nil && o.Before == nil {
		return c.historyFromNewest(ctx, key, o, yield)
	}
	listed, err := c.provenVersions(ctx, key, o, yield)
	if listed || err != nil && !isNotFound(err) || err == nil && o.Before != nil {
		return proofRequestError("reading the key's history", err)
	}
	l, proofErr := c.VerifyLatest(ctx, key, LatestOptions{Consistency: o.Consistency})
	if proofErr != nil {
		return proofRequestError("server reported that the key has no version", proofErr)
	}
	if l.Newest == nil {
		return err
	}
	o.Consistency = Consistency{} // The key may have been written since the first request.
	if listed, err = c.provenVersions(ctx, key, o, yield); !listed && err == nil && o.Before == nil {
		return invalidProof("record", "list omits entry %d", l.Newest.Seq)
	}
	return proofRequestError("reading the history of a key that has a version", err)
}

// historyFromNewest implements provenHistory in a localRead. The list must start with the version
// that is proven to be the newest.
func (c *Client) historyFromNewest(ctx context.Context, key string, o HistoryOptions, yield func(*Entry) bool) error {
	l, err := c.VerifyLatest(ctx, key, LatestOptions{Consistency: o.Consistency})
	if err != nil {
		return proofRequestError("proving the newest version", err)
	}
	if l.Newest == nil {
		return localOf(ctx).notFoundError(nil)
	}
	o.Before, o.Consistency = new(l.Newest.Seq+1), Consistency{}
	begun := false
	_, err = c.provenVersions(withMinEntries(ctx, *o.Before), key, o, func(e *Entry) bool {
		begun = begun || e.Seq == l.Newest.Seq
		return begun && yield(e)
	})
	if err == nil && !begun {
		return invalidProof("record", "list omits entry %d", l.Newest.Seq)
	}
	return proofRequestError("reading the history of a key that has a version", err)
}

// provenVersions proves and yields the versions that the server lists, and reports whether there
// were any.
func (c *Client) provenVersions(ctx context.Context, key string, o HistoryOptions, yield func(*Entry) bool) (listed bool, _ error) {
	for e, err := range c.listHistory(ctx, key, o) {
		if err != nil {
			return listed, err
		}
		evidence, err := c.proveClaim(ctx, Claim{Key: key, Seq: &e.Seq}, o.Consistency)
		if err == nil {
			err = checkEntry(e, &evidence.Record, o.Values)
		}
		if err == nil && !listed {
			err = c.checkAge(ctx, evidence.Checkpoint)
		}
		if listed = true; err != nil || !yield(e) {
			return true, err
		}
	}
	return listed, nil
}
