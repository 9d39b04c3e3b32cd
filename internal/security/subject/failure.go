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
func (f *lastFailure) record(now time.Time, err error) error {
	cause, isStoreError := errors.AsType[*objstore.Error](err)
	switch {
	case err == nil:
		f.last.Store(nil)
	case !isStoreError && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)):
		// The caller gave up early.
	case errors.Is(err, objstore.ErrNotFound) && !(isStoreError && (cause.Op == "list" || cause.Op == "put")),
		errors.Is(err, objstore.ErrChanged), errors.Is(err, objstore.ErrTooLarge), errors.Is(err, errRetains), vfs.IsCorrupt(err):
		// This concerns one object. If a list or a put finds nothing, the store's folder is gone.
	default:
		f.last.Store(&failedRequest{err, now})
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
	now := k.store.now()
	return cmp.Or(k.store.writes.recent(now), k.store.reads.recent(now))
}
