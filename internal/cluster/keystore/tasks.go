package keystore

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	// eraserTicks is the number of heartbeats between two checks for work. After failures, the
	// pause doubles up to maxEraserPause.
	eraserTicks    = 10
	maxEraserPause = 30 * time.Second
)

// A Task is background work that the node runs. Calls of its methods must not overlap.
type Task interface {
	// IsDue reports whether to call Run now. It does not block.
	IsDue() bool
	// Run makes one attempt. It blocks only through package stepwise, and on the stores and the disk.
	Run(ctx context.Context)
	// Woken returns a channel that receives when the task may have become due, or nil.
	Woken() <-chan struct{}
	// Wait returns how long to wait for Woken while the task is not due, or 0 if there is no limit.
	Wait() time.Duration
}

// Tasks are the tasks of one member. A task is nil if the member does not need it. Restore may run once
// the node has caught up. The others must also wait for Maintainer.Restoring, or they would report the
// restored keys as missing.
type Tasks struct {
	Restore      Task // moves the keys of a backup into the store
	Survey       Task // finds the members that can open the store
	CheckMaster  Task // checks that this member's master keys open the store
	Resume       Task // completes interrupted erasures
	Sweep        Task // makes the ledger and the store agree about erasures
	Search       Task // searches for missing keys
	RemoveStrays Task // deletes the keys that the archive has from its time as a backup
}

func (m *Maintainer) newTasks() Tasks {
	tasks := Tasks{Survey: m.holders}
	if !m.restorer.isSettled() {
		tasks.Restore = m.restorer
	}
	if m.Keys == nil {
		return tasks
	}
	e := m.eraser
	repeat := func(attempt func(context.Context) error, goal string, failure *atomic.Pointer[error]) Task {
		return &repeatedTask{host: m.host, keys: m.Keys, attempt: attempt, goal: goal, failure: failure, jobs: &m.Jobs}
	}
	tasks.CheckMaster = repeat(e.checkMaster, "open the key store", &e.masterFailure)
	tasks.Resume = repeat(e.resume, "complete an erasure", &e.resumeFailure)
	tasks.Sweep = repeat(e.sweep, "sweep the key store", &e.sweepFailure)
	tasks.Search = repeat(e.search, "search for missing subject keys", &e.searchFailure)
	tasks.RemoveStrays = repeat(e.removeStrayKeys, "remove a backup's subject keys", &e.strayFailure)
	return tasks
}

// checkInterval returns the time between two checks for work.
func (h *Host) checkInterval() time.Duration { return eraserTicks * h.Heartbeat }

// A repeatedTask makes an attempt at intervals, and backs off after failures.
type repeatedTask struct {
	host    *Host
	keys    *subject.Keys
	attempt func(context.Context) error
	goal    string                 // completes "cannot"
	failure *atomic.Pointer[error] // of the last attempt, or nil
	jobs    *condition.Jobs

	next  stepwise.Timer
	pause time.Duration
	// The state after the last attempt.
	wasOpen bool
	losses  uint32
}

// IsDue implements Task. A backoff ends early once the key store was opened or a loss was recorded, so
// that a failure is not reported for long after its remedy.
func (t *repeatedTask) IsDue() bool {
	if t.next.IsDue(t.host.Now()) {
		return true
	}
	if t.pause <= t.host.checkInterval() {
		return false
	}
	wasOpened := !t.wasOpen && t.keys.IsOpen()
	return wasOpened || t.losses != t.host.Ledger().Erasure().Losses
}

// Run implements Task.
func (t *repeatedTask) Run(ctx context.Context) {
	interval := t.host.checkInterval()
	err := t.attempt(ctx)
	// Other conditions already report that the cluster or the key service is unavailable.
	isReported := errors.As(err, new(*nodeapi.Unavailable)) || errors.Is(err, subject.ErrNoMaster)
	if err == nil || ctx.Err() != nil || isReported {
		t.pause = interval
		t.failure.Store(nil)
		t.jobs.Forget(condition.Job{Goal: t.goal})
	} else {
		t.pause = min(max(2*t.pause, interval), maxEraserPause)
		t.failure.Store(&err)
		t.jobs.Record(condition.Job{Goal: t.goal}, t.host.Now(), err)
		t.host.CountFailure()
		t.host.Logger.Warn("cannot "+t.goal, "error", err, "retry_in", t.pause)
	}
	t.wasOpen, t.losses = t.keys.IsOpen(), t.host.Ledger().Erasure().Losses
	t.next.Set(t.host.Now(), t.pause)
}

// Woken implements Task.
func (t *repeatedTask) Woken() <-chan struct{} { return nil }

// Wait implements Task.
func (t *repeatedTask) Wait() time.Duration {
	return min(t.next.Remaining(t.host.Now()), t.host.checkInterval())
}
