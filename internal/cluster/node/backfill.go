package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	defaultBackfillEntries = 16 << 10
	// backfillTimeout is how long a backfill command may wait to be applied before it is read and
	// proposed again. A duplicate has no effect.
	backfillTimeout = 30 * time.Second
	// backfillKeyTimeout limits the wait for the key of an encrypted document.
	backfillKeyTimeout = 5 * time.Second
	// backfillRetry is the pause after a failure.
	backfillRetry = time.Second
	// Once a backfill has failed continuously for backfillWarnAfter, a warning is logged every
	// backfillWarnEvery.
	backfillWarnAfter = 10 * time.Second
	backfillWarnEvery = time.Minute
)

// backfiller indexes the documents that were written before an index was added. It works only while
// this node is the leader. It has one command in flight at a time. Its progress is in the
// replicated index table, so any leader continues where the last one stopped.
type backfiller struct {
	opts      *Options
	ledger    *ledger.Ledger
	status    *atomic.Pointer[raft.Status]
	metrics   *metrics
	submitter *submitter
	keys      *subject.Keys // nil without a key store

	wakeup chan struct{} // capacity 1

	stalled atomic.Pointer[condition.Report] // set while the failures persist

	// Owned by the caller of step.
	pending *Pending
	retryAt time.Time
	warnAt  time.Time // zero unless the last attempt failed
}

// wake is called after entries were applied. Those entries may have added an index, resolved the
// pending command or started this node's term.
func (b *backfiller) wake() {
	if b.ledger.Indexes().Building() != nil {
		signal(b.wakeup)
	}
}

// pause returns how long to wait for a wakeup before the next step, or 0 if there is no limit.
func (b *backfiller) pause() time.Duration {
	if b.ledger.Indexes().Building() == nil {
		return 0
	}
	return backfillRetry
}

// step proposes the next backfill command once the last one has an outcome.
func (b *backfiller) step() (worked bool) {
	x := b.ledger.Indexes().Building()
	if x == nil || b.status.Load().Role != raft.Leader {
		b.pending, b.warnAt = nil, time.Time{}
		b.stalled.Store(nil)
		return false
	}
	if b.pending != nil {
		_, err, done := b.pending.Outcome()
		if done {
			b.pending = nil
			b.noteOutcome(x, err)
		}
		return done // x may predate the outcome
	}
	if b.opts.Now().Before(b.retryAt) {
		return false
	}
	data, err := b.ledger.NextDecryptedBackfill(x, cmp.Or(b.opts.BackfillEntries, defaultBackfillEntries), b.newDecrypter())
	if err != nil {
		b.noteOutcome(x, err)
		return false
	}
	if !b.opts.Manual {
		b.submitter.applyBackpressure(context.Background(), len(data))
	}
	b.pending = b.submitter.begin(newProposal(data), b.opts.Now().Add(backfillTimeout))
	return true
}

// newDecrypter returns the plaintextOf function of Ledger.NextDecryptedBackfill, for one command.
// A value that is erased, lost or corrupt has no plaintext, so its document gets a marker.
func (b *backfiller) newDecrypter() func(*ledger.Entry) ([]byte, error) {
	if b.keys == nil {
		return func(*ledger.Entry) ([]byte, error) { return nil, nil }
	}
	reader := b.keys.NewReader(true) // A leader applies an erasure before it is acknowledged.
	return func(e *ledger.Entry) ([]byte, error) {
		envelope, ok := erasure.ParseEnvelope(e.ContentType)
		if !ok {
			return nil, nil
		}
		ctx, cancel := context.WithTimeout(context.Background(), backfillKeyTimeout)
		defer cancel()
		plain, err := reader.Decrypt(ctx, e.Key, &envelope, e.Value)
		missing, isMissing := errors.AsType[*subject.MissingKeyError](err)
		if errors.Is(err, subject.ErrErased) || errors.Is(err, subject.ErrCorrupt) || isMissing && missing.IsLost {
			return nil, nil
		}
		return plain.Value, err
	}
}

// noteOutcome delays the next attempt after a failure, and warns if the failures persist.
func (b *backfiller) noteOutcome(x *index.Index, err error) {
	if err == nil || errors.Is(err, ledger.ErrStaleLookups) {
		b.warnAt = time.Time{}
		b.stalled.Store(nil)
		return
	}
	now := b.opts.Now()
	b.retryAt = now.Add(backfillRetry)
	b.metrics.backfillFailures.Inc()
	if b.warnAt.IsZero() {
		b.warnAt = now.Add(backfillWarnAfter)
	} else if now.After(b.warnAt) {
		b.warnAt = now.Add(backfillWarnEvery)
		effect := "answers no queries"
		if x.Ready {
			effect = "is not rebuilt"
		}
		b.stalled.Store(&condition.Report{Code: condition.IndexStalled,
			Message: fmt.Sprintf("index %s %s, because the existing documents cannot be indexed: %v", x.Name, effect, err)})
		b.opts.Logger.Warn("cannot index the existing documents; the index "+effect+" until the cause is removed",
			"index", x.Name, "next_seq", x.Backfilled, "error", err, "retry_in", backfillRetry)
	}
}

// warning returns why the backfill is stalled, or the zero Report. It is safe for concurrent use.
func (b *backfiller) warning() condition.Report {
	if r := b.stalled.Load(); r != nil && b.ledger.Indexes().Building() != nil {
		return *r
	}
	return condition.Report{}
}
