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

// request asks the store for a range, and again within bounds when it fails.
func (r *Ranges) request(ctx context.Context, o *SealedObject, off, n int64) ([]byte, error) {
	for try := 1; ; try++ {
		if wait, err := r.circuit.allow(o.Name, r.opts.Now()); err != nil {
			r.metrics.rejected.Inc()
			return nil, &UnavailableError{Object: o.Name, RetryAfter: wait, Err: err}
		}
		var data []byte
		err := r.inTurn(ctx, o, func() (err error) {
			data, err = r.hedged(ctx, o, off, n)
			return err
		})
		if err = r.judge(o, err); err == nil {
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

// A tenth of the reads that succeed may be tried again, and maxRetries at once after a quiet time.
const (
	retryShare = 0.1
	maxRetries = 10
	maxHedges  = 4
)

// judge makes of the store's error what a reader gets, and tells the circuit.
func (r *Ranges) judge(o *SealedObject, err error) error {
	switch {
	case err == nil:
		r.circuit.worked(o.Name)
		return nil
	case errors.As(err, new(*vfs.CorruptError)):
		r.circuit.worked(o.Name) // the store is there, the object is not
		return err
	case r.ctx.Err() != nil:
		return &UnavailableError{Object: o.Name, Err: errClosed}
	}
	u := Unavailable(o.Name, err)
	if !errors.Is(err, errCrowded) {
		r.circuit.failed(o.Name, r.opts.Now(), u.Err)
	}
	if u.Timeout {
		r.metrics.timeouts.Inc()
	} else {
		r.metrics.failures.Inc()
	}
	return u
}

// ended is the error of a read whose time is over, or which Close ended.
func (r *Ranges) ended(ctx context.Context, o *SealedObject) error {
	if r.ctx.Err() != nil {
		return &UnavailableError{Object: o.Name, Err: errClosed}
	}
	return Unavailable(o.Name, Ended("get", o.Name, ctx.Err()))
}

// errCrowded: a request ran out of time because of the others that were under way, which says nothing of the store.
var errCrowded = errors.New("too many requests are under way")

// inTurn has a request made once there is a slot for it, which the request gives back. One that had less time than it
// waited for that, and was late, is errCrowded.
func (r *Ranges) inTurn(ctx context.Context, o *SealedObject, request func() error) error {
	begun := r.opts.Now()
	err := r.slot(ctx, o)
	if err != nil {
		return err
	}
	asked := r.opts.Now()
	err = request()
	if errors.Is(err, context.DeadlineExceeded) && r.opts.Now().Sub(asked) < asked.Sub(begun) {
		err = Ended("get", o.Name, fmt.Errorf("%w: %w", errCrowded, context.DeadlineExceeded))
	}
	return err
}

// slot waits for a slot, which attempt gives back.
func (r *Ranges) slot(ctx context.Context, o *SealedObject) error {
	select {
	case r.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return Ended("get", o.Name, fmt.Errorf("%w: %w", errCrowded, ctx.Err()))
	}
}

// attempt makes one request, and gives the caller's slot back. What it returns lies in room, if that is large enough.
func (r *Ranges) attempt(ctx context.Context, o *SealedObject, off, n int64, room []byte) ([]byte, error) {
	defer func() { <-r.slots }()
	begun := r.opts.Now()
	data, err := r.get(ctx, o, off, n, room)
	if took := r.opts.Now().Sub(begun); n <= sampledBytes && (err == nil || errors.Is(ctx.Err(), context.Canceled)) {
		r.recent.add(took) // one that lost against its hedge took at least so long
	}
	r.metrics.requests.Inc()
	r.metrics.bytes.Add(float64(len(data)))
	return data, err
}

// get makes one request and reads its body.
func (r *Ranges) get(ctx context.Context, o *SealedObject, off, n int64, room []byte) (data []byte, err error) {
	body, err := GetSealed(ctx, r.store, o, off, n)
	if err != nil {
		return nil, err
	}
	defer func() {
		if cerr := body.Close(); err == nil && cerr != nil {
			data, err = nil, cerr
		}
	}()
	data = slices.Grow(room[:0], int(n))[:n]
	if _, err := io.ReadFull(body, data); err != nil {
		return nil, cut(o.Name, err)
	}
	return data, nil
}
