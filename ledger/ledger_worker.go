package ledger

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// retryMin and retryMax bound the backoff after a failed step, typically on a full disk. The
	// backoff doubles with each consecutive failure.
	retryMin = 100 * time.Millisecond
	retryMax = 5 * time.Second
)

// A worker is the background goroutine of the flusher, the compactor, its remover or the warmer.
// When woken, it runs steps until no work remains. After an error it backs off, ignoring wakeups, and
// retries. If it detects divergence, it stops working and waits for the ledger to close.
type worker struct {
	// step performs one unit of work and reports whether there was any. After an error, the next
	// call retries the same work.
	step        func() (worked bool, err error)
	changed     func() // called with mu held when err changes
	notify      func() // called on divergence
	after       func(time.Duration) <-chan time.Time
	logger      *slog.Logger
	failedMsg   string // log message for a failed step
	divergedMsg string // log message for divergence

	mu  *sync.Mutex // progress.mu, because err is read together with the progress
	err error       // error from the last step; guarded by mu
	// failingSince is the time of the first of the consecutive failures; guarded by mu.
	failingSince time.Time
	// isStuck indicates that steps have failed for maxFailingWait, and that no retry is running;
	// guarded by mu.
	isStuck bool

	wakeup chan struct{} // capacity 1
	stop   <-chan struct{}
	done   chan struct{} // closed when run returns
}

// newFlusher returns the flush worker.
func newFlusher(l *Ledger) *worker {
	w := newWorker(l, l.flusher.step)
	w.failedMsg = "flush failed and will be retried; the data is safe in the log"
	w.divergedMsg = "flush found that this replica has diverged; flushing has stopped"
	return w
}

// newCompactor returns the compaction worker.
func newCompactor(l *Ledger) *worker {
	w := newWorker(l, l.compactor.step)
	w.failedMsg = "compaction failed and will be retried; the segments are unchanged"
	w.divergedMsg = "compaction found that this replica has diverged; compaction has stopped"
	return w
}

// newRemover returns the worker that removes obsolete files.
func newRemover(l *Ledger) *worker {
	w := newWorker(l, l.compactor.removeObsolete)
	w.failedMsg = "an obsolete segment file could not be removed; will retry"
	return w
}

func newWorker(l *Ledger, step func() (worked bool, err error)) *worker {
	return &worker{
		step:    step,
		changed: l.progress.broadcast,
		notify:  l.notify,
		after:   l.opts.After,
		logger:  l.opts.Logger,
		mu:      &l.progress.mu,
		wakeup:  make(chan struct{}, 1),
		stop:    l.stop,
		done:    make(chan struct{}),
	}
}

// wake signals that there may be work. It is safe for concurrent use and never blocks.
func (w *worker) wake() {
	select {
	case w.wakeup <- struct{}{}:
	default:
	}
}

// lastError returns the error from the last step, or nil.
func (w *worker) lastError() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// run is the worker's main loop. It returns when stop is closed.
func (w *worker) run(failures prometheus.Counter) {
	defer close(w.done)
	pause := time.Duration(0)
	for {
		if pause > 0 {
			select {
			case <-w.stop:
				return
			case <-w.after(pause):
			}
		} else {
			select {
			case <-w.stop:
				return
			case <-w.wakeup:
			}
		}
		pause = w.runSteps(pause, failures)
	}
}

// runSteps runs steps until no work remains, the ledger closes or a step fails. It returns the
// backoff before the next attempt, or 0.
func (w *worker) runSteps(lastPause time.Duration, failures prometheus.Counter) time.Duration {
	for {
		select {
		case <-w.stop:
			return 0
		default:
		}
		before := w.beginStep()
		worked, err := w.step()
		if errors.Is(err, ErrClosed) {
			return 0
		}
		if errors.Is(err, errAwaitingEviction) {
			w.setError(nil) // This is routine on a disk at its watermark.
			return retryMin
		}
		w.setError(err)
		if diverged := (*DivergedError)(nil); errors.As(err, &diverged) {
			w.logger.Error(w.divergedMsg, "error", err)
			w.notify()
			<-w.stop
			return 0
		}
		if err != nil {
			pause := min(max(2*lastPause, retryMin), retryMax)
			failures.Inc()
			if !isWaiting(err) || !isWaiting(before) {
				w.logger.Error(w.failedMsg, "error", err, "retry_in", pause)
			}
			return pause
		}
		if !worked {
			return 0
		}
		lastPause = 0
	}
}

// isWaiting reports whether err means that a step is waiting for disk space or the object store.
// Such a wait may be long, so it is logged only once.
func isWaiting(err error) bool {
	return errors.Is(err, vfs.ErrReserved) || (errors.As(err, new(*ColdError)) && !errors.As(err, new(*vfs.CorruptError)))
}

// beginStep returns the error from the last step, or nil. Callers wait for the new step's result,
// because a retry that succeeds can take minutes, in which that error is outdated.
func (w *worker) beginStep() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isStuck = false
	return w.err
}

func (w *worker) setError(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil && w.err == nil {
		w.failingSince = time.Now()
	}
	w.isStuck = err != nil && time.Since(w.failingSince) >= maxFailingWait
	if err != nil || w.err != nil {
		w.err = err
		w.changed()
	}
}
