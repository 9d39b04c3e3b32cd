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

// maxLoggerWait limits a logger's wait for capacity, because the flush may be waiting for that logger.
const maxLoggerWait = 5 * time.Second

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
// A Writer is safe for concurrent use, but concurrent calls can run its callback concurrently.
// A slog.Handler may write to it, also if it receives the client's warnings or the records of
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
	// The default is 1 s, and a negative value disables it. Set it before the first Write.
	FlushInterval time.Duration

	c    *Client
	each func(Written) error // may be nil

	busy   chan struct{} // a lock for buffer; held while sending, and acquired before mu
	buffer *writeBuffer

	mu        sync.Mutex  // guards the fields below; never held while sending
	waiting   writeQueue  // the operations after those in buffer
	outcomes  []Written   // not yet passed to each
	timer     *time.Timer // nil unless a background flush is scheduled
	isOpen    bool        // the Writer is in c.writers
	hasFailed bool        // the last background flush failed
	hasNewOps bool        // since the last flush began, and not from its requests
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
//
// A call from log or log/slog leaves that flush to the background. It fails if the Writer is full
// and sends nothing for 5 s. If it reports earlier operations as unproven, op is added anyway.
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

	isIdle := w.tryLock()
	if isIdle {
		isAdded, err := w.addToBuffer(ctx, &op)
		w.unlock()
		if isAdded || err != nil {
			return err
		}
	}

	caller := inspectCaller()
	isFromOwnRequest := caller.isRequest && !isIdle
	switch {
	case isFromOwnRequest:
		// Scheduling a flush would make each request cause the next one.
		return w.enqueueFromRequest(op)
	case caller.isLogger:
		return w.enqueueFromLogger(ctx, op, isIdle)
	}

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

// addToBuffer adds op unless a flush must come first. The caller must hold busy.
func (w *Writer) addToBuffer(ctx context.Context, op *BatchOp) (isAdded bool, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.waiting.moveTo(w.buffer); err != nil {
		return false, err
	}

	hasNews := w.hasFailed || len(w.outcomes) > 0
	if hasNews || len(w.waiting.ops) > 0 || !w.buffer.canAdd(op) {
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
	if w.waiting.isFull() {
		return errWriterFull
	}
	w.waiting.push(op)
	return nil
}

// enqueueFromLogger adds op without sending, because a request may log, and would then wait for
// the mutex of the caller's handler.
func (w *Writer) enqueueFromLogger(ctx context.Context, op BatchOp, isIdle bool) (err error) {
	w.mu.Lock()
	outcomes := w.outcomes
	w.outcomes = nil
	w.mu.Unlock()

	// A logger does not repeat a call, so it would lose a record for each flush while no member can sign.
	reported := w.report(outcomes)
	if reported != nil && !errors.Is(reported, ErrUnproven) {
		return reported
	}
	defer func() { err = cmp.Or(err, reported) }()

	w.mu.Lock()
	defer w.mu.Unlock()
	isBufferFull := isIdle && len(outcomes) == 0 && !w.hasFailed
	if isBufferFull || w.waiting.isFull() {
		w.flushSoon(ctx)
	}

	for w.waiting.isFull() {
		if w.waiting.isStalled {
			return errWriterFull
		}
		if err := w.awaitProgress(ctx); err != nil {
			return err
		}
	}
	return w.enqueue(ctx, op)
}

// awaitProgress waits until operations leave the queue, or marks it as stalled. The caller must
// hold mu, which is released meanwhile.
func (w *Writer) awaitProgress(ctx context.Context) error {
	progress := w.waiting.nextProgress()
	w.mu.Unlock()
	select {
	case <-progress:
	case <-ctx.Done():
	case <-time.After(maxLoggerWait):
	}
	w.mu.Lock()

	if err := ctx.Err(); err != nil {
		return withCause(ctx, "waiting for a background flush", err)
	}
	w.waiting.isStalled = w.waiting.progress == progress
	return nil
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
	case w.timer == nil && w.hasFailed:
		w.startTimer(ctx, max(w.FlushInterval, time.Second))
	case w.timer == nil, !w.hasFailed && w.timer.Stop():
		w.startTimer(ctx, 0)
	}
}

func (w *Writer) startTimer(ctx context.Context, delay time.Duration) {
	ctx = context.WithoutCancel(ctx)
	w.timer = time.AfterFunc(delay, func() {
		_ = w.flushUnattended(ctx) // The next Write, Flush or Client.Close reports it.
	})
}

// Flush returns once every operation is durable or rejected. If it fails, the operations without an
// outcome stay in the Writer, and are sent again only after another Write or Flush. After an
// *OutcomeUnknownError, some of them may have been applied, but none is applied twice.
func (w *Writer) Flush(ctx context.Context) error {
	if err := w.lock(ctx); err != nil {
		return err
	}
	failure := w.send(ctx)

	w.mu.Lock()
	outcomes := w.outcomes
	w.outcomes, w.hasFailed = nil, false
	w.setOpen(w.hasNewOps || (failure == nil && len(w.waiting.ops) > 0))
	w.mu.Unlock()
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

	w.mu.Lock()
	isOpen := w.isOpen
	w.mu.Unlock()
	if !isOpen {
		return nil
	}

	err := w.send(ctx)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.hasFailed = err != nil
	if err != nil {
		err = fmt.Errorf("client: flushing %d operations of a Writer: %w", len(w.buffer.keys)+len(w.waiting.ops), err)
	}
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
		w.outcomes = append(w.outcomes, outcomes...)
		if err != nil {
			return err
		}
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

// tryLock acquires busy if it is free, and reports whether it was.
func (w *Writer) tryLock() bool {
	select {
	case w.busy <- struct{}{}:
		return true
	default:
		return false
	}
}

// lock acquires busy. It fails if ctx ends during another flush, or if that flush is the caller.
func (w *Writer) lock(ctx context.Context) error {
	if w.tryLock() {
		return nil
	}
	if inspectCaller().isRequest {
		return errFlushInRequest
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
