package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// MaxWriterValueBytes is the largest value that a Writer accepts. Encoded in base64 with its key,
// it fits the 64 MiB limit of a stream operation.
const MaxWriterValueBytes = 47 << 20

var (
	errWriterFull     = errors.New("client: the operation was not added, because the Writer is full and its flush makes no progress")
	errFlushInRequest = errors.New("client: a Writer cannot be flushed from within its own request; call only Write there")
)

// Written is the outcome of one operation of a Writer.
type Written struct {
	Key     string
	Receipt Receipt
	// Err is an *Error if the ledger or a proxy rejected the operation. If an earlier attempt may still
	// be applied, an *OutcomeUnknownError wraps it. It matches ErrUnproven if only the proof is missing.
	Err error
}

// A Writer writes many operations in few requests. Each operation succeeds or fails independently,
// and successful ones are durable and applied in order.
//
// Every operation has an idempotency key. After a lost connection or leader, operations with an
// unknown outcome are resent and applied once. If the ledger may have forgotten their idempotency
// keys by then (see [GeneratedKeyRetention]), each is reported with an *OutcomeUnknownError instead.
//
// With Options.Verifiers, the entries of each request are proven together, and [Receipt].Proven is
// set. If their proof is missing, each operation is reported once with an *OutcomeUnknownError that
// matches [ErrUnproven], and leaves the Writer. Options.UnprovenWrites turns those proofs off.
//
// If a proxy rejects a request with status 413, the Writer halves its requests. An operation that is
// too large by itself fails with that status.
//
// A Writer is safe for concurrent use, and runs its callback on one goroutine at a time.
// A logging handler may write to it, also if it receives the client's warnings or the records of
// functions in Options, such as HTTPClient and Credentials. An operation that the Writer's own
// request adds causes no request: it is sent with the next flush.
//
// Call Flush or [Client.Close] before the program exits.
type Writer struct {
	// UnlessErased rejects a put with CodeSubjectErased if it names a subject that was ever erased,
	// even while the put is in flight. Set it before the first Write.
	UnlessErased bool
	// FlushInterval is how long an operation stays buffered before the Writer sends it in the
	// background. The next Write or Flush reports the outcomes, and repeats a request that failed.
	// The default is 1 s. With a negative value, nothing is sent in the background, and Write flushes
	// a full buffer itself, which does not suit a logging handler. Set it before the first Write.
	FlushInterval time.Duration

	c    *Client
	each func(Written) error // may be nil

	reporting writerLock // held while outcomes are passed to each; acquired before busy
	busy      writerLock // guards buffer; held while sending, and acquired before mu
	buffer    *writeBuffer

	mu          sync.Mutex  // guards the fields below; never held while sending
	waiting     writeQueue  // the operations after those in buffer
	outcomes    []Written   // not yet reported; only failures if each is nil
	unproven    int         // how many of outcomes match ErrUnproven
	callbackErr error       // the first that each has returned in the background since the last Flush
	timer       *time.Timer // nil unless a background flush is scheduled
	isOpen      bool        // the Writer is in c.writers
	failure     error       // of the last background flush
	hasNewOps   bool        // since the last flush began, and not from its requests
}

// NewWriter returns a Writer. The callback, each, receives the outcome of every operation, in
// order, during Write and Flush. Those methods return the callback's first error. If the callback
// is nil, they return the first rejection, and each unknown outcome with its operation's key.
//
// A Write from a known logging library starts the callback on another goroutine, so that the callback can
// log, and the next Flush returns its error. Those are log, log/slog, zap, logrus, zerolog, hclog, klog and
// Go kit's log. Behind another logger, the callback must not wait for that logger.
func (c *Client) NewWriter(each func(Written) error) *Writer {
	return &Writer{c: c, each: each, reporting: make(writerLock, 1), busy: make(writerLock, 1), buffer: newWriteBuffer(c)}
}

// Write adds an operation, which is durable after the next Flush at the latest. After an error, op is
// not added, so repeat the call. Write does not retain op.Value. It returns ErrClosed once an embedded
// ledger is closed.
//
// Write leaves all sending to the background, and waits only if the Writer is full. It then fails if the
// last flush has failed or, when called from a known logging library, if nothing is sent for 5 s.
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

	isIdle := w.busy.tryAcquire()
	if isIdle {
		isAdded, err := w.addToBuffer(ctx, &op)
		w.busy.release()
		if isAdded || err != nil {
			return err
		}
	}

	caller := inspectCaller()
	switch {
	case caller.isRequest && !isIdle:
		// Scheduling a flush would make each request cause the next one.
		return w.enqueueFromRequest(op)
	case w.FlushInterval < 0 && !caller.isLogger:
		return w.flushAndEnqueue(ctx, op, isIdle)
	}

	// The caller may hold a logger's mutex, which a request may need, so it must not send.
	if err := w.reportInWrite(caller); err != nil {
		return err
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.awaitSpace(ctx, &op, caller); err != nil {
		return err
	}
	return w.enqueue(ctx, op)
}

