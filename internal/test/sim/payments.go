package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// A payment is one batch: a put of its id, on the condition that the id is new, and two adds. The payer
// sends payments through random nodes, and often repeats an id that is in an old segment by then. In the
// final ledger, no id may be paid twice, and each balance must be the sum of its payments.

const (
	paymentInterval = 50 * time.Millisecond // the mean time between two payments
	repeatOdds      = 4                     // one payment in so many repeats an id
	accounts        = 8
	paymentPrefix   = "payments/"
	accountPrefix   = "accounts/"
)

type payer struct {
	w       *World
	rand    *rand.Rand
	ids     int        // the number of ids that were used
	sent    []*payment // indexed by the number in their principals
	pending []*payment

	// State derived from the final ledger.
	paidAt   map[int]uint64 // the seq of each id
	balances [accounts]int
}

// A payment is one request of the payer.
type payment struct {
	id       int
	accounts [2]int // debited and credited
	amounts  [2]int

	at          *replica
	incarnation uint32
	request     *node.Pending

	state     opState // opInFlight if the outcome is unknown
	seq       uint64  // of the id, if state is opDone or opNotMet
	isApplied bool
}

func (p *payer) start(w *World) {
	p.w, p.rand, p.paidAt = w, rand.New(rand.NewPCG(w.cfg.Seed, 0x9a7)), make(map[int]uint64)
	w.runAfter(time.Second, p.poll)
}

// poll collects the outcomes of earlier payments and sends another.
func (p *payer) poll() {
	w := p.w
	p.pending = slices.DeleteFunc(p.pending, p.collectOutcome)
	if !w.hasLoad {
		w.runAfter(time.Second, p.poll)
		return
	}
	w.runAfter(time.Duration(p.rand.ExpFloat64()*float64(paymentInterval)), p.poll)
	r := w.nodes[p.rand.IntN(len(w.nodes))]
	if r.node != nil {
		p.send(r)
	}
}

func (p *payer) send(r *replica) {
	amount := 1 + p.rand.IntN(1000)
	x := &payment{id: p.ids, accounts: [2]int{p.rand.IntN(accounts), p.rand.IntN(accounts)}, amounts: [2]int{-amount, amount},
		at: r, incarnation: r.incarnation}
	if p.ids > 0 && p.rand.IntN(repeatOdds) == 0 {
		x.id = p.rand.IntN(p.ids)
	} else {
		p.ids++
	}
	cmd := &ledger.Command{Principal: "payer" + strconv.Itoa(len(p.sent)), IsBatch: true, Ops: []ledger.WriteOp{{
		Op: tlog.OpPut, Key: paymentKey(x.id), Conditions: []ledger.Condition{{Kind: ledger.IfNoneMatch, Any: true}},
	}}}
	for i, account := range x.accounts {
		amount, _ := integer.Parse([]byte(strconv.Itoa(x.amounts[i])))
		op := ledger.WriteOp{Key: accountKey(account)}
		op.SetAdd(&command.Add{Amount: amount})
		cmd.Ops = append(cmd.Ops, op)
	}
	x.request = r.node.Driver().Begin(cmd, r.clock().Add(requestTimeout))
	p.sent, p.pending = append(p.sent, x), append(p.pending, x)
	r.scheduleStep(evTurn)
}

// paymentKey scatters the ids, so that no segment's key range rules one out.
func paymentKey(id int) []byte {
	return fmt.Appendf(nil, "%s%08x", paymentPrefix, uint32(id)*0x9e3779b1)
}

func accountKey(account int) []byte { return fmt.Append(nil, accountPrefix, account) }

// collectOutcome records the outcome of x, and reports whether x has ended.
func (p *payer) collectOutcome(x *payment) bool {
	receipt, err, done := x.request.Outcome()
	if !done {
		return x.at.incarnation != x.incarnation
	}
	var repeated *ledger.PreconditionError
	var refused *nodeapi.Unavailable
	switch {
	case err == nil:
		x.state, x.seq = opDone, receipt.FirstSeq
	case errors.As(err, &repeated):
		x.state, x.seq = opNotMet, repeated.Seq
		p.w.reach(RepeatedPayment)
	case errors.As(err, &refused) && refused.Reason == nodeapi.OutcomeUnknown:
		// The final ledger shows whether it was applied.
	case refused != nil, x.at.explainsReadError(err):
		x.state = opNotDone
	default:
		p.w.failf("the payment of id %d at node %d: %w", x.id, x.at.id, err)
	}
	return true
}

// observeEntry processes the next entry of the final ledger.
func (p *payer) observeEntry(e *ledger.Entry) {
	w := p.w
	suffix, isPayment := strings.CutPrefix(e.Principal, "payer")
	if !isPayment {
		return
	}
	number, err := strconv.Atoi(suffix)
	if err != nil || number >= len(p.sent) {
		w.failf("entry %d names unknown payment %q", e.Seq, e.Principal)
		return
	}
	x := p.sent[number]
	first, isPaid := p.paidAt[x.id]
	if string(e.Key) == string(paymentKey(x.id)) {
		if isPaid {
			w.failf("id %d is paid twice, in entries %d and %d", x.id, first, e.Seq)
		}
		p.paidAt[x.id], x.isApplied = e.Seq, true
		return
	}
	add := e.Seq - first - 1
	if !x.isApplied || add >= uint64(len(x.accounts)) {
		w.failf("entry %d of payment %d does not follow its id", e.Seq, number)
		return
	}
	account := x.accounts[add]
	p.balances[account] += x.amounts[add]
	if string(e.Key) != string(accountKey(account)) || string(e.Value) != strconv.Itoa(p.balances[account]) {
		w.failf("entry %d sets %s to %s, but the payments of account %d add up to %d", e.Seq, e.Key, e.Value, account, p.balances[account])
	}
}

// checkOutcomes compares each response with the final ledger.
func (p *payer) checkOutcomes() {
	for number, x := range p.sent {
		seq, isPaid := p.paidAt[x.id]
		namesID := x.state == opDone || x.state == opNotMet
		switch {
		case x.state != opInFlight && x.isApplied != (x.state == opDone):
			p.w.failf("payment %d: acknowledged %t, but applied %t", number, x.state == opDone, x.isApplied)
		case namesID && (!isPaid || seq != x.seq):
			p.w.failf("the response to payment %d puts id %d in entry %d, but the ledger does not", number, x.id, x.seq)
		}
	}
}
