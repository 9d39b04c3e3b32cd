package httpapi

import (
	"math"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// history answers /v1/history/<key>. Its cursor is the seq of the last version shown, in decimal, and works as
// ?cursor= beside the first query or as ?before= alone.
func (h listHandler) listHistory(c *call) error {
	// Not c.parseVersionRequest: that scratch space is what list keeps the last key in, while the iterator may look at this one.
	key, err := decodeKey(nil, c.req.rawKey, ledger.MaxKeyBytes)
	if err != nil {
		return err
	}
	if err := c.auth.checkKey(key); err != nil {
		return err
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	p, err := parsePage(c, &q, "")
	if err != nil {
		return err
	}
	before, ok, err := q.number("before")
	if err != nil {
		return err
	}
	if !ok {
		before = math.MaxUint64
	}
	at, resumed, err := q.number("cursor")
	if err != nil {
		return err
	}
	if resumed {
		if at > before {
			return badRequest("the cursor belongs to another query")
		}
		before = at
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if resumed && c.read.canLag() && at > h.backend.NextSeq() {
		return cursorAhead()
	}
	exists, err := h.backend.Exists(key)
	if err != nil {
		return err
	}
	if !exists {
		return c.read.explainNotFound(key, ledger.Selector{}, &ledger.NotFoundError{})
	}
	p.next = func(_ []byte, lastSeq uint64) string { return strconv.FormatUint(lastSeq, 10) }
	return h.sendList(c, &filtered{Walk: feed.History(h.backend, key, before, p.values), c: c, reader: h.backend}, p)
}

// entries answers /v1/entries. Its cursor is the seq that comes next, in decimal, and works as ?cursor= beside the
// first query or as ?from= alone.
func (h listHandler) listEntries(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	p, err := parsePage(c, &q, "keys_only")
	if err != nil {
		return err
	}
	f, err := parseFeedFilter(c, &q)
	if err != nil {
		return err
	}
	from, _, err := q.number("from")
	if err != nil {
		return err
	}
	at, resumed, err := q.number("cursor")
	if err != nil {
		return err
	}
	if resumed {
		if at < from {
			return badRequest("the cursor belongs to another query")
		}
		from = at
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if resumed && c.read.canLag() && at > h.backend.NextSeq() {
		return cursorAhead()
	}
	if from, err = skipEarly(h.backend, &f, from); err != nil {
		return err
	}
	if from >= h.backend.NextSeq() {
		if err := c.read.checkDecided(nil, nil); err != nil {
			return err
		}
		return h.sendEmptyList(c, p)
	}
	p.next = func(_ []byte, lastSeq uint64) string { return strconv.FormatUint(lastSeq+1, 10) }
	return h.sendList(c, walkFeed(c, h.backend, from, h.backend.NextSeq(), &f, p.values), p)
}
