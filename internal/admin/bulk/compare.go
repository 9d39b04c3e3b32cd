package bulk

import (
	"bytes"
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

// A cursor's page ends at this number of keys, or once its values exceed this size.
const (
	maxPage      = 4096
	maxPageBytes = 16 << 20
)

// compareWithLedger is the second stage. It selects one record per key and keeps those that the
// ledger lacks.
func (m *importer) compareWithLedger(ctx context.Context) error {
	step, live := m.beginStage("comparing", m.input.count), &cursor{c: m.c, prefix: m.shared, values: m.hasSubjects}
	var chosen *item // the selected record for the current key
	err := m.input.forEachSorted(ctx, func(it *item) error {
		step(len(it.Value))
		if chosen == nil || chosen.Key != it.Key {
			complete := chosen
			chosen = it
			return m.planWrite(ctx, live, complete)
		}
		m.result.Duplicates++
		same := it.Delete == chosen.Delete && it.ContentType == chosen.ContentType && it.Subject == chosen.Subject &&
			bytes.Equal(it.Value, chosen.Value)
		if m.Duplicates == Last {
			chosen = it
		} else if m.Duplicates != First && !same {
			return fmt.Errorf("%s and %s give the key %q different values; use --duplicates first or last, or make the "+
				"keys unique in --key, where {#} is the row number", m.describeOrigin(chosen), m.describeOrigin(it), it.Key)
		}
		return nil
	})
	if err == nil {
		err = m.planWrite(ctx, live, chosen)
	}
	if err == nil {
		err = m.checkSubjects(ctx)
	}
	if err == nil && m.revived > 0 {
		m.notef("keys whose values were erased get new values (%d)", m.revived)
	}
	if err == nil && m.renewed > 0 {
		m.notef("keys whose values have expired get new values (%d), whose retention starts again", m.renewed)
	}
	if err == nil && m.encrypted > 0 {
		m.notef("keys that get a subject already have versions without one (%d), which cannot be erased", m.encrypted)
	}
	return err
}

// planWrite takes the input record that compareWithLedger chose among those with the same key, and
// queues that record if it needs to be written. The record may be nil.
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
	switch {
	case e == nil || it.Delete:
	case e.SubjectID != "" && it.Subject == "":
		return fmt.Errorf("%s would replace the encrypted value of the key %q, but has no subject; "+
			"use --subject or --subject-column", m.describeOrigin(it), it.Key)
	case !terms.Of(e.ContentType).IsZero() && !it.isCopyOfBalance():
		return fmt.Errorf("%s would remove the terms of the account %q, because it lacks the content type of a balance; "+
			"import an export that has the field content_type", m.describeOrigin(it), it.Key)
	case e.Expired:
		it.revivesExpired = true
		it.replaces = replacesErased
	case e.Erased:
		m.revived++
		it.replaces = replacesErased
	case m.File.Log && m.Duplicates != Last:
		return fmt.Errorf("%s would replace another value of the key %q; use another --prefix for a new log, "+
			"or omit --key to derive the keys from the content", m.describeOrigin(it), it.Key)
	case e.SubjectID == "" && it.Subject != "":
		m.encrypted++
	}
	return m.queueWrite(ctx, it)
}

// skipIfSettled reports whether a record needs no write, and counts the record if so. It takes the
// live version of the record's key, which is nil if the key has no value.
func (m *importer) skipIfSettled(it *item, e *client.Entry) bool {
	switch {
	case it.isSatisfiedBy(e):
		m.result.Unchanged++
	case e != nil && (m.KeepExisting || (m.File.Log && m.Duplicates == First)):
		m.result.Kept++
	case e != nil && !e.Erased && m.File.Log && m.File.Key == nil && it.Line == 1: // earlier versions stored a pipe's leading NULs
		m.result.Kept++
	case e != nil && e.Expired && m.File.Log && m.Duplicates != Last:
		// A log's lines never change, so this is the expired line itself. Writing it would undo the expiry.
		m.result.Kept++
	case e != nil && e.Expired && m.SkipExpired && !it.Delete:
		m.result.Expired++
	case e != nil && e.Expired:
		// acceptWrite decides, unless the person was erased too.
		return false
	case e != nil && e.Erased && !it.Delete && !m.IncludeErased:
		m.result.Erased++
	default:
		return false
	}
	return true
}

// cursor looks up the live versions of ascending keys. Each page starts at a requested key, and its
// size depends on how much of the previous page was used. A few keys are therefore cheap in a large
// ledger, and many keys need few requests.
type cursor struct {
	c      *client.Client
	prefix string // common prefix of all requested keys
	values bool   // include the values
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
		size, held := min(1+32*c.used, maxPage), 0
		for e, err := range c.c.Range(ctx, client.RangeOptions{Prefix: c.prefix, Start: key, Limit: size, PageSize: size, KeysOnly: !c.values}) {
			if err != nil {
				return nil, fmt.Errorf("listing the ledger's keys: %w", err)
			}
			c.page, held = append(c.page, e), held+len(e.Value)
			if held > maxPageBytes {
				break
			}
		}
		c.used, c.last = 0, uint64(len(c.page)) < size && held <= maxPageBytes
	}
	c.used++
	if len(c.page) > 0 && c.page[0].Key == key {
		return c.page[0], nil
	}
	return nil, nil
}
