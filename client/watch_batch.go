package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
)

// WatchBatches is like [Client.Watch], but yields the selected entries of a batch together, and any
// other entry alone. It never yields part of a batch because of a failure. Batches from before
// feature level 5 arrive as single entries.
//
// If From is inside a batch, the watch starts with that batch's first entry. It yields no other entry below
// From. To resume without repeating an entry, set WatchOptions.After to the [Entry.Position] of the last entry of the last
// slice.
//
// With Options.Verifiers, the client proves the entries, and proves that no entry of the batch is
// omitted. The extent of the batch is the server's claim, because no hash covers it.
func (c *Client) WatchBatches(ctx context.Context, o WatchOptions) iter.Seq2[[]*Entry, error] {
	return func(yield func([]*Entry, error) bool) {
		w := watch{c: c, o: o, yieldBatch: func(entries []*Entry) bool { return yield(entries, nil) }}
		if c.verifiesReads() && o.Filter.isSet() {
			f, err := c.takeWatchFilter(&w.o)
			if err != nil {
				yield(nil, err)
				return
			}
			unreadable := f.unreadable
			defer unreadable.report()
			w.yieldBatch = func(entries []*Entry) bool {
				entries = f.selectFrom(entries, &unreadable)
				return len(entries) == 0 || yield(entries, nil)
			}
		}
		if err := w.start(ctx); err != nil {
			yield(nil, err)
		}
	}
}

// selectFrom returns the entries that match f, which must be valid.
func (f localFilter) selectFrom(entries []*Entry, unreadable *unreadableValues) (matching []*Entry) {
	all := listOf(func(yield func(*Entry) bool) error {
		slices.Values(entries)(yield)
		return nil
	})
	for e := range f.applyCounting(all, unreadable) {
		matching = append(matching, e)
	}
	return matching
}

// alignToBatch adopts the start of the batch that contains the requested seq. That is the server's claim,
// which handleBatch checks.
func (w *watch) alignToBatch(from uint64) {
	if w.yieldBatch == nil || w.begun || w.o.After != "" || w.o.From == nil || from >= *w.o.From {
		return
	}
	w.requested, w.o.From = *w.o.From, &from
	if w.feed != nil {
		w.feed.next = from
	}
}

// parseBatchEvent returns the entries of a line, which must all belong to one batch.
func parseBatchEvent(line []byte) ([]*Entry, error) {
	var event struct {
		Entries []*Entry `json:"entries"`
	}
	if err := json.Unmarshal(line, &event); err != nil {
		return nil, err
	}
	entries := event.Entries
	if len(entries) == 0 {
		return nil, errors.New("an event has no entries; the node may not support whole_batches")
	}
	for i, e := range entries {
		if e == nil || (i > 0 && (e.Batch.Count == 0 || e.Batch != entries[0].Batch || e.Seq <= entries[i-1].Seq)) {
			return nil, errors.New("the entries of an event are not those of one batch, in order")
		}
	}
	return entries, nil
}

// handleBatch verifies and yields the entries of an event.
func (w *watch) handleBatch(ctx context.Context, entries []*Entry) (more bool, err error) {
	first, last := entries[0], entries[len(entries)-1]
	if from := max(*w.o.From, w.batchEnd); first.Seq < from {
		return false, &ProtocolError{Path: watchPath, Problem: fmt.Sprintf("got an event with entry %d, want %d or later", first.Seq, from)}
	}
	end := max(last.Batch.FirstSeq+last.Batch.Count, last.Seq+1)
	startsEarly := first.Seq < w.requested
	if startsEarly && (end <= w.requested || first.Batch.FirstSeq > first.Seq) {
		return false, &ProtocolError{Path: watchPath,
			Problem: fmt.Sprintf("got an event with entry %d, whose batch does not have entry %d", first.Seq, w.requested)}
	}
	if w.feed != nil {
		if err := w.feed.checkBatch(ctx, entries, end, startsEarly); err != nil {
			return false, err
		}
	}
	w.markDelivered(last.Seq, last.Position())
	w.batchEnd = end
	if end > last.Seq+1 {
		// Another credential could see more of this batch, which must not be yielded twice.
		w.delivered = resumePoint{from: end}
	}
	return w.yieldBatch(entries), nil
}

// checkBatch verifies that entries are all the selected entries below end. After an error, f is
// unchanged, so that the event can be checked again.
//
// With startsEarly, only the claimed batch justifies some of the entries, so all its proven entries must
// have one time.
func (f *feedChecker) checkBatch(ctx context.Context, entries []*Entry, end uint64, startsEarly bool) (err error) {
	next := *f
	for _, e := range entries {
		if err := next.check(ctx, e); err != nil {
			return err
		}
	}
	if err := next.skipTo(ctx, end); err != nil {
		return err
	}
	first, last := entries[0], entries[len(entries)-1]
	lastTime := last.Time.UnixMicro()
	if next.skipped != nil && next.skipped.Seq > last.Seq {
		lastTime = next.skipped.Time
	}
	if startsEarly && lastTime != first.Time.UnixMicro() {
		// A server could otherwise repeat entries before the requested seq by calling them one batch.
		// Times never decrease, so the first and the last record decide.
		return invalidProof("record", "the entries from %d up to %d cannot be one batch", first.Seq, end)
	}
	*f = next
	return nil
}
