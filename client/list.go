package client

import (
	"context"
	"iter"
)

// RangeOptions bound a scan over keys. The scan sees the newest live versions as of its beginning, or of AsOfSeq.
type RangeOptions struct {
	Prefix, Start, End string  // all that are given must hold; End is exclusive
	AsOfSeq            *uint64 // nil is now
	Limit              uint64  // entries in all; 0 is no limit
	PageSize           uint64  // entries a request; 0 is 1,000
	Reverse            bool    // from the last key to the first
	KeysOnly           bool    // leave values out
	Consistency
	Filter *Filter // nil for none
}

// HistoryOptions bound a walk over the versions of a key.
type HistoryOptions struct {
	Before   *uint64 // only versions with a smaller seq; nil is all
	Limit    uint64  // versions in all; 0 is no limit
	PageSize uint64  // versions a request; 0 is 1,000
	Values   bool    // with their values
	Consistency
}

// EntriesOptions bound a walk over the ledger.
type EntriesOptions struct {
	From     uint64 // first seq
	Limit    uint64 // entries in all; 0 is no limit
	PageSize uint64 // entries a request; 0 is 1,000
	KeysOnly bool   // leave values out
	Consistency
	Prefix string  // only entries whose keys begin with this; it is a filter, too
	Filter *Filter // nil for none
}

const defaultPageSize = 1000

// The lists are read page by page, not as one stream: a page can be asked for again, of another endpoint, when its
// node goes away. A walk ends at its first error. The keys and seqs are checked to be in order and, in Entries, to
// have no gap unless the server says that it filters, as a merge at the server might lose or repeat one.

// Range walks the live keys of a range in order. Errors: *Error, *ProtocolError.
//
// With Options.Verifiers each entry is proven, and so is that no key is left out; Reverse and AsOfSeq are ErrUnprovable then.
func (c *Client) Range(ctx context.Context, o RangeOptions) iter.Seq2[*Entry, error] {
	if c.checks() && o.Filter.set() {
		return failedList(errFiltered)
	}
	if c.checks() {
		return listOf(func(yield func(*Entry) bool) error { return c.provenRange(ctx, o, yield) })
	}
	return c.listRange(ctx, o)
}

func (c *Client) listRange(ctx context.Context, o RangeOptions) iter.Seq2[*Entry, error] {
	return c.walk(ctx, o.Limit, o.PageSize, func() walker { return &rangeWalk{o: o} })
}

// History walks the versions of a key, newest first, tombstones included. A key never written is an *Error with
// CodeKeyNotFound.
//
// With Options.Verifiers each version is proven by a request of its own, and so is that a key has none. That no version is
// left out is not proven.
func (c *Client) History(ctx context.Context, key string, o HistoryOptions) iter.Seq2[*Entry, error] {
	if c.checks() {
		return listOf(func(yield func(*Entry) bool) error { return c.provenHistory(ctx, key, o, yield) })
	}
	return c.listHistory(ctx, key, o)
}

func (c *Client) listHistory(ctx context.Context, key string, o HistoryOptions) iter.Seq2[*Entry, error] {
	return c.walk(ctx, o.Limit, o.PageSize, func() walker { return &historyWalk{o: o, key: key} })
}

// Entries walks the ledger in seq order.
//
// With Options.Verifiers each entry is proven, and the walk waits for a checkpoint that covers the newest ones.
func (c *Client) Entries(ctx context.Context, o EntriesOptions) iter.Seq2[*Entry, error] {
	if c.checks() && o.filtered() {
		return failedList(errFiltered)
	}
	if c.checks() {
		return listOf(func(yield func(*Entry) bool) error { return c.provenEntries(ctx, o, yield) })
	}
	return c.listEntries(ctx, o)
}

func (c *Client) listEntries(ctx context.Context, o EntriesOptions) iter.Seq2[*Entry, error] {
	return c.walk(ctx, o.Limit, o.PageSize, func() walker { return &entriesWalk{o: o, proven: c.checks()} })
}
