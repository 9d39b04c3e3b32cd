package httpapi

import (
	"math"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// listHistory serves /v1/history/<key>. The cursor is the decimal seq of the last version returned.
// It can be passed as ?cursor= with the original query, or as ?before= on its own.
func (h listHandler) listHistory(c *call) error {
	// Do not decode into c.req.key: sendList stores the last key there while the iterator may still
	// be using this one.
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
	before, ok, err := q.getUint("before")
	if err != nil {
		return err
	}
	if !ok {
		before = math.MaxUint64
	}
	at, resumed, err := q.getUint("cursor")
	if err != nil {
		return err
	}
	if resumed {
		if at > before {
			return badRequest("the cursor belongs to a different query")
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
	return h.sendList(c, &filteredWalk{Walk: feed.History(h.backend, key, before, p.values), c: c, reader: h.backend}, p)
}

// listEntries serves /v1/entries. The cursor is the decimal seq of the next entry. It can be passed
// as ?cursor= with the original query, or as ?from= on its own.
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
	from, _, err := q.getUint("from")
	if err != nil {
		return err
	}
	at, resumed, err := q.getUint("cursor")
	if err != nil {
		return err
	}
	if resumed {
		if at < from {
			return badRequest("the cursor belongs to a different query")
		}
		from = at
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if resumed && c.read.canLag() && at > h.backend.NextSeq() {
		return cursorAhead()
	}
	if from, err = seekFromTime(h.backend, &f, from); err != nil {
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