// addToBuffer adds op unless a flush must come first. The caller must hold busy.
func (w *Writer) addToBuffer(ctx context.Context, op *BatchOp) (isAdded bool, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.waiting.moveTo(w.buffer); err != nil {
		return false, err
	}

	if len(w.waiting.ops) > 0 || !w.buffer.canAdd(op) {
		if w.FlushInterval >= 0 {
			w.flushSoon(ctx)
		}
		return false, nil
	}
	if w.failure != nil || w.hasNews() {
		return false, nil
	}

	if err := w.scheduleFlush(ctx); err != nil {
		return false, err
	}
	return true, w.buffer.add(op)
}

// enqueue adds op after all other operations. The caller must hold mu.
func (w *Writer) enqueue(ctx context.Context, op BatchOp) error {
	if err := w.scheduleFlush(ctx); err != nil {
		return err
	}
	w.waiting.push(op)
	return nil
}

// enqueueFromRequest adds op without waiting for the flush, which is the caller.
func (w *Writer) enqueueFromRequest(op BatchOp) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.waiting.isFull() && !w.waiting.hasReserveFor(&op) {
		return errWriterFull
	}
	w.waiting.push(op)
	return nil
}

// flushAndEnqueue adds op to a Writer that has no background flushes.
func (w *Writer) flushAndEnqueue(ctx context.Context, op BatchOp, isIdle bool) error {
	w.mu.Lock()
	mustFlush := isIdle || w.waiting.isFull()
	w.mu.Unlock()
	if mustFlush {
		if err := w.Flush(ctx); err != nil {
			return err
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	return w.enqueue(ctx, op)
}

// awaitSpace returns nil once op may be queued. No wait for a log record is unlimited, because the flush
// may be waiting for the caller's logger. The caller must hold mu, which is released meanwhile.
func (w *Writer) awaitSpace(ctx context.Context, op *BatchOp, caller writerCaller) error {
	for w.waiting.isFull() {
		w.flushSoon(ctx)
		if w.failure != nil {
			return w.failure
		}

		if caller.isLogger && w.waiting.isStalled {
			return errWriterFull
		}

		limit := reserveInterval
		if caller.isLogger {
			limit = maxLoggerWait
		}
		hasProgressed := w.awaitProgress(ctx, limit)

		switch {
		case ctx.Err() != nil:
			return withCause(ctx, "waiting for a background flush", ctx.Err())
		case caller.isLogger:
			w.waiting.isStalled = !hasProgressed
		case !hasProgressed && w.waiting.hasReserveFor(op):
			// A slow flush must not fail a bulk load. If the caller is another logger, this frees its mutex.
			return nil
		}
	}
	return nil
}

// awaitProgress reports whether operations leave the queue, or a flush fails, within limit. The caller
// must hold mu, which is released meanwhile.
func (w *Writer) awaitProgress(ctx context.Context, limit time.Duration) bool {
	progress := w.waiting.nextProgress()
	w.mu.Unlock()
	select {
	case <-progress:
	case <-ctx.Done():
	case <-time.After(limit):
	}
	w.mu.Lock()
	return w.waiting.progress != progress
}

// scheduleFlush arranges the flush of an operation that is about to be added. The caller must hold mu.
func (w *Writer) scheduleFlush(ctx context.Context) error {
	w.setOpen(true) // From here on, a concurrent Client.Close flushes the operation.
	if w.c.isReleased.Load() {
		return ErrClosed
	}

	w.hasNewOps = true
	if w.timer == nil && w.FlushInterval >= 0 {
		w.startTimer(ctx, cmp.Or(w.FlushInterval, time.Second))
	}
	return nil
}

// flushSoon starts a background flush, unless one is about to begin. During an outage, it keeps the
// usual interval. The caller must hold mu.
func (w *Writer) flushSoon(ctx context.Context) {
	w.setOpen(true)
	switch {
	case w.timer == nil && w.failure != nil:
		w.startTimer(ctx, max(w.FlushInterval, time.Second))
	case w.timer == nil, w.failure == nil && w.timer.Stop():
		w.startTimer(ctx, 0)
	}
}

func (w *Writer) startTimer(ctx context.Context, delay time.Duration) {
	ctx = context.WithoutCancel(ctx)
	w.timer = time.AfterFunc(delay, func() { w.flushInBackground(ctx) })
}

// flushInBackground warns when flushes begin to fail, because Write accepts operations until the Writer is full.
func (w *Writer) flushInBackground(ctx context.Context) {
	before := w.lastFailure()
	_ = w.flushUnattended(ctx) // The next Flush or Client.Close reports it.

	after := w.lastFailure()
	if before == nil && after != nil {
		w.c.warn(after.Error())
	}
}

func (w *Writer) lastFailure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.failure
}

// Flush returns once every operation is durable or rejected. If it fails, the operations without an
// outcome stay in the Writer, and are sent again only after another Write or Flush. After an
// *OutcomeUnknownError, some of them may have been applied, but none is applied twice.
func (w *Writer) Flush(ctx context.Context) error {
	// A callback that calls Flush runs under its own caller's lock.
	if w.reporting.tryAcquire() {
		defer w.reporting.release()
	} else if !inspectCaller().isCallback {
		if err := w.reporting.await(ctx); err != nil {
			return err
		}
		defer w.reporting.release()
	}

	if err := w.busy.await(ctx); err != nil {
		return err
	}
	failure := w.send(ctx)

	w.mu.Lock()
	outcomes, earlier := w.takeOutcomes(), w.callbackErr
	w.failure, w.callbackErr = nil, nil
	w.setOpen(w.hasNewOps || (failure == nil && len(w.waiting.ops) > 0))
	w.mu.Unlock()
	w.busy.release() // The callback may use the Writer.

	err := cmp.Or(earlier, w.report(outcomes))
	if failure != nil && err != nil {
		return errors.Join(failure, err)
	}
	return cmp.Or(failure, err)
}

// flushUnattended sends the buffered operations from any goroutine, and so does not call the
// callback. It returns the failures that the Writer's user has not seen.
func (w *Writer) flushUnattended(ctx context.Context) error {
	w.busy <- struct{}{}
	defer w.busy.release()

	w.mu.Lock()
	isOpen := w.isOpen
	w.mu.Unlock()
	if !isOpen {
		return nil
	}

	err := w.send(ctx)

	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		err = fmt.Errorf("client: flushing %d operations of a Writer: %w", len(w.buffer.keys)+len(w.waiting.ops), err)
		w.failure = err
		w.waiting.signalProgress()
	}

	err = errors.Join(err, w.callbackErr)
	rejected, unknown := findFailures(w.outcomes)
	if unknown != nil {
		err = errors.Join(err, unknown)
	}
	if rejected.Err != nil {
		err = errors.Join(err, fmt.Errorf("client: a Writer's operation on %q was rejected: %w", rejected.Key, rejected.Err))
	}
	w.setOpen(err != nil || len(w.waiting.ops) > 0)
	return err
}

