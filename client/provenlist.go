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

// The lists of a client that has the ledger's key. Each entry is compared with a proven record before the caller sees it.

// listOf makes a list of a function that yields entries and returns what has ended them.
func listOf(walk func(yield func(*Entry) bool) error) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) {
		if err := walk(func(e *Entry) bool { return yield(e, nil) }); err != nil {
			yield(nil, err)
		}
	}
}

// entryOf is what a record says of its entry: all but the value.
func entryOf(r *tlog.Record) *Entry {
	return &Entry{Seq: r.Seq, Time: time.UnixMicro(r.Time).UTC(), Op: Op(r.Op.String()), Key: string(r.Key), Size: r.ValueSize,
		ContentType: r.ContentType, Principal: r.Principal, LeafHash: r.LeafHash()}
}

// checkEntry compares an entry of a list with its proven record. wantValue says that values were asked for.
func checkEntry(e *Entry, r *tlog.Record, wantValue bool) error {
	want := entryOf(r)
	switch {
	case e.Seq != want.Seq || !e.Time.Equal(want.Time) || e.Op != want.Op || e.Key != want.Key || e.Size != want.Size ||
		!sameInJSON(e.ContentType, want.ContentType) || e.Principal != want.Principal || e.LeafHash != want.LeafHash:
		return refuse("record", "entry %d of the list is not what the record of entry %d says", e.Seq, r.Seq)
	case wantValue && !e.HasValue && r.ValueSize > 0:
		return fmt.Errorf("%w: entry %d comes without its value; a caller who may not read values asks for none", ErrUnprovable, e.Seq)
	case e.HasValue && sha256.Sum256(e.Value) != r.ValueHash:
		return refuse("value", "that of entry %d does not hash to %s, as the record says", e.Seq, r.ValueHash)
	}
	e.ContentType = want.ContentType
	return nil
}

// sameInJSON compares texts in which JSON has replaced each byte that is no UTF-8.
func sameInJSON(a, b string) bool { return a == b || slices.Equal([]rune(a), []rune(b)) }

// provenRange takes the keys of a range from its proofs, and their values from the list as of the same entries.
func (c *Client) provenRange(ctx context.Context, o RangeOptions, yield func(*Entry) bool) error {
	if o.Reverse || o.AsOfSeq != nil {
		return fmt.Errorf("%w: proofs of a range go forwards and show the newest versions, so they have no Reverse or AsOfSeq", ErrUnprovable)
	}
	ctx, err := c.within(ctx, o.Consistency)
	if err != nil {
		return err
	}
	count := uint64(0)
	for p, err := range c.VerifyRange(ctx, CompleteOptions{Prefix: o.Prefix, Start: o.Start, End: o.End, PageSize: o.PageSize,
		Consistency: o.Consistency}) {
		if err != nil {
			return unproven("the proof of the range", err)
		}
		live := slices.DeleteFunc(p.Newest, func(r tlog.Record) bool { return r.Op != tlog.OpPut })
		if o.Limit > 0 {
			live = live[:min(uint64(len(live)), o.Limit-count)]
		}
		for e, err := range c.entriesOf(needing(ctx, p.AsOf), live, p.AsOf, !o.KeysOnly) {
			if err != nil {
				return unproven("the values of the range", err)
			}
			if count++; !yield(e) || count == o.Limit {
				return nil
			}
		}
	}
	return nil
}

// entriesOf lists the entries of records that are proven to be all live keys of a range among the first asOf entries.
func (c *Client) entriesOf(ctx context.Context, live []tlog.Record, asOf uint64, values bool) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		if !values || len(live) == 0 {
			for i := range live {
				if !yield(entryOf(&live[i])) {
					break
				}
			}
			return nil
		}
		last, left := asOf-1, live
		for e, err := range c.listRange(ctx, RangeOptions{Start: string(live[0].Key), AsOfSeq: &last, Limit: uint64(len(live))}) {
			if err == nil {
				err = checkEntry(e, &left[0], true)
			}
			if err != nil || !yield(e) {
				return err
			}
			left = left[1:]
		}
		if len(left) > 0 {
			return refuse("record", "the list leaves out the key %.100q", left[0].Key)
		}
		return nil
	})
}

