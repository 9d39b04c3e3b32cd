package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// RangeOptions configures [Client.Range]. The scan returns the newest live versions as of its
// start, or as of AsOfSeq or AsOfTime.
type RangeOptions struct {
	Prefix, Start, End string  // all that are set apply; End is exclusive
	AsOfSeq            *uint64 // nil means now
	Limit              uint64  // total entries; 0 means no limit
	PageSize           uint64  // entries per request; 0 means 1,000
	Reverse            bool    // descending key order
	KeysOnly           bool    // omit values
	Consistency
	Filter   *Filter   // optional
	AsOfTime time.Time // zero means now; cannot be combined with AsOfSeq
	// IndexRows includes the entries that store indexes. It cannot be combined with Options.Verifiers.
	IndexRows bool
	// ReadAhead fetches and verifies the next proof while the caller handles the current entries. It
	// speeds up a long list with Options.Verifiers and without a Limit.
	ReadAhead bool
	// Proven, if set, must point to a zero value. It receives what is proven about the list, even if that
	// has no entries. It stays zero if the options can select nothing, and is void after an error.
	Proven *Proven
	// AllowIncomplete accepts a list whose Filter could not evaluate some values. Options.Hint
	// then gets their count. Otherwise the list ends with ErrIncomplete.
	AllowIncomplete bool
	Paging
}

// HistoryOptions configures [Client.History].
type HistoryOptions struct {
	Before   *uint64 // if set, only versions with a smaller seq
	Limit    uint64  // total versions; 0 means no limit
	PageSize uint64  // versions per request; 0 means 1,000
	Values   bool    // include values
	Consistency
	InclusionOnly bool    // like Options.InclusionOnly, for this read
	Filter        *Filter // optional
	Reverse       bool    // oldest first

	AllowIncomplete bool // as in RangeOptions
	Paging

	// acceptsUnwritten lets the history before Before be empty for a key that was never written, which saves a request.
	acceptsUnwritten bool
}

// EntriesOptions configures [Client.Entries].
type EntriesOptions struct {
	From     uint64 // first seq
	Limit    uint64 // total entries; 0 means no limit
	PageSize uint64 // entries per request; 0 means 1,000
	KeysOnly bool   // omit values
	Consistency
	Prefix string  // only keys with this prefix; counts as a filter
	Filter *Filter // optional
	// After, if set, replaces From. It is the [Entry.Position] of the last entry that the caller has.
	// If the ledger no longer has that entry, the list fails with CodeHistoryChanged.
	After string
	// BeyondEnd, if set, is called with the size of the ledger if From is greater. Without it, a verified
	// list then fails with ErrNotReached.
	BeyondEnd func(size uint64)
	// IndexRows includes the entries that store indexes even if the list is filtered by prefix,
	// operation or value.
	IndexRows bool
	// Stored returns each encrypted entry as its record has it: the value is the ciphertext, and the
	// content type is the envelope. The node then needs no keys.
	Stored    bool
	ReadAhead bool    // as in RangeOptions
	Proven    *Proven // likewise

	AllowIncomplete bool // likewise
	// OnSkip, if set, is called whenever the client has proven that a run of entries lacks the Prefix.
	// position follows that run, and can be a later call's After. The list ends if OnSkip returns false.
	// Lists from signed answers and unverified lists skip entries without work, and do not call it.
	OnSkip func(position string) bool
}

const defaultPageSize = 1000

// Lists are read in pages instead of as one stream, so that a page can be requested again from
// another endpoint if a node fails. Iteration stops at the first error. To catch a server that
// loses or repeats an entry while merging, the client checks that keys and seqs are in order. It
// also checks that Entries has no gaps, unless the server reports that it filtered the list.

// Range iterates over the live keys of a range in order. It yields an *Error if the server rejects
// a request, and a *ProtocolError for an invalid response. Network and context errors are passed
// on. The list ends with ErrIncomplete if the Filter could not evaluate a value.
//
// With Options.Verifiers, each entry and the completeness of the range are proven. The list then fails
// with ErrNotReached if the ledger lacks entry AsOfSeq. History, Entries and Query fail in the same ways.
func (c *Client) Range(ctx context.Context, o RangeOptions) iter.Seq2[*Entry, error] {
	list := c.requireComplete(o.AllowIncomplete, func(via sender) iter.Seq2[*Entry, error] {
		return c.rangeVia(ctx, via, o)
	})
	return c.listReached(ctx, o.unlessContinued(o.AsOfSeq), o.Consistency, list)
}

