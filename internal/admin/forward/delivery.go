package forward

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// errValuesOutdated ends a watch whose values may have been erased while the receiver was failing.
var errValuesOutdated = errors.New("values with a subject must be read again")

// deliver posts the lines of a feed, and returns the reason why it cannot continue with that feed.
func (f *Forwarder) deliver(ctx context.Context, feed *feed) error {
	// A request that has begun is finished, so that a planned stop sends no line twice.
	draining, cancel := withGrace(ctx, DrainTime)
	defer cancel()

	f.batches.restart(feed)
	for hasFailed := false; ; {
		batch := f.batches.next()

		// After most failures of the watch, the verified lines before it are still delivered. Lost
		// entries are not the ledger's any more, and a signal must not wait for the whole queue.
		mustStop := ctx.Err() != nil || errors.Is(feed.failure(), client.ErrWatchedLostTail)
		if batch == nil || mustStop {
			return cmp.Or(feed.failure(), ctx.Err())
		}

		// This also holds for later batches, whose values have waited in the queue or the connection.
		if hasFailed && slices.ContainsFunc(batch, func(l line) bool { return l.hasSubjectValue }) {
			return errValuesOutdated
		}

		f.monitor.oldest.Store(new(batch[0].time))
		failure := f.opts.Receiver.post(draining, batch)
		hasFailed = hasFailed || failure != nil

		if err := f.handleOutcome(batch, failure); err != nil {
			return err
		}
	}
}

// handleOutcome prepares the request that follows a batch. failure is nil if the batch was accepted.
func (f *Forwarder) handleOutcome(batch []line, failure error) error {
	switch {
	case failure == nil:
		if f.failures > 0 {
			f.opts.Logger.Info("the receiver accepts lines again", "failures", f.failures)
		}
		f.monitor.lines.Add(float64(len(batch)))
		return f.advance(batch)
	case batch[0].position == f.opts.Skip:
		// Any failure suffices, because a shipper can report its sink's rejection as a 5xx.
		f.opts.Logger.Warn("skipping a line because of --skip", "id", f.opts.Skip, "error", failure)
		return f.advance(batch)
	case isAboutContent(failure) && len(batch) > 1:
		f.batches.halve(batch)
		return nil
	}

	f.failures++
	f.isLineRejected = f.isLineRejected || isAboutContent(failure)
	f.monitor.reportUndelivered(batch, failure)

	// A receiver that is down must not keep the operator from learning of a failed proof.
	select {
	case <-time.After(delayAfter(failure, f.failures)):
		return nil
	case <-f.batches.feed.ended:
		return f.batches.feed.err
	}
}

// advance saves the position after a batch, and removes the batch from the queue.
func (f *Forwarder) advance(batch []line) error {
	reached := f.saved
	reached.Position = batch[len(batch)-1].position
	reached.Ledger = f.ledgerName()
	if err := f.file.save(reached); err != nil {
		return err
	}
	f.saved, f.hasFile = reached, true

	f.batches.accept(batch)
	if f.batches.isEmpty() {
		f.monitor.oldest.Store(nil)
	}

	if f.isLineRejected {
		// The batches were halved to find that line, and not because of their size.
		f.batches.resetLimit()
	}
	f.failures, f.isLineRejected = 0, false
	return nil
}

// delayAfter returns the wait before a request that has failed with err is repeated.
func delayAfter(err error, failures int) time.Duration {
	if response, isResponse := errors.AsType[*statusError](err); isResponse {
		return max(retryDelay(failures), response.retryAfter)
	}
	return retryDelay(failures)
}

// withGrace returns a context that is done some time after parent.
func withGrace(parent context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		_ = backoff.Sleep(ctx, grace) // It fails only if ctx is done already.
		cancel()
	})

	return ctx, func() {
		stop()
		cancel()
	}
}
