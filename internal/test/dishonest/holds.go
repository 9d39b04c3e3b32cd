package dishonest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// Holds need a book, whose rules would forbid the other changes of the search. They have keys of their own.
const (
	holdPrefix   = shopPrefix + "holds/"
	walletPrefix = shopPrefix + "wallets/"
	holdTimeout  = time.Hour
	heldAmount   = 50
)

// payerOf returns the account of a hold, which no other hold uses.
func payerOf(key string) string { return walletPrefix + strings.TrimPrefix(key, holdPrefix) }

// newHoldCall returns a call whose bounds hold.
func newHoldCall(op Op, key string) Call {
	adds := map[Op][]Write{
		Reserve: {{Op: "add", Key: payerOf(key), Amount: -heldAmount}},
		Capture: {{Op: "add", Key: payerOf(key) + "/payee", Amount: 30}},
	}
	return Call{Op: op, Transfers: []Transfer{{Key: key, Adds: adds[op]}}}
}

// submitHold makes a call of a hold. Its result has the error too.
func (g *goCall) submitHold() (result client.TransferResult) {
	t := toClientTransfer(g.Transfers[0])
	switch g.Op {
	case Reserve:
		result, _ = g.c.Reserve(g.ctx, client.Reservation{Key: t.Key, Debit: t.Adds[0], Timeout: holdTimeout})
	case Capture:
		result, _ = g.c.Capture(g.ctx, t)
	default:
		result, _ = g.c.Void(g.ctx, t.Key)
	}
	return result
}

func (g *goCall) hold() error {
	r := g.submitHold()
	failure := toFailure(r.Err)
	switch {
	case errors.Is(r.Err, client.ErrHoldNotFound):
		failure.Error = HoldNotFound
	case errors.Is(r.Err, client.ErrHoldExceeded):
		failure.Error = HoldExceeded
	}
	g.result.Outcomes = []Outcome{{string(r.Outcome), r.Seq, r.AmountsUnproven, failure}}
	return nil
}

// declareBook declares the book of the holds, unless the ledger has it.
func (l *ledger) declareBook() {
	l.readNewEntries()
	if l.entries.live(holdPrefix+"+rules") == nil {
		rules := client.AccountRules{Records: holdPrefix, Accounts: []client.AccountLine{{Prefix: walletPrefix, Unit: "EUR"}},
			TermsBy: []string{"tenant"}, ForceBy: []string{"tenant"}}
		_, err := l.admin.SetAccountRules(l.t.Context(), rules)
		l.must(err)
	}
}

// prepareHold makes the given calls as another client.
func (l *ledger) prepareHold(key string, ops ...Op) {
	l.declareBook()
	for _, op := range ops {
		g := &goCall{Call: newHoldCall(op, key), c: l.admin, ctx: l.t.Context()}
		if err := g.submitHold().Err; !errors.Is(err, client.ErrHoldNotFound) {
			l.must(err)
		}
	}
	l.readNewEntries()
}

// drawHold draws a call that may break a bound or exceed its hold. Another client may advance the hold each
// time, so that the responses to an earlier draw are outdated.
func (d *drawer) drawHold(c *Call) {
	key := fmt.Sprintf("%s%x", holdPrefix, d.seed)
	*c = newHoldCall(c.Op, key)
	adds := c.Transfers[0].Adds
	switch choice := d.IntN(5); {
	case choice == 0 && c.Op == Reserve:
		adds[0].Min = new(int64(0))
	case choice == 0 && c.Op == Capture:
		adds[0].Max = new(int64(0))
	case choice == 1 && c.Op == Capture:
		adds[0].Amount = pick(d.Rand, []int64{heldAmount, heldAmount + 1})
	case choice <= 2 && c.Op == Reserve:
		d.ledger.prepareTerms(payerOf(key))
	}

	others := [][]Op{nil, nil, nil, nil, nil, nil, {Reserve}, {Capture}, {Void}}
	if c.Op != Reserve {
		others = append(others, []Op{Reserve}, []Op{Reserve}, []Op{Reserve})
	}
	d.ledger.prepareHold(key, pick(d.ledger.rand, others)...)
}

// holdRecordKey returns the key under which a call stores its transfer if the hold is in the usual state.
func (c *Call) holdRecordKey() string {
	if c.Op == Reserve {
		return c.Transfers[0].Key
	}
	return c.Transfers[0].Key + "+close"
}

// holdTransfer returns the transfer that a call of a hold stands for. Every reservation has heldAmount.
func (c *Call) holdTransfer() Transfer {
	given := c.Transfers[0]
	payer := payerOf(given.Key)
	if c.Op == Reserve {
		return Transfer{Key: given.Key, Adds: []Write{given.Adds[0], {Op: "add", Key: payer + "+held", Amount: heldAmount}}}
	}

	rest := Write{Op: "add", Key: payer, Amount: heldAmount}
	for _, payment := range given.Adds {
		rest.Amount -= payment.Amount
	}
	release := Write{Op: "add", Key: payer + "+held", Amount: -heldAmount, Min: new(int64(0))}
	return Transfer{Key: c.holdRecordKey(), Adds: slices.Concat([]Write{release, rest}, given.Adds)}
}

func (tr *trial) judgeHold() error {
	if tr.result.Error != "" {
		return nil
	}

	o, given, whole := tr.result.Outcomes[0], tr.call.Transfers[0], tr.call.holdTransfer()
	isProblem := o.Error != "" && o.Error != Violation
	if unprovenProblem.excuses(isProblem && !tr.behavior.isHonest()) {
		return nil
	}

	switch o.Error {
	case HoldNotFound:
		return tr.findState(func(s entryList) bool { return tr.call.Op == Capture && s.live(given.Key) == nil })
	case HoldExceeded:
		isExcess := tr.call.Op == Capture && whole.Adds[1].Amount < 0
		return tr.findState(func(s entryList) bool { return isExcess && s.live(given.Key) != nil && s.live(whole.Key) == nil })
	case Rejected, Failed:
		err := tr.findState(func(s entryList) bool { return tr.call.Op == Capture && !s.allows(given.Adds) })
		if err == nil || o.Error == Rejected {
			return err
		}
	}

	stored := tr.ledger.entries.recordAt(o.Seq)
	isDecline := o.Error == "" && stored != nil && stored.Outcome == "declined" && tr.ledger.entries[o.Seq].Key == given.Key
	// The decline of a reservation is that of any transfer, unless a void has stored it.
	if !isDecline || (tr.call.Op == Reserve && len(stored.Adds) > 0) {
		return tr.judgeOutcome(whole, o)
	}

	isAltered := tr.call.Op != Void || stored.Data != nil
	if tr.Relay.hasSalt(stored.Salt) && isAltered {
		return fmt.Errorf("entry %d has the salt of the call, but not its request", o.Seq)
	}

	want := "declined"
	if tr.call.Op == Capture {
		want = "conflict"
	}
	if o.Outcome != want {
		return fmt.Errorf("entry %d declines the hold, so the outcome is %s", o.Seq, want)
	}
	return nil
}

// drawNewHold returns a call of the search for failures, for a hold that no other call has.
func (s *failureSearch) drawNewHold(op Op) Call {
	key := holdPrefix + strings.TrimPrefix(s.newKey(), shopPrefix)
	if op == Reserve {
		s.ledger.prepareHold(key)
	} else {
		s.ledger.prepareHold(key, Reserve)
	}
	return newHoldCall(op, key)
}
