package client

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/position"
)

// This file reads the old parts of a history without reading the later versions.
//
// History proofs run newest first. A verifying client therefore takes the seq at which a page ends
// from the server's unproven list, and proves backward from that hint until it meets the preceding
// page. A false or missing hint makes a page shorter or longer, but cannot hide a version.

// filterHistory implements a filtered history, newest first, for a client with verifier keys.
func (c *Client) filterHistory(ctx context.Context, via sender, key string, o HistoryOptions) iter.Seq2[*Entry, error] {
	f := c.newLocalFilter(o.Filter, newestFirst, o.Limit, !o.Values)
	unfiltered := c.provenList(func(yield func(*Entry) bool) error {
		list, err := c.skipLaterVersions(ctx, via, key, o)
		if err != nil {
			return err
		}
		list.Values = f.needsValues()
		hasSkipped := list.Before != o.Before
		return c.versions.history(ctx, via.filteredBy(f.Filter, ""), key, list, func(e *Entry) bool {
			if hasSkipped {
				e.Proven = withSkippedVersions(e.Proven, o.Before)
			}
			return yield(e)
		})
	})
	return f.apply(via, via.closingTime(ctx, f.To, o.Consistency, unfiltered))
}

// withSkippedVersions extends what is proven about a period to the later entries, up to the seq before
// if that is set. They were not read, but their times are proven to be after the period.
func withSkippedVersions(p Proven, before *uint64) Proven {
	if p.Guarantee != Current {
		return p
	}
	p.AsOf = p.Checkpoint.Size
	if before != nil {
		p.AsOf = min(p.AsOf, *before)
	}
	return p
}

// withoutSelection returns the options that list all versions below o.Before without values.
func (o *HistoryOptions) withoutSelection() HistoryOptions {
	return HistoryOptions{Before: o.Before, Consistency: o.Consistency, InclusionOnly: o.InclusionOnly}
}

// unfilteredPageSize returns the page size of the list to which the client applies o.Filter.
func (o *HistoryOptions) unfilteredPageSize() uint64 {
	size := cmp.Or(o.PageSize, defaultPageSize)
	f := o.Filter
	maySkipVersions := f != nil && (f.Op != "" || f.SubjectID != "" || f.hasValueConditions())
	if o.Limit == 0 || maySkipVersions {
		return size
	}
	return min(size, o.Limit)
}

// skipLaterVersions returns the options of the unfiltered list that a filtered history needs. The list
// starts below a version that was provably written at or after o.Filter.To, if the server names one.
// Times never decrease, so no later version is in the period.
func (c *Client) skipLaterVersions(ctx context.Context, via sender, key string, o HistoryOptions) (HistoryOptions, error) {
	list := o.withoutSelection()
	list.PageSize = o.unfilteredPageSize()
	if o.Filter.To.IsZero() {
		return list, nil
	}
	later := &ascendingWalk{key: key, o: o.withoutSelection()}
	later.o.Filter = &Filter{From: o.Filter.To}
	end, isAnswered := via.suggestPageEnd(ctx, later, 1)
	if !isAnswered {
		list.PageSize = o.PageSize // The list may start with many later versions.
	}
	if end == 0 {
		return list, nil
	}
	upToHint := o.withoutSelection()
	upToHint.Before = &end
	e, err := c.readNewest(ctx, via, key, upToHint)
	if e != nil && !e.Time.Before(o.Filter.To) {
		list.Before = &e.Seq
	}
	return list, err
}

// readNewest returns the newest version that o selects, or nil.
func (c *Client) readNewest(ctx context.Context, via sender, key string, o HistoryOptions) (*Entry, error) {
	o.Limit = 1
	for e, err := range c.historyVia(ctx, via, key, o) {
		return e, err
	}
	return nil, nil
}

// suggestPageEnd returns the unproven seq that follows the first limit versions of w, or 0 if the server
// names none within the bounds of w. No read needs a hint, so an error only clears isAnswered.
func (via sender) suggestPageEnd(ctx context.Context, w *ascendingWalk, limit uint64) (end uint64, isAnswered bool) {
	entries, _, err := via.fetchPage(ctx, w, w.nextTarget(limit, ""), "", limit)
	if err != nil || len(entries) == 0 {
		return 0, err == nil
	}
	last := entries[len(entries)-1]
	if w.checkEntry(last) != nil {
		return 0, false
	}
	return last.Seq + 1, true
}

// A reverseHistory is one iteration over the versions of a key, oldest first.
type reverseHistory struct {
	c      *Client
	via    sender
	key    string
	o      HistoryOptions // Filter is not nil
	from   uint64         // the versions below this seq have been yielded
	newest *Entry         // the version with which the list ends
}

