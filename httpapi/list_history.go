package httpapi

import (
	"math"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// listHistory serves /v1/history/<key>. The cursor is the seq or position of the last version
// returned. The seq can also be passed as ?before=. With ?reverse=1, the list is oldest first, and
// has the cursors of listEntries.
func (h listHandler) listHistory(c *call, q *query, send listSink) error {
	// Do not decode into c.req.key: sendList stores the last key there while the iterator may still
	// be using this one.
	key, err := decodeKey(nil, c.req.rawKey, ledger.MaxKeyBytes)
	if err != nil {
		return err
	}
	if err := c.auth.checkKey(key); err != nil {
		return err
	}
	// Programs send these blank, because history once ignored them.
	q.params = slices.DeleteFunc(q.params, func(p param) bool {
		return p.value == "" && slices.Contains([]string{"where", "op", "from_time", "to_time", "as_of_seq", "as_of_time"}, p.name)
	})
	p, err := parsePage(c, q, "")
	if err != nil {
		return err
	}
	f, err := parseFilter(c, q)
	if err != nil {
		return err
	}
	pin, err := q.parseReadPoint()
	if err != nil {
		return err
	}
	before, ok, err := q.getUint("before")
	if err != nil {
		return err
	}
	if !ok {
		before = math.MaxUint64
	}
	isReverse, err := q.getBool("reverse")
	if err != nil {
		return err
	}
	cursorOffset := uint64(1)
	if isReverse {
		cursorOffset = 0
	}
	at, err := q.getResumePoint(cursorOffset)
	if err != nil {
		return err
	}
	if at != nil && !isReverse {
		if at.Size-1 > before {
			return badRequest("the cursor belongs to a different query")
		}
		before = at.Size - 1
	}
	if err := c.read.awaitConsistency(q); err != nil {
		return err
	}
	if err := c.read.checkResumePoint(at); err != nil {
		return err
	}
	exists, err := h.reads.Exists(key)
	if err != nil {
		return err
	}
	if c.auth.isIndexKey(key) {
		return hiddenIndexKey()
	}
	if !exists {
		return c.read.explainNotFound(key, ledger.Selector{}, &ledger.NotFoundError{})
	}
	end, err := h.findHistoryEnd(c, &pin, &f)
	if err != nil {
		return err
	}
	p.positions = true
	p.next = func(_ []byte, lastSeq uint64) string { return strconv.FormatUint(lastSeq+1-cursorOffset, 10) }
	end = min(end, before)
	needsValues := p.values || len(f.Fields) > 0
	it := &filteredWalk{c: c, reader: h.reads}
	if isReverse {
		it.order = oldestFirst
		if it.Walk, err = h.walkOldestFirst(key, at, end, &f, needsValues); err != nil {
			return err
		}
	} else {
		it.order = newestFirst
		it.Walk = feed.History(h.reads, key, end, needsValues)
	}
	if !f.MatchesAll() {
		it.filter = &f
	}
	return send(it, p)
}

// walkOldestFirst walks the versions of key from the resume point, which may be nil, and the filter's
// lower time bound up to the seq end.
func (h listHandler) walkOldestFirst(key []byte, at *resumePoint, end uint64, f *listFilter, values bool) (*feed.Walk, error) {
	from, err := seekFromTime(h.reads, f, 0)
	if err != nil {
		return nil, err
	}
	if at != nil {
		from = max(from, at.Size)
	}
	only := &ledger.Selection{Spans: []ledger.KeySpan{{Start: key, End: append(slices.Clip(key), 0)}}}
	return feed.Selected(h.reads, only, from, min(end, h.reads.NextSeq()), !values), nil
}

// findHistoryEnd returns the seq below which versions are visible at the read point and were
// written before the filter's upper time bound.
func (h listHandler) findHistoryEnd(c *call, at *pin, f *listFilter) (end uint64, err error) {
	if at.byTime {
		if at.newest, err = c.read.meansNewest(at.micros); err != nil {
			return 0, err
		}
	}
	end = math.MaxUint64
	if at.bySeq || at.byTime {
		end, _, err = at.resolveSize(h.reads)
	}
	if f.To == nil || err != nil {
		return end, err
	}
	written, err := h.reads.SeqAtTime(*f.To - 1)
	return min(end, written), err
}

// listEntries serves /v1/entries. The cursor is the seq of the next entry, which can also be passed
// as ?from=, or the position before that entry.
func (h listHandler) listEntries(c *call, q *query, send listSink) error {
	p, err := parsePage(c, q, "keys_only")
	if err != nil {
		return err
	}
	f, err := parseFeedFilter(c, q)
	if err != nil {
		return err
	}
	// Without a filter on keys, operations or values, the list has every seq, as verifiers expect.
	f.showsIndexEntries = f.showsIndexEntries || (len(f.Prefix) == 0 && f.Op == 0 && len(f.Fields) == 0)
	from, _, err := q.getUint("from")
	if err != nil {
		return err
	}
	at, err := q.getResumePoint(0)
	if err != nil {
		return err
	}
	if at != nil {
		if at.Size < from {
			return badRequest("the cursor belongs to a different query")
		}
		from = at.Size
	}
	if err := c.read.awaitConsistency(q); err != nil {
		return err
	}
	if err := c.read.checkResumePoint(at); err != nil {
		return err
	}
	c.read.noticeBeyondEnd(from)
	if from, err = seekFromTime(h.reads, &f, from); err != nil {
		return err
	}
	if from >= h.reads.NextSeq() {
		if err := c.read.checkDecided(nil, nil); err != nil {
			return err
		}
		return h.sendEmptyList(c, p, send)
	}
	end, err := findFeedEnd(c, h.reads, &f)
	if err != nil {
		return err
	}
	p.positions = true
	p.next = func(_ []byte, lastSeq uint64) string { return strconv.FormatUint(lastSeq+1, 10) }
	found, err := findCandidates(c, h.reads, &f, f.Prefix, access.After(string(f.Prefix)), from, end)
	if err != nil {
		return err
	}
	it := walkFeed(c, h.reads, from, end, &f, p.values)
	p.index = found.index
	if p.index != "" {
		it.Walk = found.bySeq(h.reads)
	}
	return send(it, p)
}
