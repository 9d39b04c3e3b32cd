package ledger

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/sstable"
)

// The ledger counts the rejections of an idempotency key, and retains the count like the key of a
// successful write. A command states the count that its client knew. An attempt that was delayed
// past a rejection states a smaller one, and is cancelled.

// ErrCancelled means that a command appended nothing because another attempt with its idempotency
// key has been rejected.
var ErrCancelled = errors.New("ledger: another attempt with this idempotency key was rejected")

// A FinalError is the reason that a command with CountsRejections appended nothing. No earlier
// attempt with its idempotency key has been applied, and none that states another count will be.
type FinalError struct {
	Err        error  // the failed condition or add, or ErrCancelled
	Rejections uint64 // of the key so far
	AgeMicros  uint64 // for ErrCancelled, the time since the last rejection that a caller may have reported
}

func (e *FinalError) Error() string { return e.Err.Error() }

func (e *FinalError) Unwrap() error { return e.Err }

// rejectionDigest returns the digest under which the rejections of an idempotency key are retained.
func rejectionDigest(key string) sstable.Digest {
	d := sstable.DigestKey(key)
	return d.OfRejections()
}

// settleRejections returns the outcome of a command with CountsRejections, given that of its
// preconditions, and counts that outcome if it is a rejection.
func (a *applier) settleRejections(w *Command, unusedBelow uint64, now int64, rejection error) (outcome, err error) {
	if rejection == ErrStaleLookups {
		return rejection, nil
	}
	d, last := rejectionDigest(w.IdempotencyKey), sstable.RetainedKey{}
	err = a.retryColdReads(func() error {
		k, err := a.findRetained(&d, unusedBelow, now)
		if k != nil {
			last = *k
		}
		return err
	})
	count := last.Rejections()
	switch {
	case err != nil || (rejection == nil && w.Rejections == count):
		return nil, err
	case rejection == nil:
		return &FinalError{ErrCancelled, count, uint64(max(0, now-last.Time))}, nil
	}
	if !w.IsRerun || !isConflict(w, rejection) {
		last.Time = now
	}
	// The new record must outlive the one that it hides, which a compaction drops.
	a.retain(sstable.NewRejections(d, count+1, a.active.First(), last.Time, max(last.Expires, expiryOf(now, w.Retention))))
	return &FinalError{Err: rejection, Rejections: count + 1}, nil
}

// isConflict reports whether a rejection of w means that something it has read has changed.
func isConflict(w *Command, rejection error) bool {
	if e, ok := rejection.(*PreconditionError); ok {
		return e.IsCheck || !slices.ContainsFunc(w.Ops[e.OpIndex].Conditions, func(c Condition) bool { return c.Kind == IfMatch && c.Any })
	}
	return errors.As(rejection, new(*NotFoundError))
}

// FindRejection returns the time in microseconds of the last final rejection of an idempotency key that a
// caller may have reported, or 0. The key and the errors are as for FindOutcome.
func (l *Ledger) FindRejection(key string) (int64, error) {
	v, err := l.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	k, err := v.findRetained(rejectionDigest(key), l.lastTime.Load())
	l.corruption.report(err)
	if k == nil {
		return 0, err
	}
	return k.Time, nil
}
