package dishonest

import (
	"errors"
	"fmt"
	"slices"
)

// A failureTrial is one call under a failurePlan, with all that the oracle needs to judge its result.
type failureTrial struct {
	*failureSearch
	call        Call
	transport   Transport
	plan        *failurePlan
	sizeAtStart uint64
	clocks      string // the kind of the suspension, if there was one
}

// countApplied returns how often the write of a key was applied. No other write has that key.
func (tr *failureTrial) countApplied(key string) int {
	return len(tr.ledger.entries[tr.sizeAtStart:].versions(key))
}

// judge returns an error if the call, or a concurrent part of it, has broken a rule.
func (tr *failureTrial) judge(c Call, r Result) error {
	var errs []error
	switch c.Op {
	case Concurrent:
		for i, part := range c.Calls {
			errs = append(errs, tr.judge(part, r.Results[i]))
		}
	case Buffer:
		for _, w := range c.Writes {
			errs = append(errs, tr.judgeBuffered(w.Key, r))
		}
	case Pay:
		for i, transfer := range c.Transfers {
			failure := r.Failure
			if failure.Error == "" {
				failure = r.Outcomes[i].Failure
			}
			errs = append(errs, tr.judgeTransfer(transfer, failure))
		}
	case Reserve, Capture, Void:
		failure := r.Failure
		if failure.Error == "" {
			failure = r.Outcomes[0].Failure
		}
		return tr.judgeTransfer(c.holdTransfer(), failure)
	default:
		for _, w := range c.Writes {
			errs = append(errs, tr.judgeReport(w.Key, r.Failure))
		}
		if errors.Join(errs...) == nil && c.takesKey() && r.Error != "" {
			return tr.judgeRepeat(c, r.Failure)
		}
	}
	return errors.Join(errs...)
}

// looksRejected reports whether a client may take the write for one that was not applied, although it was.
func (tr *failureTrial) looksRejected(f *fate) bool {
	hasHiddenRetry := f.gotHiddenRetry || (tr.transport.hidesRetries() && f.gotErrorResponse)
	return rejectedByProxy.excuses(f.gotProxyRejection) || hiddenRetry.excuses(hasHiddenRetry)
}

// judgeOnce checks that the write of a key was applied at most once.
func (tr *failureTrial) judgeOnce(key string) error {
	count := tr.countApplied(key)
	if count > 1 && !tr.mayBeResentBlindly(tr.plan.fates[key]) {
		return fmt.Errorf("%s was applied %d times", key, count)
	}
	return nil
}

// mayBeResentBlindly reports whether a resend may have reached the node without its true age, after
// the node has forgotten the first attempt.
func (tr *failureTrial) mayBeResentBlindly(f *fate) bool {
	// A suspension at the request of one call freezes the concurrent calls at any point.
	canFreeze := tr.plan.suspendsBefore || tr.call.Op == Concurrent
	isBlind := frozenBeforeSending.excuses(canFreeze && f.hasOutdatedAge) || heldRequest.excuses(tr.transport.retries())
	return f.predatesSuspension && (isBlind || tr.looksRejected(f))
}

// judgeReport compares what a client has reported of a write with the ledger.
func (tr *failureTrial) judgeReport(key string, failure Failure) error {
	if err := tr.judgeOnce(key); err != nil {
		return err
	}
	f, isApplied := tr.plan.fates[key], tr.countApplied(key) > 0
	// A connection that is older than the outage can still carry a request.
	isRefused := tr.plan.outageAfter == 0 && tr.plan.writeRequests == 0 && (tr.transport == Plain || tr.transport == Wrapped)
	if isRefused {
		tr.Reached[refusedCall]++
	}
	switch {
	case failure.Error == "" && !isApplied:
		return fmt.Errorf("%s is reported as applied, but was not", key)
	case failure.Error == "":
		return nil
	case failure.Error == Violation && !keptCode.excuses(tr.plan.hasImitatedLedger):
		return fmt.Errorf("an honest server is accused: %s", failure.Message)
	case failure.IsUnknown && isRefused:
		return fmt.Errorf("%s has an unknown outcome, although every connection was refused", key)
	case isApplied && !failure.IsUnknown && !tr.looksRejected(f) && !tr.mayBeResentBlindly(f):
		return fmt.Errorf("%s is reported as not applied, but was: %s", key, failure.Message)
	}
	return nil
}

func (tr *failureTrial) judgeTransfer(transfer Transfer, failure Failure) error {
	// The record protects a transfer, so no limit excuses a second payment.
	for _, add := range transfer.Adds {
		count := tr.countApplied(add.Key)
		if count > 1 || count != tr.countApplied(transfer.Key) {
			return fmt.Errorf("the transfer %s has changed %s %d times", transfer.Key, add.Key, count)
		}
	}
	return tr.judgeReport(transfer.Key, failure)
}

// judgeBuffered checks that an operation of a writer is stored or reported.
func (tr *failureTrial) judgeBuffered(key string, r Result) error {
	failure, isReported := r.Reports[key]
	if !isReported {
		// The operation is still buffered, so the error of the last flush speaks for it.
		failure = r.Failure
	}
	wasNeverSent := !tr.plan.fates[key].wasReceived && tr.plan.outageAfter < 0
	switch {
	case !isReported && failure.Error == "":
		return fmt.Errorf("%s has left the writer without a report", key)
	case isReported && failure.IsUnknown && wasNeverSent:
		return fmt.Errorf("%s was given up, although it was never sent", key)
	}
	return tr.judgeReport(key, failure)
}

// judgeRepeat checks that a failed call gives its idempotency key, and repeats the call if its error
// says that this is safe.
func (tr *failureTrial) judgeRepeat(c Call, failure Failure) error {
	key := c.Writes[0].Key
	f := tr.plan.fates[key]
	mayBeApplied := f.hasFailed && !f.wasCancelled && !hiddenRetry.excuses(tr.transport.retries())
	needsKey := failure.IsUnknown || mayBeApplied
	switch {
	case needsKey && failure.IdempotencyKey == "":
		return fmt.Errorf("the error for %s has no idempotency key: %s", key, failure.Message)
	case needsKey && !failure.IsRepeatable && tr.clocks == "":
		return fmt.Errorf("the error for %s gives no time for a repeat: %s", key, failure.Message)
	case !failure.IsRepeatable:
		return nil
	case repeatedTooLate.excuses(tr.clocks == clockSetBack):
		// The caller's clock does not show that the time has passed.
		return nil
	case repeatedTooLate.excuses(tr.clocks != "" && tr.call.Op == Concurrent):
		// This call may have returned before another one met the suspension.
		return nil
	}

	c.IdempotencyKey = failure.IdempotencyKey
	repeat := tr.Client.Do(c)
	tr.ledger.readNewEntries()
	tr.Reached[repeatedWithKey]++
	count, wantCount := tr.countApplied(key), 1
	if slices.ContainsFunc(c.Writes, func(w Write) bool { return w.Amount < 0 }) {
		wantCount = 0
	}
	if count != wantCount || (count == 1 && repeat.Error != "") {
		return fmt.Errorf("after a repeat with its key, %s was applied %d times: %v", key, count, repeat)
	}
	return nil
}
