package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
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
// replicated index table, so any leader continues where the last one stopped. It builds the oldest
// index first, but one whose last attempt failed waits for the others.
type backfiller struct {
	opts      *Options
	ledger    *ledger.Ledger
	status    *atomic.Pointer[raft.Status]
	metrics   *metrics
	submitter *submitter
	keys      *subject.Keys // nil without a key store
	keyStore  *keystore.Maintainer

	wakeup chan struct{} // capacity 1

	stalled atomic.Pointer[condition.Report] // set while the failures of an index persist

	// Owned by the caller of step.
	pending   *Pending
	pendingID uint32                     // the index of the pending command
	failures  map[uint32]backfillFailure // by the ID of each index whose last attempt failed
}

// A backfillFailure is the state of an index whose backfill is failing.
type backfillFailure struct {
	retryAt, warnAt time.Time
	report          *condition.Report // nil until the first warning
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
	table := b.ledger.Indexes()
	if table.Building() == nil || b.status.Load().Role != raft.Leader {
		b.pending = nil
		clear(b.failures)
		b.stalled.Store(nil)
		return false
	}
	defer b.reviewFailures(table)
	if b.pending != nil {
		_, err, done := b.pending.Outcome()
		if done {
			if x := table.ByID(b.pendingID); x != nil {
				b.noteOutcome(x, err)
			}
			b.pending = nil
		}
		return done // table may predate the outcome
	}
	x := b.chooseIndex(table)
	if b.opts.Now().Before(b.failures[x.ID].retryAt) {
		return false
	}
	data, err := b.ledger.NextDecryptedBackfill(x, cmp.Or(b.opts.BackfillEntries, defaultBackfillEntries), b.newDecrypter())
	if err != nil {
		b.noteOutcome(x, err)
		_, isFailing := b.failures[b.chooseIndex(table).ID]
		return !isFailing // another index can proceed immediately
	}
	if !b.opts.Manual {
		b.submitter.applyBackpressure(context.Background(), len(data))
	}
	b.pending, b.pendingID = b.submitter.begin(newProposal(data), b.opts.Now().Add(backfillTimeout)), x.ID
	return true
}

// chooseIndex returns the oldest building index that is not failing, or else the one to retry first.
// The table must have a building index.
func (b *backfiller) chooseIndex(table *index.Table) *index.Index {
	chosen := table.Building()
	for i := range table.All() {
		if x := &table.All()[i]; x.IsBuilding() && b.failures[x.ID].retryAt.Before(b.failures[chosen.ID].retryAt) {
			chosen = x
		}
	}
	return chosen
}

// reviewFailures forgets the failures of dropped indexes, and publishes the report of the oldest
// stalled index.
func (b *backfiller) reviewFailures(table *index.Table) {
	maps.DeleteFunc(b.failures, func(id uint32, _ backfillFailure) bool {
		x := table.ByID(id)
		return x == nil || !x.IsBuilding()
	})
	var report *condition.Report
	for _, x := range table.All() {
		report = cmp.Or(report, b.failures[x.ID].report)
	}
	b.stalled.Store(report)
}

// newDecrypter returns the plaintextOf function of Ledger.NextDecryptedBackfill, for one command.
// A value that is erased or corrupt, or lacks its key, has no plaintext, so its document gets a marker.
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
		if b.keyStore.Restoring() != nil {
			return nil, errors.New("the subject keys of a backup are still being restored")
		}
		ctx, cancel := context.WithTimeout(context.Background(), backfillKeyTimeout)
		defer cancel()
		return reader.DecryptIfReadable(ctx, e.Key, &envelope, e.Value)
	}
}

// noteOutcome delays the next attempt after a failure, and warns if the failures persist.
func (b *backfiller) noteOutcome(x *index.Index, err error) {
	if err == nil || errors.Is(err, ledger.ErrStaleLookups) {
		delete(b.failures, x.ID)
		return
	}
	now, f := b.opts.Now(), b.failures[x.ID]
	f.retryAt = now.Add(backfillRetry)
	b.metrics.backfillFailures.Inc()
	if f.warnAt.IsZero() {
		f.warnAt = now.Add(backfillWarnAfter)
	} else if now.After(f.warnAt) {
		f.warnAt = now.Add(backfillWarnEvery)
		effect := "answers no queries"
		if x.Ready {
			effect = "is not rebuilt"
		}
		f.report = &condition.Report{Code: condition.IndexStalled,
			Message: fmt.Sprintf("index %s %s, because the existing documents cannot be indexed: %v", x.Name, effect, err)}
		b.opts.Logger.Warn("cannot index the existing documents; the index "+effect+" until the cause is removed",
			"index", x.Name, "next_seq", x.Backfilled, "error", err, "retry_in", backfillRetry)
	}
	b.failures[x.ID] = f
}

// warning returns why the backfill is stalled, or the zero Report. It is safe for concurrent use.
func (b *backfiller) warning() condition.Report {
	if r := b.stalled.Load(); r != nil && b.ledger.Indexes().Building() != nil {
		return *r
	}
	return condition.Report{}
}
