package transferplan

import (
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/writeplan"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// NeedsBarrier reports whether the node must catch up before it settles the results of a run. A follower can
// get a result before it has applied the entries that explain it.
func (p *Plan) NeedsBarrier(results []ledger.Result) bool {
	size := p.env.Ledger.NextSeq()
	for _, r := range results {
		failed, isCondition := errors.AsType[*ledger.PreconditionError](r.Err)
		switch {
		case isOutage(r.Err):
			return false // The plan ends there, and a barrier would only wait again.
		case r.Err == nil && r.Receipt.FirstSeq+r.Receipt.Count <= size:
		case isCondition && ledger.IsRecordTaken(r.Err) && failed.Seq < size:
		default:
			return true
		}
	}
	return false
}

// Settle records the results of the commands that NextRun has returned. An error concerns the cluster, and
// ends the plan.
func (p *Plan) Settle(ctx context.Context, results []ledger.Result) error {
	p.idleRuns++
	for n, s := range p.run {
		continues, err := p.settleStep(ctx, s, results[n])
		if err != nil {
			return err
		}
		if continues {
			continue
		}

		if !errors.Is(results[n].Err, ledger.ErrStaleLookups) {
			// Otherwise a list of failing transfers would put its rest in the log again for each of them.
			p.maxRun = min(p.maxRun, 2*n+1)
		}
		return nil
	}

	p.maxRun = min(2*p.maxRun, transfer.MaxListed)
	return nil
}

// meetsRecord reports whether a command has appended nothing because its record may exist.
func meetsRecord(r ledger.Result) bool {
	hasUsedSalt := r.Receipt.Replayed || errors.Is(r.Err, writeplan.ErrRetry) || errors.Is(r.Err, ledger.ErrIdempotencyMismatch)
	return hasUsedSalt || ledger.IsRecordTaken(r.Err)
}

// settleStep records the result of one command, and reports whether those of the later commands count.
func (p *Plan) settleStep(ctx context.Context, s step, result ledger.Result) (continues bool, outage error) {
	switch err := result.Err; {
	case meetsRecord(result):
		return p.settleRedelivery(ctx, s, err)
	case err == nil:
		return true, p.settleReceipt(s, result.Receipt)
	case errors.Is(err, ledger.ErrStaleLookups), errors.Is(err, nodeapi.ErrChainBroken):
		// The next run plans it again.
	case isOutage(err):
		return false, err
	case len(p.run) > 1 && !concernsOp(err):
		// The first command of a chain reports such a failure, whichever has caused it. The next run is
		// shorter, and its planning fails the transfers that need the same store without a wait.
		p.outages.note(err)
	default:
		p.settleRejection(ctx, s, err)
	}
	return false, nil
}

// concernsOp reports whether err identifies an op of its own command.
func concernsOp(err error) bool {
	return errors.As(err, new(*ledger.AddError)) || errors.As(err, new(*ledger.PreconditionError)) ||
		errors.As(err, new(*accounts.Violation)) || errors.As(err, new(*ledger.SubjectError))
}

func (p *Plan) settleRejection(ctx context.Context, s step, err error) {
	i, isOfAdd := ledger.FindFailedAdd(s.cmd, err)
	wouldDecline := isOfAdd && s.mayDecline()
	switch {
	case wouldDecline && p.isUndecided(string(s.cmd.Ops[i].Key)):
		p.fail(s, ErrUndecided)
	case wouldDecline && s.expectsDebit && i == s.cmd.FirstAdd():
		// The account has changed, so the next run chooses another amount.
	case errors.As(err, new(*accounts.Violation)) && p.hasHoldChanged(ctx, s):
		// The rules have seen a later state of the hold than the record was built from.
	case wouldDecline && s.cmd.Decision == nil:
		p.decline = newDecline(s, err)
	case isFailedCheck(err):
		// The account has changed before that decline, so the next run tries to apply the transfer again.
	default:
		p.fail(s, err)
	}
}

// hasHoldChanged reports whether a key that s assumes has been written since s was planned.
func (p *Plan) hasHoldChanged(ctx context.Context, s step) bool {
	x, stored := s.cmd.Decision, p.newReader(ctx)
	return x != nil && slices.ContainsFunc(x.Assumed, func(key []byte) bool {
		e, _ := stored.get(string(key)) // A key that cannot be read leaves the rejection as it is.
		return e != nil && e.Seq >= x.AssumedSince
	})
}

// settleReceipt records the outcome of a command that has appended its record.
func (p *Plan) settleReceipt(s step, rc ledger.Receipt) error {
	key := s.cmd.Ops[0].Key
	result := Result{Entry: Entry{string(key), rc.FirstSeq, rc.Time, s.cmd.Principal}, Record: s.record, IsOwn: true, Value: s.cmd.Ops[0].Value}

	var err error
	if wasDeclined := rc.Count < uint64(len(s.cmd.Ops)); wasDeclined {
		result.Record, result.Value, err = p.readRecordAt(key, rc.FirstSeq)
	} else if s.record.Outcome == transfer.Applied {
		result.Balances, err = p.readBalances(s.record, result.Entry)
	}
	if err != nil {
		// Any other error would state that nothing was written.
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the transfer was decided, but its entries cannot be read"}
	}

	result.Outcome, result.Reason = result.Record.Outcome, result.Record.Reason
	p.Results[s.index] = result
	return nil
}

// settleRedelivery records the outcome that an existing record gives. cause is the command's error, or nil.
func (p *Plan) settleRedelivery(ctx context.Context, s step, cause error) (continues bool, outage error) {
	r, stored := &p.list.Requests[s.index], p.newReader(ctx)
	found, err := r.FindOutcome(stored)
	switch {
	case isOutage(err):
		return false, err
	case err != nil:
		p.fail(s, err)
	case found.Outcome != "":
		p.Results[s.index] = p.resultOf(r, found, stored)
	case s.record.IsEarlyVoid() && found.Reservation != nil:
		return false, nil // The reservation has arrived, and the next run voids it.
	case ledger.IsRecordTaken(cause):
		p.fail(s, cause) // The record was deleted.
	default:
		p.fail(s, ErrSaltReused)
	}
	return true, nil
}

// resultOf returns the result of a request whose outcome was found in the ledger.
func (p *Plan) resultOf(r *transfer.Request, found transfer.Finding, stored *reader) Result {
	e := stored.entries[found.Key]
	result := Result{Outcome: found.Outcome, Entry: Entry{found.Key, e.Seq, e.Time, e.Principal}, Record: found.Record}
	if found.Outcome == transfer.Conflict {
		result.Reason = r.ExplainConflict(found.Key, found.Record)
		return result
	}
	result.Reason = found.Record.Reason

	isOwn := found.Record.Salt == r.Salt && e.Principal == p.caller.Principal()
	if !isOwn || found.Record.IsRestored {
		return result
	}

	if found.Outcome == transfer.AppliedBefore {
		balances, err := p.readBalances(found.Record, result.Entry)
		if err != nil {
			return result // This outcome is true too, and needs no balances.
		}
		result.Outcome, result.Balances = transfer.Applied, balances
	}
	result.IsOwn, result.Value = true, e.Value
	return result
}
