package httpapi

import (
	"bytes"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// listRange serves /v1/range.
func (h listHandler) listRange(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	p, err := parsePage(c, &q, "keys_only")
	if err != nil {
		return err
	}
	f, err := parseFilter(c, &q)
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
	pin, err := q.parseReadPoint()
	if err != nil {
		return err
	}
	position := cursor{reverse: opts.Reverse, bounds: boundsHash(opts.Start, opts.End)}
	token, resumed, err := q.get("cursor")
	if err != nil {
		return err
	}
	resumed = resumed && token != ""
	var from cursor
	if resumed {
		if from, err = decodeCursor(token); err != nil {
			return err
		}
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	next := h.backend.NextSeq()
	if pin.byTime {
		if pin.newest, err = c.read.meansNewest(pin.micros); err != nil {
			return err
		}
	}
	size, wanted, err := pin.resolveSize(h.backend)
	if err != nil {
		return err
	}
	if !resumed && (!pin.bySeq || pin.seq >= h.backend.NextSeq()) {
		if err := c.read.checkDecided(opts.Start, opts.End); err != nil {
			return err
		}
	}
	bounds := opts
	if resumed {
		if from.pinned >= next && pin.byTime {
			wanted = from.pinned // this node cannot resolve the time to a seq yet
		}
		if err := from.checkQuery(&position, &pin, wanted); err != nil {
			return err
		}
		if err := c.read.checkResumePoint(from.resumePoint(from.pinned + 1)); err != nil {
			return err
		}
		position = from
		opts = feed.After(opts, from.last)
	} else {
		if size == 0 {
			return h.sendEmptyList(c, p)
		}
		if err := (keyProbe{c, h.backend, size}).checkBounds(&q); err != nil {
			return err
		}
		position.pinned, position.clamped = size-1, pin.newest || pin.bySeq && wanted > size-1
	}
	if opts.End != nil && bytes.Compare(opts.Start, opts.End) >= 0 {
		return h.sendEmptyList(c, p)
	}
	p.next = func(lastKey []byte, _ uint64) string {
		if !position.tagged {
			position.setHistory(c.read.pointAt(position.pinned + 1))
		}
		position.last = lastKey
		return position.encode()
	}
	since, asOf, err := f.narrowScan(h.backend, position.pinned)
	if err != nil {
		return err
	}
	scan := func(o ledger.ScanOptions) *feed.Walk {
		o.Since, o.AsOf = since, asOf
		return feed.Scan(h.backend, o, c.auth.visibleSpans(o.Start, o.End))
	}
	f.rewind = func() []*feed.Walk { return []*feed.Walk{scan(bounds)} }
	return h.sendList(c, &filteredWalk{Walk: scan(opts), c: c, reader: h.backend, filter: &f}, p)
}

// earlyShare is the fraction of a ledger's entries within which to_time makes a scan read the past.
const earlyShare = 8

// narrowScan returns the seq bounds for a scan as of pinned, so that it skips most entries outside
// the filter's time range.
//
// The keys that have not changed since to_time are among those that were live then. If that was
// early in the ledger, the scan reads as of that time, and the filter drops the keys that changed.
func (f *listFilter) narrowScan(r EntryReader, pinned uint64) (since, asOf uint64, err error) {
	if since, err = seekFromTime(r, f, 0); f.To == nil || err != nil {
		return since, pinned, err
	}
	size, err := r.SeqAtTime(*f.To - 1)
	if size > pinned/earlyShare || err != nil {
		return since, pinned, err
	}
	f.isNewest = func(e *ledger.Entry) (bool, error) {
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

// A pin is the point in history that a scan reads at: the present, a seq or a time.
type pin struct {
	bySeq, byTime bool
	seq           uint64
	micros        int64
	newest        bool // the time refers to the present; see meansNewest
}

func (q *query) parseReadPoint() (pin, error) {
	var p pin
	var err error
	if p.seq, p.bySeq, err = q.getUint("as_of_seq"); err != nil {
		return p, err
	}
	if p.micros, p.byTime, err = q.getMicros("as_of_time"); err != nil {
		return p, err
	}
	if p.bySeq && p.byTime {
		return p, badRequest("as_of_seq and as_of_time are mutually exclusive")
	}
	return p, nil
}

// resolveSize returns the number of entries that the scan sees and the last requested seq. That seq
// may be past the end of the ledger.
func (p *pin) resolveSize(r EntryReader) (size, wanted uint64, err error) {
	size = r.NextSeq()
	switch {
	case p.bySeq:
		if p.seq < size {
			size = p.seq + 1
		}
		return size, p.seq, nil
	case p.byTime && !p.newest:
		n, err := r.SeqAtTime(p.micros)
		size = min(size, n)
		return size, size - min(size, 1), err
	}
	return size, size - min(size, 1), nil
}

// checkQuery returns an error if the cursor was issued for a different query. If the query includes
// a read point, the read point must match the one pinned in the cursor. A scan that requested a
// point past the end of the ledger was pinned to the end.
func (k *cursor) checkQuery(query *cursor, p *pin, wanted uint64) error {
	ok := k.reverse == query.reverse && k.bounds == query.bounds
	switch {
	case p.bySeq && k.clamped:
		ok = ok && wanted > k.pinned
	case p.bySeq:
		ok = ok && wanted == k.pinned
	case p.byTime && !k.clamped:
		ok = ok && wanted >= k.pinned
	}
	if !ok {
		return badRequest("the cursor belongs to a different query; repeat the query that returned it")
	}
	return nil
}