func (c *Client) rangeVia(ctx context.Context, via sender, o RangeOptions) iter.Seq2[*Entry, error] {
	if o.AsOfSeq != nil && !o.AsOfTime.IsZero() {
		return failedList(errors.New("client: RangeOptions.AsOfSeq cannot be combined with AsOfTime"))
	}
	if o.Paging != (Paging{}) {
		return listOf(func(yield func(*Entry) bool) error { return c.pageRange(ctx, via, o, yield) })
	}
	if c.verifiesReads() && o.IndexRows {
		return failedList(fmt.Errorf("%w: a proven range has no index entries; list them with Entries", ErrUnprovable))
	}
	if c.verifiesReads() && o.Filter.isSet() {
		f := c.newLocalFilter(o.Filter, unordered, o.Limit, o.KeysOnly)
		o.Filter, o.Limit, o.KeysOnly = nil, 0, !f.needsValues()
		return f.apply(via, via.closingTime(ctx, f.To, o.Consistency, c.rangeVia(ctx, via.filteredBy(f.Filter, ""), o)))
	}
	if c.verifiesReads() {
		return c.provenList(func(yield func(*Entry) bool) error {
			return proofRequestError("proving the range", c.ranges.list(ctx, via, o, yield))
		})
	}
	return via.listRange(ctx, o)
}

func (via sender) listRange(ctx context.Context, o RangeOptions) iter.Seq2[*Entry, error] {
	return via.walkPages(ctx, o.Limit, o.PageSize, func() walker { return &rangeWalk{o: o} })
}

// History iterates over the versions of a key, newest first, including tombstones. For a key that
// was never written, it yields an *Error with CodeKeyNotFound.
//
// With Options.Verifiers, the client proves that the list omits no version, or that the key is
// absent. Entry.Proven describes the proof.
func (c *Client) History(ctx context.Context, key string, o HistoryOptions) iter.Seq2[*Entry, error] {
	list := c.requireComplete(o.AllowIncomplete, func(via sender) iter.Seq2[*Entry, error] {
		return c.historyVia(ctx, via, key, o)
	})
	return c.listReached(ctx, o.unlessContinued(seqBefore(o.Before)), o.Consistency, list)
}

func (c *Client) historyVia(ctx context.Context, via sender, key string, o HistoryOptions) iter.Seq2[*Entry, error] {
	if o.Paging != (Paging{}) || o.Reverse {
		return listOf(func(yield func(*Entry) bool) error { return c.pageHistory(ctx, via, key, o, yield) })
	}
	if c.verifiesReads() && o.Filter.isSet() {
		return c.filterHistory(ctx, via, key, o)
	}
	if c.verifiesReads() {
		return c.provenList(func(yield func(*Entry) bool) error { return c.versions.history(ctx, via, key, o, yield) })
	}
	return via.listHistory(ctx, key, o)
}

func (via sender) listHistory(ctx context.Context, key string, o HistoryOptions) iter.Seq2[*Entry, error] {
	return via.walkPages(ctx, o.Limit, o.PageSize, func() walker { return &historyWalk{o: o, key: key} })
}

// Entries iterates over the ledger in seq order.
//
// With Options.Verifiers, the client proves each entry, and proves that none is omitted. With a
// Prefix, the client reads the records of the other entries too, unless it uses signed answers.
func (c *Client) Entries(ctx context.Context, o EntriesOptions) iter.Seq2[*Entry, error] {
	list := c.requireComplete(o.AllowIncomplete, func(via sender) iter.Seq2[*Entry, error] {
		return c.entriesVia(ctx, via, o)
	})
	if o.After != "" || o.BeyondEnd != nil {
		// A position has a proof of its own, and the callback accepts a start beyond the end.
		return list
	}
	return c.listReached(ctx, seqBefore(&o.From), o.Consistency, list)
}

func (c *Client) entriesVia(ctx context.Context, via sender, o EntriesOptions) iter.Seq2[*Entry, error] {
	if o.After != "" {
		var err error
		if o.From, err = seqAfter(o.After); err != nil {
			return failedList(err)
		}
	}
	if c.verifiesReads() && o.Filter.isSet() {
		f := c.newLocalFilter(o.Filter, oldestFirst, o.Limit, o.KeysOnly)
		o.Filter, o.Limit, o.KeysOnly = nil, 0, !f.needsValues()
		showsRows := o.IndexRows || (f.Op == "" && f.SubjectID == "" && !f.hasValueConditions())
		via := via.filteredBy(f.Filter, "")
		all := via.closingTime(ctx, f.To, o.Consistency, c.listProvenEntries(ctx, via, o))
		return f.apply(via, keepEntries(all, func(e *Entry) bool { return showsRows || !system.IsPrincipal(e.Principal) }))
	}
	if c.verifiesReads() {
		return c.listProvenEntries(ctx, via, o)
	}
	return via.listEntries(ctx, o)
}

// listProvenEntries implements Entries, without its filter, for a client with verifier keys.
func (c *Client) listProvenEntries(ctx context.Context, via sender, o EntriesOptions) iter.Seq2[*Entry, error] {
	return c.provenList(func(yield func(*Entry) bool) error {
		return proofRequestError("reading the ledger's entries", c.feeds.listEntries(ctx, via, o, yield))
	})
}

func (via sender) listEntries(ctx context.Context, o EntriesOptions) iter.Seq2[*Entry, error] {
	return via.walkPages(ctx, o.Limit, o.PageSize, func() walker { return &entriesWalk{o: o} })
}
