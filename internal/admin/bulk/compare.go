package bulk

import (
	"bytes"
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
)

// maxPage bounds the keys that one request lists.
const maxPage = 4096

// compare is the second stage. It chooses one record for each key, and keeps those that the ledger lacks.
func (m *importer) compare(ctx context.Context) error {
	step, live := m.stage("comparing", m.input.count), &cursor{c: m.c, prefix: m.shared}
	var chosen *item // of the current key
	err := m.input.drain(ctx, func(it *item) error {
		step(len(it.Value))
		if chosen == nil || chosen.Key != it.Key {
			complete := chosen
			chosen = it
			return m.plan(ctx, live, complete)
		}
		m.result.Duplicates++
		same := it.Delete == chosen.Delete && it.ContentType == chosen.ContentType && bytes.Equal(it.Value, chosen.Value)
		if m.Duplicates == Last {
			chosen = it
		} else if m.Duplicates != First && !same {
			return fmt.Errorf("%s and %s give the key %q different values; choose with --duplicates first or last, "+
				"or tell them apart in --key, where {#} is the row's number", m.place(chosen), m.place(it), it.Key)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return m.plan(ctx, live, chosen)
}

// plan decides on the record of a key; nil is none.
func (m *importer) plan(ctx context.Context, live *cursor, it *item) error {
	if it == nil {
		return nil
	}
	e, err := live.seek(ctx, it.Key)
	if err != nil || m.settled(it, e) {
		return err
	}
	if e != nil {
		it.replaces = e.Seq + 1
	}
	if m.DryRun {
		m.result.countWrite(it)
		return nil
	}
	return m.missing.add(it)
}

// settled says whether a record needs no write, given its key's live version or nil, and counts it then.
func (m *importer) settled(it *item, e *client.Entry) bool {
	switch {
	case it.heldBy(e):
		m.result.Unchanged++
	case e != nil && m.KeepExisting:
		m.result.Kept++
	default:
		return false
	}
	return true
}

// cursor finds the live versions of ascending keys, without their values. A page begins at a key that is asked for, and its size follows
// the use of the page before. So a few keys cost little in a large ledger, and many take few requests.
type cursor struct {
	c      *client.Client
	prefix string // of all keys that are asked for
	page   []*client.Entry
	used   uint64 // seeks that the page has answered
	last   bool   // no key follows the page
}

// seek returns nil for a key without a live version.
func (c *cursor) seek(ctx context.Context, key string) (*client.Entry, error) {
	for len(c.page) > 0 && c.page[0].Key < key {
		c.page = c.page[1:]
	}
	if len(c.page) == 0 && !c.last {
		size := min(1+32*c.used, maxPage)
		for e, err := range c.c.Range(ctx, client.RangeOptions{Prefix: c.prefix, Start: key, Limit: size, PageSize: size, KeysOnly: true}) {
			if err != nil {
				return nil, fmt.Errorf("listing the keys that the ledger has: %w", err)
			}
			c.page = append(c.page, e)
		}
		c.used, c.last = 0, uint64(len(c.page)) < size
	}
	if c.used++; len(c.page) > 0 && c.page[0].Key == key {
		return c.page[0], nil
	}
	return nil, nil
}
