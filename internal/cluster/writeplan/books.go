package writeplan

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// Every write of a client passes this file, whatever its route or its access key. Package accounts has the
// rules. What they require of the ledger's state becomes conditions of the write, which the ledger evaluates
// atomically. The write also carries the revision of the books, and is stale under any other.

// checkRules returns the facts about cmd that concern books.
func (p *Plan) checkRules(cmd *ledger.Command) (Facts, error) {
	if !p.concernsBooks(cmd) {
		return Facts{}, nil
	}

	w := accounts.Write{Ops: make([]accounts.Op, len(cmd.Ops)), IsBatch: cmd.IsBatch, Writer: p.describeWriter(cmd),
		IsDecided: cmd.Decision != nil, IsReconciled: cmd.IsReconciled, Find: p.findVersion, FindBalance: p.findBalance}
	for i := range cmd.Ops {
		w.Ops[i] = toRuleOp(&cmd.Ops[i])
	}
	if cmd.IsReconciled {
		p.restoreTerms(w.Ops)
	}

	demands, err := p.books.CheckWrite(w)
	if violation, ok := errors.AsType[*accounts.Violation](err); ok {
		return Facts{violation: violation}, nil
	}

	hasIndependentOps := len(cmd.Ops) > 1 && !cmd.IsBatch
	if hasIndependentOps && len(demands) > 0 {
		// A failed condition would also fail the other operations of the stream. After a violation, the
		// stream sends each of them by itself.
		return Facts{violation: demands[0].Violation(w.Ops[demands[0].OpIndex].Key)}, nil
	}
	return Facts{demands: demands}, err
}

func (p *Plan) describeWriter(cmd *ledger.Command) accounts.Writer {
	if !p.access.Protected() {
		return accounts.Writer{IsAdmin: true}
	}
	key := p.access.Key(cmd.Principal)
	return accounts.Writer{Name: cmd.Principal, IsAdmin: key != nil && key.Role == access.Admin}
}

// restoreTerms makes each reconciled add of 0 set the terms that it had in the lost region. The adds of a
// record ignore that, and keep the current terms.
func (p *Plan) restoreTerms(ops []accounts.Op) {
	for i := range ops {
		op := &ops[i]
		if op.Add == nil || op.Add.Amount != "0" {
			continue
		}

		lost := terms.Of(op.ContentType)
		if !lost.IsZero() || p.books.Find(op.Key).IsDecidedByNode() {
			op.Change = new(terms.Replace(lost))
		}
	}
}

// concernsBooks reports whether cmd has a key of a book, or anything that needs a book.
func (p *Plan) concernsBooks(cmd *ledger.Command) bool {
	hasBooks := len(p.books.Books()) > 0
	for i := range cmd.Ops {
		op := &cmd.Ops[i]
		isInBook := hasBooks && p.books.Find(string(op.Key)) != nil
		if isInBook || op.ChangesTerms() || accounts.ParseHoldRecord(op.ContentType, op.Value) != nil {
			return true
		}
	}
	return false
}

func toRuleOp(op *ledger.WriteOp) accounts.Op {
	out := accounts.Op{Key: string(op.Key), IsDelete: !op.IsPut(), ContentType: op.ContentType, Value: op.Value,
		HasSubject: op.Subject != "" || erasure.IsEnvelope(op.ContentType)}
	if op.Add == nil {
		return out
	}

	isIfExists := func(c ledger.Condition) bool { return c.Kind == ledger.IfMatch && c.Any }
	out.Add = &transfer.Add{Key: out.Key, Amount: op.Add.Amount.String(), IfExists: slices.ContainsFunc(op.Conditions, isIfExists)}
	if op.Add.HasMin {
		out.Add.Min = op.Add.Min.String()
	}
	if op.Add.HasMax {
		out.Add.Max = op.Add.Max.String()
	}
	if op.ChangesTerms() {
		out.Change = op.Add.InBook.Change
	}
	return out
}

func (p *Plan) findVersion(key string) (*accounts.Version, error) {
	e, err := p.Ledger.Get([]byte(key), ledger.Selector{})
	if errors.As(err, new(*ledger.NotFoundError)) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &accounts.Version{Seq: e.Seq, ContentType: e.ContentType, Value: e.Value}, nil
}

func (p *Plan) findBalance(key string) (*accounts.Balance, error) {
	e, err := p.Ledger.Peek([]byte(key), ledger.Selector{})
	if errors.As(err, new(*ledger.NotFoundError)) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	balance := command.BalanceOf(e.ContentType, e.Value)
	return &accounts.Balance{Amount: balance.Value, Terms: balance.Terms}, nil
}

