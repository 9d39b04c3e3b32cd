package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

// fetchWithRetry reads a range from the store, with a limited number of retries.
func (r *Ranges) fetchWithRetry(ctx context.Context, o *SealedObject, off, n int64) ([]byte, error) {
	for try := 1; ; try++ {
		if wait, err := r.circuit.allowRequest(o.Name, r.opts.Now()); err != nil {
			r.metrics.rejected.Inc()
			return nil, &UnavailableError{Object: o.Name, RetryAfter: wait, Err: err}
		}
		var data []byte
		err := r.withSlot(ctx, o, func() (err error) {
			data, err = r.readHedged(ctx, o, off, n)
			return err
		})
		if err = r.recordOutcome(o, err); err == nil {
			r.hedges.Succeeded()
			r.retries.Succeeded()
			return data, nil
		}
		var u *UnavailableError
		if !errors.As(err, &u) {
			return nil, err
		}
		after, again := Temporary(u.Err)
		pause := Backoff{Base: 50 * time.Millisecond, Max: maxPause}.Delay(try, after, r.opts.Random())
		deadline, _ := ctx.Deadline()
		if !again || try >= r.opts.Attempts || time.Until(deadline) <= pause || !r.retries.Take() {
			return nil, err
		}
		r.metrics.retried.Inc()
		if r.opts.Sleep(ctx, pause) != nil {
			return nil, err
		}
	}
}

// Each successful read earns a tenth of a retry, up to a burst of maxRetries.
const (
	retryShare = 0.1
	maxRetries = 10
	maxHedges  = 4
)

// recordOutcome updates the circuit breaker and converts a store error to the error that readers
// see.
func (r *Ranges) recordOutcome(o *SealedObject, err error) error {
	switch {
	case err == nil:
		r.circuit.recordSuccess(o.Name)
		return nil
	case errors.As(err, new(*vfs.CorruptError)), errors.Is(err, ErrSwept):
		r.circuit.recordSuccess(o.Name) // the store is up; only the object is bad or gone
		return err
	case r.ctx.Err() != nil:
		return &UnavailableError{Object: o.Name, Err: errClosed}
	}
	u := Unavailable(o.Name, err)
	if !errors.Is(err, ErrQueued) {
		r.circuit.recordFailure(o.Name, r.opts.Now(), u.Err)
	}
	if u.Timeout {
		r.metrics.timeouts.Inc()
	} else {
		r.metrics.failures.Inc()
	}
	return u
}

// canceledError returns the error for a read that timed out or was canceled by Close.
func (r *Ranges) canceledError(ctx context.Context, o *SealedObject) error {
	if r.ctx.Err() != nil {
		return &UnavailableError{Object: o.Name, Err: errClosed}
	}
	return Unavailable(o.Name, ContextError("get", o.Name, ctx.Err()))
}

// ErrQueued means that a request timed out because it waited behind other requests. It does not
// count as a store failure.
var ErrQueued = errors.New("too many requests in flight")

// withSlot acquires a slot and calls request, which must release the slot. If the request times out
// after running for less time than it was queued, the error is ErrQueued.
func (r *Ranges) withSlot(ctx context.Context, o *SealedObject, request func() error) error {
	begun := r.opts.Now()
	err := r.acquireSlot(ctx, o)
	if err != nil {
		return err
	}
	sent := r.opts.Now()
	err = request()
	if errors.Is(err, context.DeadlineExceeded) && r.opts.Now().Sub(sent) < sent.Sub(begun) {
		err = ContextError("get", o.Name, fmt.Errorf("%w: %w", ErrQueued, context.DeadlineExceeded))
	}
	return err
}

// acquireSlot waits for a slot, which attemptRead releases.
func (r *Ranges) acquireSlot(ctx context.Context, o *SealedObject) error {
	select {
	case r.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ContextError("get", o.Name, fmt.Errorf("%w: %w", ErrQueued, ctx.Err()))
	}
}

// attemptRead makes one request and releases the caller's slot. The result uses buf if it is large
// enough.
func (r *Ranges) attemptRead(ctx context.Context, o *SealedObject, off, n int64, buf []byte) ([]byte, error) {
	defer func() { <-r.slots }()
	begun := r.opts.Now()
	data, err := r.getRange(ctx, o, off, n, buf)
	if took := r.opts.Now().Sub(begun); n <= sampledBytes && (err == nil || errors.Is(ctx.Err(), context.Canceled)) {
		r.recent.add(took) // a lower bound if the request lost to its hedge
	}
	r.metrics.requests.Inc()
	r.metrics.bytes.Add(float64(len(data)))
	return data, err
}

// getRange makes one request and reads its body.
func (r *Ranges) getRange(ctx context.Context, o *SealedObject, off, n int64, buf []byte) (data []byte, err error) {
	body, err := GetSealed(ctx, r.store, o, off, n)
	if err != nil {
		return nil, err
	}
	defer func() {
		if cerr := body.Close(); err == nil && cerr != nil {
			data, err = nil, cerr
		}
	}()
	data = slices.Grow(buf[:0], int(n))[:n]
	if _, err := io.ReadFull(body, data); err != nil {
		return nil, bodyError(o.Name, err)
	}
	return data, nil
}
