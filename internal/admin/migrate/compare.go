package migrate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
)

// A comparison is one pass over the source and the ledger, side by side.
type comparison struct {
	*migration
	pull     func() (*record, error, bool)
	current  *record // the next record to match; nil at the end
	previous *record // the last record that was consumed; nil at the start

	counts  Counts // of the source's transactions that were read
	pending int64  // how many of them the ledger lacks
	hash    digest // of those transactions
}

// compare checks that the ledger's first size entries hold a prefix of the source's history, and
// that the rest can be written.
func (m *migration) compare(ctx context.Context, stage string, size uint64) (*comparison, error) {
	pull, stop := iter.Pull2(m.dest.history(ctx, size))
	defer stop()
	c := &comparison{migration: m, pull: pull}
	if err := c.advance(); err != nil {
		return nil, err
	}
	from, err := c.skipCompacted(ctx)
	if err != nil {
		return nil, err
	}
	history := sha256.New()
	for t, err := range m.source.transactions(ctx, m.extent, from) {
		if err != nil {
			return nil, err
		}
		sum := t.hash()
		if err := c.match(t, sum); err != nil {
			return nil, err
		}
		fmt.Fprintf(history, "%d %x\n", t.revision, sum)
		if c.counts.add(t); c.counts.Revisions%64 == 1 {
			m.reportProgress(stage, t.revision)
		}
	}
	c.hash = digest(history.Sum(nil))
	if err := c.skipEmpty(m.extent.last + 1); err != nil {
		return nil, err
	}
	switch {
	case c.current == nil:
		return c, nil
	case c.current.Revision > m.extent.last:
		return nil, fmt.Errorf("the ledger has revision %d, but the source ends at %d; if the source was restored "+
			"or replaced, use another --prefix", c.current.Revision, m.extent.last)
	}
	return nil, differenceError(c.current.Revision)
}

// nextRevision returns the first revision that the ledger does not cover.
func (c *comparison) nextRevision() int64 {
	if c.previous == nil {
		return 0
	}
	return c.previous.Revision + 1
}

// advance consumes the current record.
func (c *comparison) advance() (err error) {
	c.previous = c.current
	if c.current, err, _ = c.pull(); c.current != nil && c.current.Source != c.extent.name {
		return fmt.Errorf("the keys under %q were imported from %q, but this source is %q; name the same source, "+
			"or use another --prefix", c.dest.keys, c.current.Source, c.extent.name)
	}
	return err
}

// skipEmpty consumes the records without changes that precede a revision.
func (c *comparison) skipEmpty(revision int64) error {
	for c.current != nil && len(c.current.Changes) == 0 && c.current.Revision < revision {
		if err := c.advance(); err != nil {
			return err
		}
	}
	return nil
}

// skipCompacted consumes the records of the revisions that the source has dropped since the first
// run, and compares only the state that results from those revisions. It returns the next revision
// to compare.
func (c *comparison) skipCompacted(ctx context.Context) (int64, error) {
	compacted := c.extent.compacted
	if c.current == nil || compacted == 0 || c.current.CompactedAt == compacted {
		return 0, nil
	}
	for c.current != nil && c.current.Revision <= compacted {
		if err := c.advance(); err != nil {
			return 0, err
		}
	}
	if c.current == nil && c.previous.Revision < compacted {
		return 0, fmt.Errorf("the ledger has the revisions up to %d, but the source has since been compacted at %d, so "+
			"those in between are lost; stop the source's compaction, and start again with another --prefix",
			c.previous.Revision, compacted)
	}
	_, err := c.compareState(ctx, compacted)
	return compacted + 1, err
}

// match compares a transaction with the next record, or counts it as pending if there is none.
func (c *comparison) match(t *transaction, sum digest) error {
	if err := c.skipEmpty(t.revision); err != nil {
		return err
	}
	r := c.current
	if r == nil {
		c.pending++
		return c.dest.checkKeys(t)
	}
	if r.Revision != t.revision || r.origin != t.origin || r.SHA256 != hex.EncodeToString(sum[:]) {
		return differenceError(min(r.Revision, t.revision))
	}
	return c.advance()
}

// compareState compares the source's live keys at a revision with the ledger's as of the last
// consumed record, and returns their number.
func (c *comparison) compareState(ctx context.Context, revision int64) (int64, error) {
	var got stateDigest
	want, err := c.source.state(ctx, revision)
	if err == nil && c.previous != nil {
		got, err = c.dest.state(ctx, c.previous.seq)
	}
	if err == nil && got != want {
		err = fmt.Errorf("%w (live keys: %d in the source, %d in the ledger)", differenceError(revision), want.keys, got.keys)
	}
	return want.keys, err
}

func differenceError(revision int64) error {
	return fmt.Errorf("the source and the ledger differ at revision %d; if the source was restored or replaced, "+
		"use another --prefix", revision)
}