// withoutAccounts removes the adds to a book's accounts from sources. A book has no encrypted account, so
// such a subject is that of a value which was deleted before the book, and the account starts at 0.
func (p *Plan) withoutAccounts(cmd *ledger.Command, sources []subjectSource) []subjectSource {
	return slices.DeleteFunc(sources, func(s subjectSource) bool {
		op := &cmd.Ops[s.index]
		return op.Add != nil && p.books.Find(string(op.Key)) != nil
	})
}

// assumesAccount reports whether a change of an account would make w stale. That affects no other write, so
// the later commands of the chain could overtake the repetition of w.
func (w Write) assumesAccount() bool {
	return slices.ContainsFunc(w.demands, func(d accounts.Demand) bool { return d.Kind == accounts.Unchanged })
}

// withDemands returns w with the demands among its facts, or its rejection if it would encrypt a record.
func withDemands(w Write, f Facts) Write {
	if w.Err != nil {
		return w
	}

	for _, source := range f.sources {
		isInBook := slices.ContainsFunc(f.demands, func(d accounts.Demand) bool { return d.OpIndex == source.index })
		if isInBook {
			// The key had a subject before the book. Nobody could check the books after that subject's erasure.
			v := accounts.Violate(accounts.RuleRecordFormat, string(w.Cmd.Ops[source.index].Key),
				"the record would inherit a subject from an earlier value; set no_subject")
			v.OpIndex = source.index
			return Write{Cmd: w.Cmd, Err: v}
		}
	}

	w.demands = f.demands
	return w
}

// outranks reports whether the rejection of w takes precedence over err, the failure of one of its
// conditions. A redelivery must learn from its record's condition that it has an outcome. A missing account,
// in contrast, would cause a decline of a transfer that can never be applied.
func (w Write) outranks(err error) bool {
	failed, isCondition := errors.AsType[*ledger.PreconditionError](err)
	isOfAdd := isCondition && !failed.IsCheck && w.Cmd.Ops[failed.OpIndex].Add != nil
	return isOfAdd && errors.As(w.Err, new(*accounts.Violation))
}

// Govern replaces the commands to propose with copies that have the revision of the books, and their
// demands. It must follow Encrypt, so that a request has the same hash with and without a book.
func (p *Plan) Govern() {
	if p.books.Revision() == 0 {
		return
	}

	for i := range p.Writes {
		w := &p.Writes[i]
		if w.Err != nil {
			continue
		}

		governed := *w.Cmd
		governed.BookRevision = p.books.Revision()
		if len(w.demands) > 0 {
			governed.Ops = slices.Clone(governed.Ops)
		}
		for _, d := range w.demands {
			p.addDemand(&governed, d)
		}
		w.Cmd = &governed
	}
}

// addDemand changes cmd, which must have its own ops.
func (p *Plan) addDemand(cmd *ledger.Command, d accounts.Demand) {
	op := &cmd.Ops[d.OpIndex]
	switch d.Kind {
	case accounts.ZeroBalance:
		op.OnlyZeroBalance = true
	case accounts.WithinLimits:
		op.Add = new(*op.Add)
		op.Add.KeepsTerms, op.Add.InBook = true, &command.InBook{Limits: d.Limits, Change: d.Change}
		cmd.CommitsAdds = true
	case accounts.Unchanged:
		op.AssumeUnchanged(p.size)
	case accounts.MarkedRestored:
		op.Value = transfer.MarkRestored(op.Value)
	default:
		addCondition(op, d.Kind)
	}
}

// addCondition adds the demand NeverWritten or Absent.
func addCondition(op *ledger.WriteOp, kind accounts.DemandKind) {
	demand := ledger.Condition{Kind: ledger.IfNoneMatch, Any: true}
	if kind == accounts.NeverWritten {
		demand = ledger.Condition{Kind: ledger.IfUnchanged, Seqs: []uint64{0}}
	}

	// An op has at most two conditions, so only one of its own can stay. Both demands imply any If-None-Match,
	// and contradict any If-Match, which therefore decides the outcome alone.
	conditions := []ledger.Condition{demand}
	for _, own := range op.Conditions {
		switch {
		case own.Kind == ledger.IfMatch:
			op.Conditions = []ledger.Condition{own, demand}
			return
		case own.Kind == ledger.IfUnchanged && kind == accounts.Absent:
			conditions = append(conditions, own)
		}
	}
	op.Conditions = conditions
}
