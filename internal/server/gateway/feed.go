package gateway

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/position"
)

type entriesRequest struct {
	Prefix       string `json:"prefix"`
	PrefixB64    []byte `json:"prefix_b64"`
	Erasures     bool   `json:"erasures"`
	Expiries     bool   `json:"expiries"`
	WholeBatches bool   `json:"whole_batches"`
	pageFields
}

func (r *entriesRequest) wantsErasures() bool { return r.Erasures || r.Expiries }

// An erasureEvent tells a consumer to drop the values of a subject that precede Seq.
type erasureEvent struct {
	SubjectID string `json:"subject_id"`
	Seq       uint64 `json:"seq"`
	Time      string `json:"time"`
	Position  string `json:"position"`
	Expired   bool   `json:"expired,omitempty"`
}

// readEntries serves a page of the ledger's entries.
//
// Only a watch reports erasures, and the batches of entries that a signed answer proves. A watch alone
// could not serve a poll, because it neither states a guarantee nor advances while it has nothing to report.
// A list therefore determines the extent of the page, and a watch of that extent adds the events.
func (s *server) readEntries(ctx context.Context, c *call) (any, error) {
	var r entriesRequest
	if err := c.decode(ctx, &r); err != nil {
		return nil, err
	}
	prefix, err := joinKey("prefix", r.Prefix, r.PrefixB64)
	if err != nil {
		return nil, err
	}
	if err := checkPosition("after", r.After); err != nil {
		return nil, err
	}
	b, err := c.beginPage(ctx, r.pageFields)
	if err != nil {
		return nil, err
	}
	if r.wantsErasures() {
		// A signed answer may end at the pin if no selected entry follows, which would delay an erasure.
		if _, err := s.client.CurrentCheckpoint(ctx); err != nil {
			return nil, err
		}
	}
	o := client.EntriesOptions{After: r.After, Prefix: prefix, KeysOnly: r.KeysOnly || r.WholeBatches,
		Limit: b.readLimit(), Proven: &b.proven}
	reached := r.After
	o.OnSkip = func(skipped string) bool {
		reached = skipped
		// Without this limit, a call that cannot pass all other keys' entries in time would never advance.
		b.page.More = time.Since(c.began) > s.opts.CallTimeout/4
		return !b.page.More
	}
	if err := b.collect(s.client.Entries(ctx, o)); err != nil {
		return nil, err
	}
	b.endFeed(reached)
	if r.wantsErasures() || r.WholeBatches {
		events := eventReader{pageBuilder: b, request: &r, prefix: prefix, deadline: c.began.Add(s.opts.CallTimeout * 3 / 4)}
		if err := events.read(ctx, s.client); err != nil {
			return nil, err
		}
	}
	return b.finish()
}

// endFeed sets the cursor of a page of entries to the position after its last entry, or to reached if that is later.
func (b *pageBuilder) endFeed(reached string) {
	b.page.Cursor = reached
	if n := len(b.page.Entries); n > 0 {
		b.advanceCursor(b.page.Entries[n-1].Position)
	}
	if b.page.More {
		b.proven.AsOf = sizeAt(b.page.Cursor)
	}
}

// advanceCursor moves the cursor of a page of entries to a position, unless the cursor is already later.
func (b *pageBuilder) advanceCursor(to string) {
	if sizeAt(to) > sizeAt(b.page.Cursor) {
		b.page.Cursor = to
	}
}

// sizeAt returns the number of entries before a valid position. The empty text is the start.
func sizeAt(text string) uint64 {
	at, _ := position.Parse(text)
	return at.Size
}

// errStopWatch ends a watch from a callback, which has no other way to do so.
var errStopWatch = errors.New("the page is complete")

// An eventReader adds erasures to a listed page, and replaces its entries with whole batches.
type eventReader struct {
	*pageBuilder
	request  *entriesRequest
	prefix   string
	deadline time.Time // after which a page that has an event takes no further one

	end     uint64 // the list has covered the entries below this seq
	reached string // the position after the last event; every earlier event is in the page
	size    int    // of the keys and values of the batches
	isFull  bool   // the page ends at reached, before end
}