// listOldestFirst lists the versions from a seq on, and leaves o.Limit to the caller. It first calls
// onNewest with the version at which the list will end.
func (c *Client) listOldestFirst(
	ctx context.Context, via sender, key string, from uint64, o HistoryOptions, onNewest func(*Entry),
) iter.Seq2[*Entry, error] {
	o.Filter = cmp.Or(o.Filter, &Filter{})
	walk := func(yield func(*Entry) bool) error {
		period := o.withoutSelection()
		period.Filter = &Filter{From: o.Filter.From, To: o.Filter.To}
		newest, err := c.readNewest(ctx, via, key, period)
		if err != nil || newest == nil {
			return err
		}
		onNewest(newest)
		h := &reverseHistory{c: c, key: key, o: o, from: from, newest: newest}
		h.o.Before = new(newest.Seq + 1)
		// A node that lags, or has lost the newest version, must not serve the remaining requests.
		h.via = via.requiring(position.After(newest.Seq, newest.LeafHash).String())
		if c.verifiesReads() {
			return h.yieldProven(ctx, yield)
		}
		return h.yieldListed(ctx, yield)
	}
	if !c.verifiesReads() {
		return listOf(walk)
	}
	if !o.Filter.isSet() {
		return c.provenList(walk)
	}
	return c.newLocalFilter(o.Filter, oldestFirst, 0, !o.Values).apply(via, c.provenList(walk))
}

// yieldListed yields the versions as the server lists and filters them.
func (h *reverseHistory) yieldListed(ctx context.Context, yield func(*Entry) bool) error {
	begin := func() walker { return &ascendingWalk{key: h.key, from: h.from, o: h.o} }
	for e, err := range h.via.walkPages(ctx, h.o.Limit, h.o.PageSize, begin) {
		if err != nil {
			return err
		}
		h.from = e.Seq + 1
		if !yield(e) {
			return nil
		}
	}
	return nil
}

// yieldProven yields all versions of the filter's period.
func (h *reverseHistory) yieldProven(ctx context.Context, yield func(*Entry) bool) error {
	// The pages have no gaps, so together they take as many entries into account as the first proof.
	proven := h.newest.Proven
	for h.from <= h.newest.Seq {
		page, err := h.provePage(ctx)
		if err != nil {
			return err
		}
		for _, e := range page {
			proven.Signed = proven.Signed || e.Proven.Signed
			if e.Proven.Guarantee == Current {
				e.Proven = proven
			}
			h.from = e.Seq + 1
			if !yield(e) {
				return nil
			}
		}
	}
	return nil
}

// provePage returns the next versions, of which there is at least one.
func (h *reverseHistory) provePage(ctx context.Context) ([]*Entry, error) {
	rest := h.o.withoutSelection()
	rest.PageSize = h.o.PageSize
	rest.Values = h.o.Values || h.o.Filter.hasValueConditions()

	hints := &ascendingWalk{key: h.key, from: h.from, o: h.o.withoutSelection()}
	hints.o.Filter = &Filter{From: h.o.Filter.From}
	size := h.o.unfilteredPageSize()
	if end, _ := h.via.suggestPageEnd(ctx, hints, size); end > 0 {
		hinted := rest
		hinted.Before = &end
		hinted.PageSize = size + 1 // The preceding version shows that the page is complete.
		if page, err := h.readBackward(ctx, hinted); err != nil || len(page) > 0 {
			return page, err
		}
	}
	page, err := h.readBackward(ctx, rest)
	if err == nil && len(page) == 0 {
		return nil, fmt.Errorf("%w: the server no longer shows version %d; repeat the list", ErrInconclusive, h.newest.Seq)
	}
	return page, err
}

// readBackward reads the history that o selects down to h.from or the start of the period, and returns
// those versions oldest first.
func (h *reverseHistory) readBackward(ctx context.Context, o HistoryOptions) (page []*Entry, _ error) {
	for e, err := range h.c.historyVia(ctx, h.via, h.key, o) {
		if err != nil {
			return nil, err
		}
		if e.Seq < h.from || e.Time.Before(h.o.Filter.From) {
			break
		}
		page = append(page, e)
	}
	slices.Reverse(page)
	return page, nil
}

// An ascendingWalk is the walker of the server's list of a key's versions, oldest first.
type ascendingWalk struct {
	key  string
	from uint64
	o    HistoryOptions
}

func (w *ascendingWalk) nextTarget(limit uint64, cursor string) string {
	var q query
	q.addFlag("reverse", true)
	if cursor != "" {
		q.add("cursor", cursor)
	} else if w.from > 0 {
		q.addUint("cursor", w.from)
	}
	return w.o.target(w.key, &q, limit)
}

func (w *ascendingWalk) startPage(h http.Header) error {
	return checkFiltered(w.o.Filter.isSet(), h)
}

func (w *ascendingWalk) checkEntry(e *Entry) error {
	if e.Seq < w.from {
		return fmt.Errorf("got entry %d, want one from %d on", e.Seq, w.from)
	}
	w.from = e.Seq + 1
	return w.o.checkVersion(w.key, e)
}
