package client

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"
)

// This file handles a write whose receipt has arrived without a proof. sdk/testdata/proven_writes.json
// has the cases that all three clients must pass.

// ErrUnproven matches the *OutcomeUnknownError of a write that the server reports as committed, but
// whose proof the client could not get in time. Only a repeat with its idempotency key is safe.
var ErrUnproven = errors.New("the server reports the write as committed, but it could not be proven")

// provesWrite reports whether the client proves a write. isRequested is the caller's Prove option.
func (c *Client) provesWrite(isRequested bool) bool {
	return isRequested || (!c.opts.UnprovenWrites && c.verifiesReads())
}

// markUnproven takes the error of proving a receipt, and makes it match ErrUnproven unless it is a
// verdict on a proof.
func markUnproven(err error) error {
	if !isProofMissing(err) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnproven, err)
}

// isProofMissing reports whether err has kept the client from getting a proof, and says nothing against
// the server or the client's trust.
func isProofMissing(err error) bool {
	if err == nil || Refused(err) {
		return false
	}

	// A signature is absent, or the request for the change to its key has failed.
	if unsigned, ok := errors.AsType[*UnsignedError](err); ok {
		response, isResponse := errors.AsType[*Error](unsigned.Err)
		return len(unsigned.By) == 0 || (isResponse && response.isServerFailure())
	}
	return errors.As(err, new(*UnwitnessedError)) || !isDistrust(err)
}

// mayProveLater reports whether another attempt may get the proof that is missing because of err.
func mayProveLater(err error) bool {
	facts := factsOf(err)
	if facts.failure == failureResponse {
		return facts.isTransient() || facts.response.isServerFailure()
	}

	// These need an operator: an unusable local file, a gateway's page, or a proof that is not offered.
	lastsLong := errors.As(err, new(*fs.PathError)) || errors.As(err, new(*ProtocolError)) || errors.Is(err, ErrUnprovable)
	return facts.isTransient() && !lastsLong
}

// repeatUntilProven follows a call of attempt that has returned err. If a proof was missing, it calls
// attempt again until the call's time is up. From then on, every failure is an unknown outcome.
func (wc *writeChecker) repeatUntilProven(ctx context.Context, idempotencyKey string, err error, attempt func() error) error {
	if !errors.Is(err, ErrUnproven) {
		return err
	}

	d := wc.via.d
	unproven := &OutcomeUnknownError{IdempotencyKey: idempotencyKey, Err: withoutIdempotencyKey(err)}
	budget := waitBudget{began: time.Now()}
	for repeats := 1; mayProveLater(err) && !unproven.isForgotten && ctx.Err() == nil; repeats++ {
		wait := d.retryDelay(repeats, err)
		if !budget.spend(ctx, wait, d.opts.AttemptTimeout) || d.opts.Sleep(ctx, wait) != nil {
			break
		}

		err = attempt()
		unknown, isUnknown := errors.AsType[*OutcomeUnknownError](err)
		switch {
		case err == nil:
			return nil
		case !isProofMissing(err):
			return &OutcomeUnknownError{IdempotencyKey: idempotencyKey, Err: withoutIdempotencyKey(err)}
		case isUnknown:
			unproven.isForgotten = unknown.isForgotten
		}
	}

	switch {
	case ctx.Err() != nil && !errors.Is(unproven, ctx.Err()):
		unproven.Err = fmt.Errorf("%w; %w", unproven.Err, ctx.Err())
	case !errors.Is(err, ErrUnproven):
		// A rejection is not wrapped, because callers would take its code to mean that nothing was applied.
		unproven.Err = fmt.Errorf("%w; the last repeat failed: %v", unproven.Err, withoutIdempotencyKey(err))
	}
	return unproven
}

// A waitBudget limits the waits of a call that no number of rounds limits.
type waitBudget struct {
	began time.Time
	slept time.Duration // can exceed the elapsed time if Options.Sleep is set
}

// spend reports whether a wait ends before the deadline of ctx, or within limit if there is none.
func (b *waitBudget) spend(ctx context.Context, wait, limit time.Duration) bool {
	if end, ok := ctx.Deadline(); ok {
		limit = end.Sub(b.began)
	}
	b.slept += wait
	return max(b.slept, time.Since(b.began)+wait) < limit
}
