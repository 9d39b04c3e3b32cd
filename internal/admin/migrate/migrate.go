package migrate

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/spool"
	"github.com/scribe-ledger/scribe/internal/admin/history"
)

// maxAttempts limits how often a migration starts over after a conflict or a compaction.
const maxAttempts = 20

const jsonType = "application/json"

// Options configures Run.
type Options struct {
	Prefix   string                                // prepended to every key
	DryRun   bool                                  // only check, and count what would be written
	Note     func(string)                          // reports what cannot be imported; may be nil
	Progress func(stage string, done, total int64) // in revisions; may be nil
}

// Counts counts source transactions that change a key, and their changes.
type Counts struct {
	Revisions int64 `json:"revisions"`
	Puts      int64 `json:"puts"`
	Deletes   int64 `json:"deletes"`
}

func (n *Counts) add(t *transaction) {
	if !t.Continued {
		n.Revisions++
	}
	for _, c := range t.changes {
		if c.isDelete {
			n.Deletes++
		} else {
			n.Puts++
		}
	}
}

// Result describes a migration. The counts and the hash cover the history that the source has.
type Result struct {
	Source string `json:"source"`
	Counts
	Written      int64  `json:"written"` // revisions that this run wrote, or that a dry run would
	LastRevision int64  `json:"last_revision"`
	CompactedAt  int64  `json:"compacted_at,omitempty"`
	SHA256       string `json:"sha256"`
	RecordPrefix string `json:"record_prefix"`
	Verified     bool   `json:"verified"`  // the history and the live keys equal the source's
	LiveKeys     int64  `json:"live_keys"` // set if Verified

	Gaps       int64 `json:"gaps,omitempty"`        // including those of earlier runs
	Splits     int64 `json:"splits,omitempty"`      // likewise
	LeasedKeys int64 `json:"leased_keys,omitempty"` // live keys that expire only in the source
}

// A migration is one call of Run.
type migration struct {
	Options
	source Source
	dest   destination

	// The state of the current attempt.
	extent extent
	plan   *plan
	cache  spool.Buffer // of plan.history
	live   sourceState  // at extent.last

	written    int64
	hasWritten bool // or may have
}

// Run writes the source's transactions that the ledger lacks, and then compares the two. It fails
// if they differ, or if anything else has written to the destination.
func Run(ctx context.Context, c *client.Client, source Source, o Options) (Result, error) {
	m := &migration{Options: o, source: source, dest: newDestination(c, o.Prefix, source.keyPrefix())}
	result, err := m.attempt(ctx)
	for n := 1; n < maxAttempts && (errors.Is(err, errConflict) || errors.Is(err, errCompacted)); n++ {
		result, err = m.attempt(ctx)
	}
	if client.IsCode(err, client.CodeForbidden) {
		err = fmt.Errorf("%w; the access key must be able to read and write under %q and %q", err, m.dest.keys, m.dest.records)
	}
	switch {
	case err == nil:
		return result, nil
	case m.hasWritten:
		return Result{}, fmt.Errorf("stopped after writing %d revisions, which a repeated command will skip: %w", m.written, err)
	}
	return Result{}, fmt.Errorf("nothing was written: %w", err)
}

// attempt runs the three stages.
func (m *migration) attempt(ctx context.Context) (Result, error) {
	m.plan = nil
	defer m.cache.Close()
	size, err := m.inspect(ctx)
	if err != nil {
		return Result{}, err
	}
	c, err := m.compare(ctx, "checking", size)
	if err != nil {
		return Result{}, err
	}
	// A remote source is not read after this, so a compaction cannot interrupt the other stages.
	if m.live, err = m.source.state(ctx, m.extent.last); err != nil {
		return Result{}, err
	}
	if m.DryRun && c.pending > 0 {
		m.written = c.pending
		c.reportNotes()
		return c.result(), nil
	}
	if !m.DryRun && (c.pending > 0 || (c.previous != nil && c.nextRevision() <= m.extent.last)) {
		if size, err = m.write(ctx, c.matched, size); err != nil {
			return Result{}, err
		}
		if c, err = m.compare(ctx, "comparing", size); err != nil {
			return Result{}, err
		}
		if c.pending > 0 {
			return Result{}, differenceError(c.nextRevision())
		}
	}
	if err := c.compareState(ctx, m.extent.last, m.live.stateDigest); err != nil {
		return Result{}, err
	}
	c.reportNotes()
	result := c.result()
	result.LiveKeys, result.Verified = m.live.keys, true
	return result, nil
}

// inspect sets the extent and returns the ledger's size. The extent is read last,
// so that it includes every revision that a concurrent run has written below that size.
func (m *migration) inspect(ctx context.Context) (size uint64, err error) {
	size, err = m.dest.readSize(ctx)
	if err != nil {
		return 0, err
	}
	m.dest.own, err = history.FindOwnRecords(ctx, m.dest.c)
	if err != nil {
		return 0, err
	}

	m.extent, err = m.source.inspect(ctx)
	return size, err
}

func (m *migration) reportProgress(stage string, revision int64) {
	if m.Progress != nil {
		m.Progress(stage, revision, m.extent.last)
	}
}

func (c *comparison) result() Result {
	return Result{Source: c.extent.name, Counts: c.counts, Written: c.written, LastRevision: c.extent.last,
		CompactedAt: c.extent.compacted, SHA256: hex.EncodeToString(c.hash[:]), RecordPrefix: c.dest.records,
		Gaps: c.gaps, Splits: c.splits, LeasedKeys: c.live.leased}
}
