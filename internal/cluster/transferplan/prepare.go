package transferplan

import (
	"context"
	"crypto/sha256"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// prepare returns the step of request i, or settles the request if an earlier call has decided it. With an
// error, the step has what was built until then.
func (p *Plan) prepare(ctx context.Context, i int, declinesInApply bool) (s step, err error) {
	s.index = i
	r := &p.list.Requests[i]
	if err := p.checkRequest(r); err != nil {
		return s, err
	}

	size, stored := p.env.Ledger.NextSeq(), p.newReader(ctx)
	var found transfer.Finding
	if readsLedger(r) {
		found, err = r.FindOutcome(stored)
	}
	if err != nil {
		return s, err
	}
	if found.Outcome != "" {
		p.Results[i] = p.resultOf(r, found, stored)
		return s, nil
	}

	if r.Sweep != nil {
		s.record, s.expectsDebit, err = p.newSweepRecord(r, stored)
	} else {
		s.record, err = p.newRecord(r, found.Reservation, stored)
	}
	if err != nil {
		return s, err
	}

	s.cmd = newCommand(r, s.record)
	if declinesInApply {
		s.cmd.Decision = p.newDecision(r, s, size)
	}
	return s, p.admit(r, s.cmd)
}

// checkRequest returns the error that r gets before any of its keys is read.
func (p *Plan) checkRequest(r *transfer.Request) error {
	if err := p.caller.CheckKey(r.Key); err != nil {
		return err
	}
	if p.isUndecided(r.Key) {
		return ErrUndecided
	}
	if r.Subject != "" {
		return p.outages.keyStore
	}
	return nil
}

// newRecord returns the record of a request without an outcome. reservation is the one that it follows, or nil.
func (p *Plan) newRecord(r *transfer.Request, reservation *transfer.Record, stored *reader) (*transfer.Record, error) {
	switch {
	case !r.FollowsReservation():
		return r.NewRecord(transfer.Basis{})
	case reservation == nil && r.Action() == transfer.Void:
		// It takes the reservation's key, so that a late reservation cannot hold money that no call releases.
		return r.NewEarlyVoid(), nil
	case reservation == nil:
		return nil, ErrHoldNotFound
	case r.Action() == transfer.Expire && !p.isDue(r, reservation, stored.entries[r.Key]):
		return nil, ErrHoldNotDue
	}

	hold, err := accounts.Finder(stored.findVersion).ReadHold(r.Key)
	if err != nil {
		return nil, err
	}
	return r.NewRecord(hold.Basis())
}

// newSweepRecord returns the record of a sweep, and reports whether its account allows the debit.
func (p *Plan) newSweepRecord(r *transfer.Request, stored *reader) (_ *transfer.Record, expectsDebit bool, _ error) {
	from := r.Sweep.From
	if err := p.caller.CheckKey(from); err != nil {
		return nil, false, err
	}
	if p.isUndecided(from) {
		return nil, false, ErrUndecided // The sweep would miss money that an earlier transfer may still bring.
	}

	e, err := stored.get(from)
	if err != nil {
		return nil, false, err
	}
	var account command.Balance
	if e != nil {
		account = command.BalanceOf(e.ContentType, e.Value)
	}

	var limits terms.Terms
	book := p.env.Ledger.Books().Find(from)
	if book.IsDecidedByNode() {
		limits = account.Terms
	}
	if book != nil {
		limits.Bounds = limits.Or(book.Account(from).Bounds())
	}

	minimum := limits.Min.String()
	if minimum == terms.None {
		minimum = ""
	}
	basis := r.Sweep.Choose(account.Value.Big(), minimum)
	record, err := r.NewRecord(basis)
	return record, basis.Amount.Sign() > 0 && limits.State == terms.Open, err
}

// isDue reports whether both the node's clock and the caller's have reached a hold's deadline. The time of
// the ledger's entries would not do, because it never comes back from a jump.
func (p *Plan) isDue(r *transfer.Request, reservation *transfer.Record, e *ledger.Entry) bool {
	deadline := time.UnixMicro(e.Time).Add(time.Duration(reservation.TimeoutSeconds()) * time.Second)
	isCallerEarly := r.UnixTime != 0 && r.UnixTime < deadline.Unix()
	return !isCallerEarly && !p.env.Now().Before(deadline)
}

// newCommand returns the batch of a record, its data and its adds.
func newCommand(r *transfer.Request, record *transfer.Record) *ledger.Command {
	key := r.RecordKey()
	if record.IsEarlyVoid() {
		key = r.Key
	}

	// A reconciliation needs an idempotency key to separate two writes with equal times. The record makes a
	// retention unnecessary.
	cmd := &ledger.Command{IsBatch: true, CommitsAdds: true, IdempotencyKey: r.Salt, RequestHash: sha256.Sum256([]byte(key))}
	cmd.Ops = make([]ledger.WriteOp, 0, 3+len(record.Adds))

	ifAbsent := []ledger.Condition{{Kind: ledger.IfNoneMatch, Any: true}}
	cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: []byte(key), ContentType: integer.TransferContentType,
		Value: record.Encode(), Conditions: ifAbsent, NoSubject: true})
	if record.HasSubject {
		cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: []byte(r.DataKey()), ContentType: "application/json",
			Value: r.WrappedData(), Conditions: ifAbsent, Subject: r.Subject})
	}

	for _, add := range record.EntryAdds(key) {
		cmd.Ops = append(cmd.Ops, newAddOp(&add))
	}
	return cmd
}

