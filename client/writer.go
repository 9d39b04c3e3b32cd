package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// MaxWriterValueBytes is the largest value that a Writer accepts. Encoded in base64 with its key,
// it fits the 64 MiB limit of a stream operation.
const MaxWriterValueBytes = 47 << 20

// Written is the outcome of one operation of a Writer.
type Written struct {
	Key     string
	Receipt Receipt
	// Err is an *Error if the ledger or a proxy rejected the operation. If an earlier attempt may still
	// be applied, an *OutcomeUnknownError wraps it.
	Err error
}

// A Writer writes many operations in few requests. Each operation succeeds or fails independently,
// and successful ones are durable and applied in order.
//
// Every operation has an idempotency key. After a lost connection or leader, operations with an
// unknown outcome are resent and applied once. If the ledger may have forgotten their idempotency
// keys by then (see [GeneratedKeyRetention]), each is reported with an *OutcomeUnknownError instead.
// A Writer is not safe for concurrent use.
// With Options.Verifiers, its receipts and rejections are checked like those of Put without Prove.
//
// If a proxy rejects a request with status 413, the Writer halves its requests. An operation that is
// too large by itself fails with that status.
//
// A slog.Handler may write to a Writer, also if it receives the client's own warnings. The
// functions in Options that make a request, such as HTTPClient and Credentials, must not.
//
// Call Flush or [Client.Close] before the program exits.
type Writer struct {
	// UnlessErased rejects a put with CodeSubjectErased if it names a subject that was ever erased,
	// even while the put is in flight. Set it before the first Write.
	UnlessErased bool
	// FlushInterval is how long an operation stays buffered before the Writer sends it in the
	// background. The next Write or Flush reports the outcomes, and repeats a request that failed.
	// The default is 1 s, and a negative value disables it. Set it before the first Write.
	FlushInterval time.Duration

	c    *Client
	each func(Written) error // may be nil

	busy      chan struct{} // a lock for the fields below; held while sending
	buffer    *writeBuffer
	outcomes  []Written   // not yet passed to each
	timer     *time.Timer // nil unless a background flush is scheduled
	isOpen    bool        // the Writer is in c.writers
	hasFailed bool        // the last background flush failed
}

// NewWriter returns a Writer. The callback, each, receives the outcome of every operation, in
// order, during Write and Flush. Those methods return the callback's first error. If the callback
// is nil, they return the first rejection, and each unknown outcome with its operation's key.
func (c *Client) NewWriter(each func(Written) error) *Writer {
	return &Writer{c: c, each: each, busy: make(chan struct{}, 1), buffer: newWriteBuffer(c)}
}

// Write adds an operation, which is durable after the next Flush at the latest. It may first flush
// earlier operations; if that fails, op is not added, so repeat the call. Write does not retain
// op.Value. It returns ErrClosed once an embedded ledger is closed.
func (w *Writer) Write(ctx context.Context, op BatchOp) error {
	if len(op.Value) > MaxWriterValueBytes { // It would fail every stream and block all later operations.
		return fmt.Errorf("client: a Writer accepts values of up to %d MiB, but the value of %q has %d bytes", MaxWriterValueBytes>>20, op.Key, len(op.Value))
	}
	if op.Op == OpAdd {
		return fmt.Errorf("client: a Writer cannot add to %q; use Add or Batch", op.Key)
	}
	if err := cmp.Or(checkSubject(op.Subject), op.checkAdd()); err != nil {
		return err
	}
	if err := w.lock(ctx); err != nil {
		return err
	}
	if w.hasFailed || len(w.outcomes) > 0 || !w.buffer.canAdd(&op) {
		w.unlock()
		if err := w.Flush(ctx); err != nil {
			return err
		}
		if err := w.lock(ctx); err != nil {
			return err
		}
	}
	defer w.unlock()
	w.setOpen(true) // From here on, a concurrent Client.Close flushes op.
	if w.c.isReleased.Load() {
		return ErrClosed
	}
	if w.timer == nil && w.FlushInterval >= 0 {
		ctx := context.WithoutCancel(ctx)
		w.timer = time.AfterFunc(cmp.Or(w.FlushInterval, time.Second), func() {
			_ = w.flushUnattended(ctx) // The next Write, Flush or Client.Close reports it.
		})
	}
	return w.buffer.add(&op)
}