func (r *eventReader) read(ctx context.Context, c *client.Client) error {
	listed, cursor := r.proven, r.page.Cursor
	r.end = max(listed.AsOf, sizeAt(cursor))
	o := client.WatchOptions{From: new(uint64(0)), After: r.request.After, Until: r.end, Prefix: r.prefix,
		KeysOnly: r.request.KeysOnly || !r.request.WholeBatches}
	if r.request.Erasures {
		o.Erased = func(e client.Erasure) error { return r.addErasure(e, false) }
	}
	if r.request.Expiries {
		o.Expired = func(e client.Erasure) error { return r.addErasure(e, true) }
	}
	wantsErasures := r.request.wantsErasures()
	if wantsErasures {
		r.page.Erasures = []erasureEvent{}
	}
	if r.end <= sizeAt(r.request.After) || (!wantsErasures && len(r.page.Entries) == 0) {
		return nil
	}
	var err error
	if r.request.WholeBatches {
		err = r.watchBatches(ctx, c, o)
	} else {
		err = r.watchErasures(ctx, c, o)
	}
	switch {
	case r.reached != "" && errors.Is(err, client.ErrTooLarge) && !client.Refused(err):
		r.isFull = true // The next page reports the large batch.
	case err != nil && !errors.Is(err, errStopWatch):
		return err
	}
	r.endPage(listed, cursor)
	return nil
}

// watchErasures adds the erasures between the listed entries.
func (r *eventReader) watchErasures(ctx context.Context, c *client.Client, o client.WatchOptions) error {
	for e, err := range c.Watch(ctx, o) {
		if err != nil || e.Seq+1 >= r.end {
			return err
		}
		r.reached = e.Position()
		if r.isLate() {
			r.isFull = true
			return nil
		}
	}
	return nil
}

// watchBatches replaces the listed entries with the batches that start before r.end.
func (r *eventReader) watchBatches(ctx context.Context, c *client.Client, o client.WatchOptions) error {
	r.page.Entries = []entry{}
	for batch, err := range c.WatchBatches(ctx, o) {
		if err != nil || batch[0].Seq >= r.end {
			return err
		}
		if err := r.addBatch(batch); err != nil {
			return err
		}
		if r.isFull || sizeAt(r.reached) >= r.end {
			return nil
		}
	}
	return nil
}

// addBatch adds all entries of a batch, or sets r.isFull. The first batch may exceed the page's limits.
func (r *eventReader) addBatch(batch []*client.Entry) error {
	valueBytes := 0
	for _, e := range batch {
		valueBytes += len(e.Value)
		r.size += len(e.Key) + len(e.Value)
	}
	exceedsPage := len(r.page.Entries)+len(batch) > r.limit || r.size > maxPageBytes
	if (len(r.page.Entries) > 0 && exceedsPage) || r.isLate() {
		r.isFull = true
		return nil
	}
	if valueBytes > maxValueBytes {
		return client.ErrTooLarge
	}
	for _, e := range batch {
		r.add(e)
		r.page.Entries[len(r.page.Entries)-1].Batch = e.Batch
	}
	r.reached = batch[len(batch)-1].Position()
	return nil
}

func (r *eventReader) addErasure(e client.Erasure, isExpiry bool) error {
	if e.Seq >= r.end {
		return errStopWatch
	}
	if len(r.page.Erasures) == r.limit || r.isLate() {
		r.isFull = true
		return errStopWatch
	}
	r.page.Erasures = append(r.page.Erasures, erasureEvent{SubjectID: e.SubjectID, Seq: e.Seq,
		Time: e.Time.Format(humanize.TimeLayout), Position: e.Position, Expired: isExpiry})
	r.reached = e.Position
	return nil
}

// isLate reports whether the page should end, so that a call with many slow proofs still advances.
func (r *eventReader) isLate() bool { return r.reached != "" && time.Now().After(r.deadline) }

// endPage sets the extent and the guarantee of the page. listed and cursor are those of the list.
func (r *eventReader) endPage(listed client.Proven, cursor string) {
	r.page.Cursor = cursor
	r.advanceCursor(r.reached)
	if r.isFull {
		r.page.More, r.page.Cursor = true, r.reached
	}
	end := sizeAt(r.page.Cursor)
	r.page.Entries = slices.DeleteFunc(r.page.Entries, func(e entry) bool { return e.Seq >= end })

	// The last batch can extend beyond the list, and then only its own proof covers the page.
	if end <= r.end {
		listed.Signed = listed.Signed || r.proven.Signed
		r.proven = listed
	}
	if r.page.More {
		r.proven.AsOf = end
	}
	r.noteEvents()
}

// noteEvents replaces the listed entries in the call's log line with the entries and erasures of the page.
func (r *eventReader) noteEvents() {
	var seqs []uint64
	for i := range r.page.Entries {
		seqs = append(seqs, r.page.Entries[i].Seq)
	}
	for _, e := range r.page.Erasures {
		seqs = append(seqs, e.Seq)
	}
	slices.Sort(seqs)
	r.call.seqs = nil
	for _, seq := range slices.Compact(seqs) {
		r.call.noteSent(seq, seq)
	}
}
