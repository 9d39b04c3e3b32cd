package httpapi

import (
	"bytes"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// listRange serves /v1/range.
func (h listHandler) listRange(c *call, q *query, send listSink) error {
	p, err := parsePage(c, q, "keys_only")
	if err != nil {
		return err
	}
	f, err := parseFilter(c, q)
	if err != nil {
		return err
	}
	opts := ledger.ScanOptions{KeysOnly: !p.values && len(f.Fields) == 0, Leaves: true, Yield: c.turn.yield}
	if opts.Start, opts.End, err = q.parseBounds(); err != nil {
		return err
	}
	if opts.Reverse, err = q.getBool("reverse"); err != nil {
		return err
	}
	start, err := q.parseScanStart()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(q); err != nil {
		return err
	}
	position, isEmpty, err := start.resolve(c, h.reads, cursor{reverse: opts.Reverse, bounds: boundsHash(opts.Start, opts.End)},
		opts.Start, opts.End)
	if err != nil {
		return err
	}
	if isEmpty {
		return h.sendEmptyList(c, p, send)
	}
	if start.from != nil {
		opts = feed.After(opts, position.last)
	} else {
		p.size = position.pinned + 1
	}
	if !f.showsIndexEntries {
		opts.End = c.auth.clientEnd(opts.End)
	}
	if opts.End != nil && bytes.Compare(opts.Start, opts.End) >= 0 {
		return h.sendEmptyList(c, p, send)
	}
	p.next = func(lastKey []byte, _ uint64) string { return position.continueAt(c, lastKey) }
	since, asOf, err := f.narrowScan(h.reads, position.pinned)
	if err != nil {
		return err
	}
	opts.Since, opts.AsOf = since, asOf
	found, err := findCandidates(c, h.reads, &f, opts.Start, opts.End, since, asOf+1)
	if err != nil {
		return err
	}
	it := &filteredWalk{Walk: feed.Scan(h.reads, opts, c.auth.visibleSpans(opts.Start, opts.End)), c: c, reader: h.reads, filter: &f}
	p.index = found.index
	if p.index != "" {
		it.Walk = found.byKey(h.reads, asOf, opts.Reverse)
	}
	return send(it, p)
}

// earlyShare defines an early to_time as one within the first 1/earlyShare of a ledger's entries. A
// scan with an early to_time reads the ledger as of that time.
const earlyShare = 8

// narrowScan returns the seq bounds for a scan as of pinned, so that it skips most entries outside
// the filter's time range.
//
// The keys that have not changed since to_time are among those that were live then. If to_time is
// early in the ledger, the scan therefore reads as of that time, and the filter drops the keys that
// changed later.
func (f *listFilter) narrowScan(r EntryReader, pinned uint64) (since, asOf uint64, err error) {
	if since, err = seekFromTime(r, f, 0); f.To == nil || err != nil {
		return since, pinned, err
	}
	size, err := r.SeqAtTime(*f.To - 1)
	if size > pinned/earlyShare || err != nil {
		return since, pinned, err
	}
	f.isSelected = func(e *ledger.Entry) (bool, error) {
		newest, err := r.Peek(e.Key, ledger.Selector{Kind: ledger.AsOfSeq, Seq: pinned})
		if errors.As(err, new(*ledger.NotFoundError)) {
			return false, nil
		}
		return err == nil && newest.Seq == e.Seq, err
	}
	return since, size - min(size, 1), nil
}

// parseBounds returns the key range of a query: the keys in [start, end) that have the prefix. A
// nil end means no upper bound.
func (q *query) parseBounds() (start, end []byte, err error) {
	prefix, _, err := q.get("prefix")
	if err != nil {
		return nil, nil, err
	}
	from, _, err := q.get("start")
	if err != nil {
		return nil, nil, err
	}
	to, _, err := q.get("end")
	if err != nil {
		return nil, nil, err
	}
	start, end = []byte(max(prefix, from)), access.After(prefix)
	// An empty end means no bound, like a form field that was left blank.
	if to != "" && (end == nil || to < string(end)) {
		end = []byte(to)
	}
	return start, end, nil
}