// Flush returns once every operation is durable or rejected. If it fails, the operations without an
// outcome stay in the Writer, and are sent again only after another Write or Flush. After an
// *OutcomeUnknownError, some of them may have been applied, but none is applied twice.
func (w *Writer) Flush(ctx context.Context) error {
	if err := w.lock(ctx); err != nil {
		return err
	}
	failure := w.send(ctx)
	outcomes := w.outcomes
	w.outcomes, w.hasFailed = nil, false
	w.setOpen(false)
	w.unlock() // The callback may use the Writer.
	err := w.report(outcomes)
	if failure != nil && err != nil {
		return errors.Join(failure, err)
	}
	return cmp.Or(failure, err)
}

// report passes outcomes to the callback, and returns the error that NewWriter describes.
func (w *Writer) report(outcomes []Written) (err error) {
	if w.each != nil {
		for _, o := range outcomes {
			err = cmp.Or(err, w.each(o))
		}
		return err
	}

	rejected, unknown := findFailures(outcomes)
	if unknown == nil {
		return rejected.Err
	}
	return errors.Join(unknown, rejected.Err)
}

// flushUnattended sends the buffered operations from any goroutine, and so does not call the
// callback. It returns the failures that the Writer's user has not seen.
func (w *Writer) flushUnattended(ctx context.Context) error {
	w.busy <- struct{}{}
	defer w.unlock()
	if !w.isOpen {
		return nil
	}
	err := w.send(ctx)
	w.hasFailed = err != nil
	if err != nil {
		err = fmt.Errorf("client: flushing %d operations of a Writer: %w", len(w.buffer.keys), err)
	}
	rejected, unknown := findFailures(w.outcomes)
	if unknown != nil {
		err = errors.Join(err, unknown)
	}
	if rejected.Err != nil {
		err = errors.Join(err, fmt.Errorf("client: a Writer's operation on %q was rejected: %w", rejected.Key, rejected.Err))
	}
	w.setOpen(err != nil)
	return err
}

// findFailures returns the first rejected operation, if any. The error names every operation with an
// unknown outcome, because each of those needs a look at the ledger.
func findFailures(outcomes []Written) (rejected Written, unknown error) {
	var all []error
	for _, o := range outcomes {
		switch {
		case errors.As(o.Err, new(*OutcomeUnknownError)):
			all = append(all, fmt.Errorf("client: a Writer's operation on %q: %w", o.Key, o.Err))
		case o.Err != nil && rejected.Err == nil:
			rejected = o
		}
	}
	return rejected, errors.Join(all...)
}

// send sends the buffered operations and keeps their outcomes. The caller must hold the lock.
func (w *Writer) send(ctx context.Context) error {
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}

	w.c.notifier.hold()
	defer w.c.notifier.releaseInBackground()

	outcomes, err := w.buffer.sendAll(ctx, w.UnlessErased)
	w.outcomes = append(w.outcomes, outcomes...)
	return err
}

// setOpen records whether Client.Close has anything to send or report for w. The caller must hold
// the lock.
func (w *Writer) setOpen(isOpen bool) {
	if !isOpen {
		w.c.writers.Delete(w)
	} else if !w.isOpen {
		w.c.writers.Store(w, nil)
	}
	w.isOpen = isOpen
}

// lock acquires the lock. It fails only if ctx ends while a background flush is in progress.
func (w *Writer) lock(ctx context.Context) error {
	select {
	case w.busy <- struct{}{}:
		return nil
	default:
	}
	select {
	case w.busy <- struct{}{}:
		return nil
	case <-ctx.Done():
		return &OutcomeUnknownError{Err: withCause(ctx, "waiting for a background flush", ctx.Err())}
	}
}

func (w *Writer) unlock() { <-w.busy }

// flushWriters flushes the client's Writers, and returns the failures that they have not reported.
func (c *Client) flushWriters() (err error) {
	for w := range c.writers.Range {
		err = errors.Join(err, w.(*Writer).flushUnattended(context.Background()))
	}
	return err
}
