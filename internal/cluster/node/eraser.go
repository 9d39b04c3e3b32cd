package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// eraserTicks is the number of heartbeats between two checks for work. After failures, the
	// pause doubles up to maxEraserPause.
	eraserTicks    = 10
	maxEraserPause = 30 * time.Second
	// resumeTimeout limits one attempt to complete the pending erasures. The next attempt continues
	// where it stopped.
	resumeTimeout = time.Minute
	sweepInterval = 24 * time.Hour
)

// eraser completes interrupted erasures and sweeps the key store, while this node is the leader. On
// every member, it checks that the master keys open the store. Each task has a goroutine, so that a
// long sweep delays no erasure.
type eraser struct {
	opts      *Options
	ledger    *ledger.Ledger
	status    *atomic.Pointer[raft.Status]
	metrics   *metrics
	lifecycle *lifecycle
	keys      *subject.Keys // nil without a key store

	resumeFailure, sweepFailure, masterFailure atomic.Pointer[error] // of the last attempt, or nil

	// Owned by the goroutine that sweeps.
	sweptTerm uint64
	sweptAt   time.Time
}

func (e *eraser) start() {
	if e.keys == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	e.lifecycle.goroutines.Go(func() {
		<-e.lifecycle.ended
		cancel()
	})
	e.lifecycle.goroutines.Go(func() { e.repeat(ctx, e.resume, "complete an erasure", &e.resumeFailure) })
	e.lifecycle.goroutines.Go(func() { e.repeat(ctx, e.sweep, "sweep the key store", &e.sweepFailure) })
	e.lifecycle.goroutines.Go(func() { e.repeat(ctx, e.checkMaster, "open the key store", &e.masterFailure) })
}

// repeat runs a task once the node is ready, and then at intervals until the node ends.
func (e *eraser) repeat(ctx context.Context, task func(context.Context) error, name string, failure *atomic.Pointer[error]) {
	interval := eraserTicks * e.opts.Heartbeat
	select {
	case <-e.lifecycle.ready:
	case <-ctx.Done():
		return
	}
	for pause := time.Duration(0); e.lifecycle.sleep(pause); {
		err := task(ctx)
		// Other conditions already report that the cluster is unavailable.
		if err == nil || ctx.Err() != nil || errors.As(err, new(*nodeapi.Unavailable)) {
			pause = interval
			failure.Store(nil)
			continue
		}
		pause = min(max(2*pause, interval), maxEraserPause)
		failure.Store(&err)
		e.metrics.erasureFailures.Inc()
		e.opts.Logger.Warn("cannot "+name, "error", err, "retry_in", pause)
	}
}

func (e *eraser) isLeader() bool { return e.status.Load().Role == raft.Leader }

func (e *eraser) checkMaster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return e.keys.CheckMaster(ctx)
}

func (e *eraser) resume(ctx context.Context) error {
	if !e.isLeader() || len(e.ledger.Erasure().Pending) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	return e.keys.Resume(ctx)
}

// sweep sweeps the key store once in each term, and then daily. A restore or a failover starts a
// new term, so each is followed by a sweep.
func (e *eraser) sweep(ctx context.Context) error {
	term := e.status.Load().Term
	if !e.isLeader() || term == e.sweptTerm && e.opts.Now().Sub(e.sweptAt) < sweepInterval {
		return nil
	}
	r, err := e.keys.Sweep(ctx)
	if r.Destroyed+r.Recorded+r.Held > 0 {
		e.opts.Logger.Warn("the ledger and the key store disagreed about erasures, as they do after a restore or a failover",
			"subjects_destroyed_again", r.Destroyed, "erasures_recorded", r.Recorded, "not_recorded_because_of_holds", r.Held)
	}
	if err == nil {
		e.sweptTerm, e.sweptAt = term, e.opts.Now()
	}
	return err
}

// warning returns the reason why this node cannot do its tasks, if there is one.
func (e *eraser) warning() condition.Report {
	pending, cause := len(e.ledger.Erasure().Pending), e.resumeFailure.Load()
	if e.keys == nil {
		cause = &nodeapi.ErrNoErasure
	}
	if pending > 0 && cause != nil && e.isLeader() {
		return condition.Report{Code: condition.ErasurePending,
			Message: fmt.Sprintf("the keys of %d erased subjects are not destroyed yet: %v", pending, *cause)}
	}
	if cause := e.masterFailure.Load(); cause != nil {
		return condition.Report{Code: condition.KeyStoreUnavailable, Message: fmt.Sprintf("cannot open %v", *cause)}
	}
	if cause := e.sweepFailure.Load(); cause != nil && e.isLeader() {
		return condition.Report{Code: condition.KeyStoreUnavailable,
			Message: fmt.Sprintf("the ledger's erasures cannot be compared with the key store: %v", *cause)}
	}
	return condition.Report{}
}
