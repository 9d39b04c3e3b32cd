package bulk

import (
	"bytes"
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
)

// maxPage is the maximum number of keys listed per request.
const maxPage = 4096

// compareWithLedger is the second stage. It selects one record per key and keeps those that the
// ledger lacks.
func (m *importer) compareWithLedger(ctx context.Context) error {
	step, live := m.beginStage("comparing", m.input.count), &cursor{c: m.c, prefix: m.shared}
	var chosen *item // the selected record for the current key
	err := m.input.forEachSorted(ctx, func(it *item) error {
		step(len(it.Value))
		if chosen == nil || chosen.Key != it.Key {
			complete := chosen
			chosen = it
			return m.planWrite(ctx, live, complete)
		}
		m.result.Duplicates++
		same := it.Delete == chosen.Delete && it.ContentType == chosen.ContentType && bytes.Equal(it.Value, chosen.Value)
		if m.Duplicates == Last {
			chosen = it
		} else if m.Duplicates != First && !same {
			return fmt.Errorf("%s and %s give the key %q different values; use --duplicates first or last, or make the "+
				"keys unique in --key, where {#} is the row number", m.describeOrigin(chosen), m.describeOrigin(it), it.Key)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return m.planWrite(ctx, live, chosen)
}

// planWrite queues the selected record of a key if it needs to be written. The item may be nil.
func (m *importer) planWrite(ctx context.Context, live *cursor, it *item) error {
	if it == nil {
		return nil
	}
	e, err := live.seekKey(ctx, it.Key)
	if err != nil || m.skipIfSettled(it, e) {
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

// skipIfSettled reports whether a record needs no write, and counts the record if so. It takes the
// live version of the record's key, which is nil if the key has no value.
func (m *importer) skipIfSettled(it *item, e *client.Entry) bool {
	switch {
	case it.isSatisfiedBy(e):
		m.result.Unchanged++
	case e != nil && m.KeepExisting:
		m.result.Kept++
	default:
		return false
	}
	return true
}

// cursor looks up the live versions of ascending keys, without their values. Each page starts at a
// requested key, and its size depends on how much the previous page was used. A few keys are
// therefore cheap in a large ledger, and many keys need few requests.
type cursor struct {
	c      *client.Client
	prefix string // common prefix of all requested keys
	page   []*client.Entry
	used   uint64 // seeks served from the current page
	last   bool   // no key follows the page
}

// seekKey returns the live version of key, or nil if it has none.
func (c *cursor) seekKey(ctx context.Context, key string) (*client.Entry, error) {
	for len(c.page) > 0 && c.page[0].Key < key {
		c.page = c.page[1:]
	}
	if len(c.page) == 0 && !c.last {
		size := min(1+32*c.used, maxPage)
		for e, err := range c.c.Range(ctx, client.RangeOptions{Prefix: c.prefix, Start: key, Limit: size, PageSize: size, KeysOnly: true}) {
			if err != nil {
				return nil, fmt.Errorf("listing the ledger's keys: %w", err)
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