// send sends the operations that were added so far, and keeps their outcomes. Later ones could
// keep it from ever ending. The caller must hold busy.
func (w *Writer) send(ctx context.Context) error {
	w.c.notifier.hold()
	defer w.c.notifier.releaseInBackground()

	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
	w.hasNewOps = false

	unsent := len(w.buffer.keys) + len(w.waiting.ops)
	for unsent > 0 {
		// An operation that was added behind a failed request is sent separately by sendAll.
		if err := w.waiting.moveTo(w.buffer); err != nil {
			return err
		}

		outcomes, err := w.sendBuffer(ctx)
		w.keepOutcomes(outcomes)
		if err != nil {
			return err
		}
		w.failure = nil
		unsent -= len(outcomes)
	}
	return nil
}

// sendBuffer sends the buffer. The caller must hold busy and mu, and mu is released meanwhile.
func (w *Writer) sendBuffer(ctx context.Context) ([]Written, error) {
	w.mu.Unlock()
	defer w.mu.Lock()
	return w.buffer.sendAll(ctx, w.UnlessErased)
}

// setOpen records whether Client.Close has anything to send or report for w. The caller must hold
// mu.
func (w *Writer) setOpen(isOpen bool) {
	if !isOpen {
		w.c.writers.Delete(w)
	} else if !w.isOpen {
		w.c.writers.Store(w, nil)
	}
	w.isOpen = isOpen
}

// A writerLock is a lock of a Writer whose wait can be cancelled. Its capacity is 1.
type writerLock chan struct{}

// tryAcquire acquires l if it is free, and reports whether it was.
func (l writerLock) tryAcquire() bool {
	select {
	case l <- struct{}{}:
		return true
	default:
		return false
	}
}

// await acquires l. It fails if ctx ends during another flush, or if that flush is the caller.
func (l writerLock) await(ctx context.Context) error {
	if l.tryAcquire() {
		return nil
	}
	if inspectCaller().isRequest {
		return errFlushInRequest
	}

	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		return &OutcomeUnknownError{Err: withCause(ctx, "waiting for a background flush", ctx.Err())}
	}
}

func (l writerLock) release() { <-l }

// flushWriters flushes the client's Writers, and returns the failures that they have not reported.
func (c *Client) flushWriters() (err error) {
	for w := range c.writers.Range {
		err = errors.Join(err, w.(*Writer).flushUnattended(context.Background()))
	}
	return err
}
