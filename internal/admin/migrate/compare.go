package migrate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
)

// A plan is the history that the ledger must hold. All stages of an attempt follow the same plan.
type plan struct {
	skipped int // the records that precede history, whose revisions the source has dropped
	history iter.Seq2[*transaction, error]
}

// A comparison is one pass over the source and the ledger, side by side.
type comparison struct {
	*migration
	pull     func() (*record, error, bool)
	current  *record // the next record to match; nil at the end
	previous *record // the last record that was consumed; nil at the start
	consumed int     // the number of records that were consumed
	covered  int64   // the last revision that they hold completely

	irregularities
	matched int    // the source's transactions and parts that the ledger has
	counts  Counts // of the source's transactions that were read
	pending int64  // how many of them the ledger lacks
	hash    digest // of those transactions
}

// compare checks that the ledger's first size entries hold a prefix of the source's history, and
// that the rest can be written. The first call of an attempt makes the plan.
func (m *migration) compare(ctx context.Context, stage string, size uint64) (*comparison, error) {
	pull, stop := iter.Pull2(m.dest.history(ctx, size))
	defer stop()
	c := &comparison{migration: m, pull: pull}
	if err := c.advance(); err != nil {
		return nil, err
	}
	if m.plan == nil {
		if err := c.makePlan(ctx); err != nil {
			return nil, err
		}
	}
	for c.consumed < m.plan.skipped && c.current != nil {
		if err := c.advance(); err != nil {
			return nil, err
		}
	}
	history := sha256.New()
	for t, err := range m.plan.history {
		if err != nil {
			return nil, err
		}
		sum := t.hash()
		if err := c.match(t, sum); err != nil {
			return nil, err
		}
		fmt.Fprintf(history, "%d %x\n", t.revision, sum)
		c.counts.add(t)
		if c.counts.Revisions%64 == 1 {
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
	if r := c.current; r != nil {
		c.previous, c.consumed = r, c.consumed+1
		if !r.Continued {
			c.covered = r.Revision
			c.observe(r.Revision, r.origin)
		}
	}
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

// makePlan sets the migration's plan, and consumes the records that the plan skips.
func (c *comparison) makePlan(ctx context.Context) error {
	history, err := c.skipCompacted(ctx)
	if err != nil {
		return err
	}
	if c.extent.isRemote && !c.DryRun {
		history = cacheHistory(ctx, &c.cache, history)
	}
	c.plan = &plan{skipped: c.consumed, history: history}
	return nil
}

// skipCompacted consumes the records of the revisions that the source has dropped since the first
// run, and compares only the state that results from those revisions. It returns the history that
// follows those records, which starts with a gap if they end before the compaction.
func (c *comparison) skipCompacted(ctx context.Context) (iter.Seq2[*transaction, error], error) {
	compacted := c.extent.compacted
	if c.current == nil || compacted == 0 || c.current.CompactedAt == compacted {
		return c.source.transactions(ctx, c.extent, 0), nil
	}
	for c.current != nil && c.current.Revision <= compacted {
		if err := c.advance(); err != nil {
			return nil, err
		}
	}
	rest := c.source.transactions(ctx, c.extent, compacted+1)
	if source, ok := c.source.(keyLister); ok && c.current == nil && c.covered < compacted {
		gap := transaction{revision: compacted, origin: origin{GapFrom: c.covered + 1}}
		if c.previous.Revision == compacted {
			gap.Part = c.previous.Part + 1
		}
		return concat(bridgeGap(gap, c.dest.liveKeys(ctx, c.previous.seq), source.liveKeys(ctx, compacted)), rest), nil
	}
	want, err := c.source.state(ctx, compacted)
	if err != nil {
		return nil, err
	}
	return rest, c.compareState(ctx, compacted, want.stateDigest)
}

// match compares a transaction with the next record, or counts it as pending if there is none.
func (c *comparison) match(t *transaction, sum digest) error {
	if err := c.skipEmpty(t.revision); err != nil {
		return err
	}
	r := c.current
	if r == nil {
		if !t.Continued {
			c.pending++
			c.observe(t.revision, t.origin)
		}
		return c.dest.checkKeys(t)
	}
	if r.Revision != t.revision || r.origin != t.origin || r.SHA256 != hex.EncodeToString(sum[:]) {
		return differenceError(min(r.Revision, t.revision))
	}
	c.matched++
	return c.advance()
}

// compareState compares the source's live keys at a revision with the ledger's as of the last
// consumed record.
func (c *comparison) compareState(ctx context.Context, revision int64, want stateDigest) (err error) {
	var got stateDigest
	if c.previous != nil {
		got, err = c.dest.state(ctx, c.previous.seq)
	}
	if err != nil {
		return err
	}
	if got != want {
		return fmt.Errorf("%w (live keys: %d in the source, %d in the ledger)", differenceError(revision), want.keys, got.keys)
	}
	return nil
}

func differenceError(revision int64) error {
	return fmt.Errorf("the source and the ledger differ at revision %d; if the source was restored or replaced, "+
		"use another --prefix", revision)
}
