package writeplan

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// This file keeps a late resend from being applied a second time. Applying a write detects a retry
// only while the ledger remembers its idempotency key, so a resend states the age of its first
// attempt. A key is forgotten once its retention has ended and it has left the idempotency window.

// resendMargin covers what the stated age omits: the request's transit, and the difference between
// the clocks of this member and the leader.
const resendMargin = 2 * time.Second

// A Clock measures the age of entries. It must be safe for concurrent use.
type Clock interface {
	// Now returns the cluster time.
	Now() time.Time
	// EntryAge returns the minimum time for which the entry with this seq and timestamp has been in
	// the ledger.
	EntryAge(seq uint64, micros int64) time.Duration
}

// resendFacts describe a resend and the ledger's memory at one moment.
type resendFacts struct {
	age       time.Duration // since the first attempt was sent
	retention time.Duration // of the first attempt's idempotency key, if that attempt was applied
	timeLeft  time.Duration // until the deadline of the resend
	// idleTime is the cluster time minus the newest entry's timestamp. It is negative if that
	// timestamp is in the future.
	idleTime time.Duration

	isWindowFull bool          // the window may have evicted a write
	windowAge    time.Duration // of the oldest write in a full window
	// wasRetained indicates that isRetained held for an earlier write of the request.
	wasRetained bool
}

// retentionLeft returns the minimum cluster time until the first attempt's idempotency key expires.
func (f resendFacts) retentionLeft() time.Duration { return f.retention - f.age - resendMargin }

// isRetainedUntilApplied reports whether applying the resend is certain to detect a first attempt.
// Its timestamp will be at most the later of its deadline and the newest entry's timestamp.
func (f resendFacts) isRetainedUntilApplied() bool {
	return f.retentionLeft() > max(f.timeLeft, -f.idleTime)
}

// isRetained reports whether the first attempt's idempotency key has not expired yet. Keys expire by the
// timestamps of entries, so none expires while the ledger is idle.
func (f resendFacts) isRetained() bool { return f.retention > 0 && f.retentionLeft() > -f.idleTime }

// mayHaveForgotten reports whether a first attempt may have been applied although a lookup has just
// missed its idempotency key.
func (f resendFacts) mayHaveForgotten() bool {
	margin := resendMargin
	if f.wasRetained {
		// The stream's own first writes have ended an idle time. The margin would reject its other writes
		// only because the ledger was very busy just before the first attempt.
		margin = 0
	}

	// The window evicts the oldest write first.
	isInWindow := !f.isWindowFull || f.windowAge > f.age+margin
	return !f.isRetained() && !isInWindow
}

// readResendFacts returns the current facts about cmd, which is a resend.
func (p *Plan) readResendFacts(ctx context.Context, cmd *ledger.Command) resendFacts {
	f := resendFacts{timeLeft: math.MaxInt64, retention: cmd.Retention, wasRetained: cmd.Resend.WasRetained}
	if deadline, ok := ctx.Deadline(); ok {
		f.timeLeft = max(0, time.Until(deadline))
	}

	now := p.Clock.Now()
	f.idleTime = now.Sub(p.Ledger.Time())
	if oldest := p.Ledger.Idempotency().NextEviction(); oldest != nil {
		f.isWindowFull = true
		// The timestamp understates the age if a clock was ahead, and EntryAge if this member lagged.
		f.windowAge = max(now.Sub(time.UnixMicro(oldest.Time)), p.Clock.EntryAge(oldest.FirstSeq, oldest.Time))
	}

	// The age is read last, so that a pause in this function cannot make the resend look recent.
	f.age = cmd.Resend.Age()
	return f
}

// checkResend returns facts that settle cmd without a proposal, or no facts if proposing it is safe.
// It returns ledger.ErrStaleLookups if it needs a lookup and this member may lag.
func (p *Plan) checkResend(ctx context.Context, cmd *ledger.Command, isCurrent bool) (Facts, error) {
	hasKeys := cmd.IdempotencyKey != "" || len(cmd.Claims) > 0
	if !hasKeys || p.readResendFacts(ctx, cmd).isRetainedUntilApplied() {
		return Facts{}, nil
	}
	if !isCurrent {
		// A lagging member could miss the first attempt, and the eviction of its key too.
		return Facts{}, ledger.ErrStaleLookups
	}

	isUsed, err := p.findFirstAttempt(ctx, cmd)
	if err != nil {
		return Facts{}, LookupError(ctx, err)
	}
	// The facts are read again, because the ledger may have forgotten the key just before the lookup.
	f := p.readResendFacts(ctx, cmd)
	isForgotten := !isUsed && f.mayHaveForgotten()
	if f.isRetained() {
		cmd.Resend.WasRetained = true
	}

	if cmd.IdempotencyKey == "" {
		// Each op of a stream's run needs a result of its own.
		return Facts{isClaimUsed: isUsed || isForgotten}, nil
	}
	// A key that was found could be forgotten before a proposal is applied, so the lookup must answer.
	return Facts{isIdempotencyKeyUsed: isUsed, mayBeForgotten: isForgotten}, nil
}

// findFirstAttempt reports whether the ledger remembers a write with the idempotency key of cmd. For
// a stream's run, it reports whether any of the claims may be in use.
func (p *Planner) findFirstAttempt(ctx context.Context, cmd *ledger.Command) (bool, error) {
	if cmd.IdempotencyKey == "" {
		return p.findAnyClaim(cmd)
	}
	if first, err := p.Ledger.FindOutcome(cmd.IdempotencyKey); first != nil || err != nil {
		return first != nil, err
	}
	anonymous, err := p.findAnonymousOutcome(cmd)
	if anonymous == nil {
		return false, err
	}

	// Anyone may have used the key before the ledger had access keys, so only the same request counts.
	err = p.compareWith(ctx, cmd, anonymous, ledger.Result{}).Err
	if errors.Is(err, ledger.ErrIdempotencyMismatch) {
		return false, nil
	}
	return err == nil, err
}

// findAnyClaim reports whether the ledger remembers the key of a claim, with or without its principal.
func (p *Planner) findAnyClaim(cmd *ledger.Command) (bool, error) {
	for _, claim := range cmd.Claims {
		first, err := p.Ledger.FindOutcome(claim.Key)
		if first == nil && err == nil && cmd.Principal != "" {
			first, err = p.Ledger.FindOutcome(command.SentKey(cmd.Principal, claim.Key))
		}
		if first != nil || err != nil {
			return first != nil, err
		}
	}
	return false, nil
}

// findAnonymousOutcome returns the write that used the idempotency key of a principal's resend before
// the ledger had access keys. It returns nil if there is none, or if cmd is not such a resend.
func (p *Planner) findAnonymousOutcome(cmd *ledger.Command) (*ledger.Outcome, error) {
	if cmd.Resend == nil || cmd.Principal == "" {
		return nil, nil
	}
	return p.Ledger.FindOutcome(cmd.SentKey())
}
