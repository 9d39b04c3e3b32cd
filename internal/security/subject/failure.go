package subject

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// failureTTL is how long a failed request is reported unless another one succeeds. It is long enough
// for a scrape of the metrics, and lets an idle node become healthy without a request.
const failureTTL = 30 * time.Second

// lastFailure holds the error of the last request, if that has failed. It is safe for concurrent use.
type lastFailure struct{ last atomic.Pointer[failedRequest] }

type failedRequest struct {
	err error
	at  time.Time
}

// record notes the outcome of a request, and returns err.
func (f *lastFailure) record(err error) error {
	isStoreError := errors.As(err, new(*objstore.Error))
	switch {
	case !isStoreError && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)):
		// The caller gave up early.
	case err == nil, errors.Is(err, objstore.ErrNotFound), errors.Is(err, objstore.ErrChanged),
		errors.Is(err, objstore.ErrTooLarge), errors.Is(err, errRetains), vfs.IsCorrupt(err):
		// The store has responded.
		f.last.Store(nil)
	default:
		f.last.Store(&failedRequest{err, time.Now()})
	}
	return err
}

// recent returns the error of the last request, unless that is older than failureTTL.
func (f *lastFailure) recent(now time.Time) error {
	if last := f.last.Load(); last != nil && now.Sub(last.at) < failureTTL {
		return last.err
	}
	return nil
}

// RecentFailure returns a *StoreError if the last write or the last read of the store has failed
// recently.
func (k *Keys) RecentFailure() error {
	now := time.Now()
	return cmp.Or(k.store.writes.recent(now), k.store.reads.recent(now))
}