func newAddOp(add *transfer.Add) ledger.WriteOp {
	a := &command.Add{HasMin: add.Min != "", HasMax: add.Max != ""}
	a.Amount, _ = integer.Parse([]byte(add.Amount)) // The request is valid, and an absent bound stays 0.
	a.Min, _ = integer.Parse([]byte(add.Min))
	a.Max, _ = integer.Parse([]byte(add.Max))

	op := ledger.WriteOp{Key: []byte(add.Key)}
	op.SetAdd(a)
	if add.IfExists {
		op.Conditions = []ledger.Condition{{Kind: ledger.IfMatch, Any: true}}
	}
	return op
}

// mayDecline reports whether a failed add declines s. A declined capture or void would use up the only key
// under which its money can move.
func (s step) mayDecline() bool {
	return s.record.Outcome == transfer.Applied && !s.record.IsClosing() && !s.record.IsCapture()
}

// newDecision returns the decision of s, whose planning has read the ledger from that size on.
func (p *Plan) newDecision(r *transfer.Request, s step, size uint64) *command.Decision {
	decision := &command.Decision{MayDecline: s.mayDecline()}
	first := s.cmd.FirstAdd()
	for i, add := range s.record.Adds {
		isSweptDebit := i == 0 && s.expectsDebit
		if isSweptDebit || p.isUndecided(add.Key) {
			decision.Undecided = append(decision.Undecided, first+i)
		}
	}

	// A closing that misses a step would strand money or release that of another hold, and so would a step
	// that misses the closing.
	if accounts.FollowsReservation(s.record) {
		decision.AssumedSince = size
		decision.Assumed = [][]byte{[]byte(r.Key + transfer.TallySuffix), []byte(r.Key + transfer.CloseSuffix)}
	}
	return decision
}

// admit returns the reason why cmd must not be written now, or nil.
func (p *Plan) admit(r *transfer.Request, cmd *ledger.Command) error {
	if err := p.caller.Admit(cmd); err != nil {
		return err
	}

	// The rules of a book check its own transfers.
	if p.env.Ledger.Books().Find(r.Key) == nil {
		if v := accounts.CheckNoForce(r.Adds); v != nil {
			return v
		}
	}

	for i := range cmd.Ops {
		if err := p.outages.checkArchive(p.env.Ledger, cmd.Ops[i].Key); err != nil {
			return err
		}
	}
	return nil
}
