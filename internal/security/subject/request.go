package subject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/base/watchdog"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// The time limits of one request to the store.
const (
	readTimeout  = 5 * time.Second
	writeTimeout = 10 * time.Second
	pageTimeout  = 30 * time.Second // for a page of the listing of all keys
)

const (
	// slowTime is how long a caller waits for a store that is failing. A request that its caller
	// abandons after that time also counts as a failure.
	slowTime = time.Second
	// maxRetryDelay is the longest Retry-After that a node's client is made to wait for.
	maxRetryDelay = 5 * time.Second
	// cancelTime is how long a request may take to notice that it was canceled.
	cancelTime = 250 * time.Millisecond
)

// These many requests to the store can be in flight. Changes have their own slots, because they can be
// much slower than reads. The sum is below the limit of an S3 client on its connections, and the slots
// for changes are within objopen.KeyStoreParallel, so a request waits nowhere else.
const (
	readSlots  = 128
	writeSlots = 2 * maxRequests
)

var errHung = errors.New("it does not respond")

// request calls the store, and retries temporary failures. It returns in time even if call ignores
// its context, so call must not share variables with the caller.
func request[T any](ctx context.Context, s *store, slots *quota.Slots, timeout time.Duration, call func(context.Context) (T, error)) (result T, _ error) {
	defer timeline.Begin(ctx, timeline.KeyStore).End()
	ctx, cancel := enforceDeadline(ctx)
	defer cancel()
	retry := s.retry
	if stepwise.IsStepped(ctx) {
		retry.Sleep, retry.Random = stepwise.Sleep, func() float64 { return 0.5 }
	}
	err := retry.Do(ctx, func(ctx context.Context) (err error) {
		result, err = attempt(ctx, s, slots, timeout, call)
		return err
	})
	if errors.Is(err, objstore.ErrNoBucket) {
		err = fmt.Errorf("%w; check erasure.dir or erasure.s3.bucket", err)
	}
	return result, s.wrapError(err)
}

// attempt makes one request. Only requests without a response open the circuit breaker, because
// other failures delay nobody.
func attempt[T any](ctx context.Context, s *store, slots *quota.Slots, timeout time.Duration, call func(context.Context) (T, error)) (zero T, _ error) {
	if stepwise.IsStepped(ctx) {
		// A simulated clock does not advance during a request, so none can hang.
		return call(ctx)
	}
	isProbe, err := s.breaker.Allow(time.Now())
	if err != nil {
		return zero, err
	}
	// The timeout includes the wait for a slot, because the permission for a change is valid only so long.
	queued := time.Now()
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if !isProbe {
		origin := quota.OriginOf(ctx)
		if err := slots.Acquire(waiting, origin, 1); err != nil {
			return zero, s.explainWait(err)
		}
		defer slots.Release(origin, 1)
		// The breaker may have opened during the wait.
		isProbe, err = s.breaker.Allow(time.Now())
		if err != nil {
			return zero, err
		}
	}
	began, parent := time.Now(), ctx
	if isProbe { // it continues without the caller, so that a slow response still closes the breaker
		parent = context.Background()
		waiting, cancel = context.WithTimeout(waiting, slowTime)
		defer cancel()
	}
	result, err := watchdog.Run(waiting, &s.watchdog, cancelTime, func() (T, error) {
		ctx, cancel := context.WithDeadline(parent, queued.Add(timeout))
		defer cancel()
		result, err := call(ctx)
		if err != nil && ctx.Err() != nil { // it ended without a response
			return result, watchdog.ErrAbandoned
		}
		s.breaker.RecordSuccess()
		return result, err
	}, nil)
	if err == watchdog.ErrFull {
		return zero, errHung
	} else if err != watchdog.ErrAbandoned {
		return result, err
	}
	ran, waited := time.Since(began), began.Sub(queued)
	if ran < waited {
		// The queue has used up most of the time, so the store has had no fair chance to respond.
		return zero, s.explainWait(context.Cause(waiting))
	}
	if ran < slowTime {
		return zero, fmt.Errorf("%w in time: %w", errHung, context.Cause(ctx))
	}
	s.breaker.RecordFailure(time.Now(), errHung)
	return zero, errHung
}

// explainWait returns the error of a request whose context has ended with cause, because of a wait for
// a slot.
func (s *store) explainWait(cause error) error {
	if !errors.Is(cause, context.DeadlineExceeded) {
		return cause
	}
	// A store that hangs keeps all slots occupied too.
	return cmp.Or(s.breaker.Failing(time.Now()), fmt.Errorf("%w: %w", ErrBusy, cause))
}

// explainTimeout returns the error of a caller whose context has ended while others worked for it.
func (s *store) explainTimeout(ctx context.Context) error {
	who := quota.OriginOf(ctx).Caller
	if s.writeSlots.IsWaiting(who) || s.readSlots.IsWaiting(who) {
		return s.explainWait(context.Cause(ctx))
	}
	return context.Cause(ctx)
}

// enforceDeadline returns a context that is done at the deadline of ctx. The context of a request may
// have a deadline but no Done channel, to spare a timer.
func enforceDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithDeadline(ctx, deadline)
	}
	return ctx, func() {}
}

// Failing returns a *StoreError while requests fail immediately because the store does not respond.
func (k *Keys) Failing() error { return k.store.wrapError(k.store.breaker.Failing(time.Now())) }