// provenHistory proves each version by itself, or that the key has none.
func (c *Client) provenHistory(ctx context.Context, key string, o HistoryOptions, yield func(*Entry) bool) error {
	ctx, err := c.within(ctx, o.Consistency)
	if err != nil {
		return err
	}
	if localOf(ctx) != nil && o.Before == nil {
		return c.historyFromNewest(ctx, key, o, yield)
	}
	listed, err := c.provenVersions(ctx, key, o, yield)
	if listed || err != nil && !isNotFound(err) || err == nil && o.Before != nil {
		return unproven("the history of the key", err)
	}
	l, proofErr := c.VerifyLatest(ctx, key, LatestOptions{Consistency: o.Consistency})
	if proofErr != nil {
		return unproven("the server says that the key has no version", proofErr)
	}
	if l.Newest == nil {
		return err
	}
	o.Consistency = Consistency{} // the key may have been written in between
	if listed, err = c.provenVersions(ctx, key, o, yield); !listed && err == nil && o.Before == nil {
		return refuse("record", "the list leaves out entry %d", l.Newest.Seq)
	}
	return unproven("the history of a key that has a version", err)
}

// historyFromNewest is provenHistory in a localRead: the list must begin with the version that is proven to be the newest.
func (c *Client) historyFromNewest(ctx context.Context, key string, o HistoryOptions, yield func(*Entry) bool) error {
	l, err := c.VerifyLatest(ctx, key, LatestOptions{Consistency: o.Consistency})
	if err != nil {
		return unproven("which version is the newest", err)
	}
	if l.Newest == nil {
		return localOf(ctx).absent(nil)
	}
	o.Before, o.Consistency = new(l.Newest.Seq+1), Consistency{}
	begun := false
	_, err = c.provenVersions(needing(ctx, *o.Before), key, o, func(e *Entry) bool {
		begun = begun || e.Seq == l.Newest.Seq
		return begun && yield(e)
	})
	if err == nil && !begun {
		return refuse("record", "the list leaves out entry %d", l.Newest.Seq)
	}
	return unproven("the history of a key that has a version", err)
}

// provenVersions yields the versions that the server lists, and says whether it has listed any.
func (c *Client) provenVersions(ctx context.Context, key string, o HistoryOptions, yield func(*Entry) bool) (listed bool, _ error) {
	for e, err := range c.listHistory(ctx, key, o) {
		if err != nil {
			return listed, err
		}
		evidence, err := c.prove(ctx, Claim{Key: key, Seq: &e.Seq}, o.Consistency)
		if err == nil {
			err = checkEntry(e, &evidence.Record, o.Values)
		}
		if err == nil && !listed {
			err = c.fresh(ctx, evidence.Checkpoint)
		}
		if listed = true; err != nil || !yield(e) {
			return true, err
		}
	}
	return listed, nil
}

// provenEntries compares the list with the records of entry bundles. The list must reach the checkpoint that was the newest when it began.
func (c *Client) provenEntries(ctx context.Context, o EntriesOptions, yield func(*Entry) bool) error {
	if _, err := c.within(ctx, o.Consistency); err != nil {
		return err
	}
	begun, err := c.awaitCheckpoint(ctx, 0)
	if err == nil {
		err = c.fresh(ctx, begun)
	}
	if err != nil {
		return err
	}
	o.Consistency = Consistency{} // a node that lags would end before the checkpoint
	under, count := begun, uint64(0)
	var records []tlog.Record // proven, of the entries that come next
	for e, err := range c.listEntries(ctx, o) {
		if err == nil && e.Seq >= under.Size {
			under, err = c.awaitCheckpoint(ctx, e.Seq+1)
		}
		if err == nil && e.Seq >= under.Size { // the sum has overflowed
			err = refuse("ledger", "no ledger has an entry %d", e.Seq)
		}
		if err == nil && len(records) == 0 {
			n := min(under.Size-e.Seq, maxRun)
			if o.Limit > 0 {
				n = min(n, o.Limit-count)
			}
			records, err = c.provenRecords(ctx, under, e.Seq, e.Seq+n)
		}
		if err == nil {
			err = checkEntry(e, &records[0], !o.KeysOnly)
		}
		if err != nil {
			return unproven("the entries of the ledger", err)
		}
		records = records[1:]
		if count++; !yield(e) || count == o.Limit {
			return nil
		}
	}
	if next := o.From + count; next < begun.Size {
		return refuse("ledger", "the list ends before entry %d, and the checkpoint has %d entries", next, begun.Size)
	}
	return nil
}
