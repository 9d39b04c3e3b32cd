package client

import (
	"cmp"
	"errors"
	"fmt"
)

// This file passes the outcomes of a Writer to its user.

// keepOutcomes stores outcomes until they are reported. The caller must hold mu.
func (w *Writer) keepOutcomes(outcomes []Written) {
	for _, o := range outcomes {
		if errors.Is(o.Err, ErrUnproven) {
			w.unproven++
		}
		if o.Err != nil || w.each != nil {
			w.outcomes = append(w.outcomes, o)
		}
	}
}

// takeOutcomes removes and returns the stored outcomes. The caller must hold mu.
func (w *Writer) takeOutcomes() []Written {
	outcomes := w.outcomes
	w.outcomes, w.unproven = nil, 0
	return outcomes
}

// hasNews reports whether Write has outcomes to report. The caller must hold mu.
func (w *Writer) hasNews() bool {
	if w.each != nil {
		return len(w.outcomes) > 0
	}

	// Unproven operations wait for Flush as long as memory allows. A logger does not repeat a failed Write,
	// and would lose a record for each request while no member can sign.
	return len(w.outcomes) > w.unproven || w.unproven >= maxWaitingOps
}

// reportInWrite reports the outcomes of background flushes, unless another call is reporting earlier ones.
func (w *Writer) reportInWrite(caller writerCaller) error {
	w.mu.Lock()
	if !w.hasNews() || !w.reporting.tryAcquire() {
		w.mu.Unlock()
		return nil
	}
	outcomes := w.takeOutcomes()
	w.mu.Unlock()

	if caller.isLogger && w.each != nil {
		// A callback that logs would wait for the mutex that its own goroutine holds.
		go w.reportInBackground(outcomes)
		return nil
	}

	defer w.reporting.release()
	return w.report(outcomes)
}

// reportInBackground keeps the callback's error for Flush and Client.Close, and releases reporting.
func (w *Writer) reportInBackground(outcomes []Written) {
	defer w.reporting.release()
	err := w.report(outcomes)
	if err == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.callbackErr = cmp.Or(w.callbackErr, err)
	w.setOpen(true)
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
