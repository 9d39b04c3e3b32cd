package regional

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	recordsPrefix = "pay/"
	walletsPrefix = "wallets/"
	bankWallet    = walletsPrefix + "bank/"
	payers        = 3
	customers     = 3
	// recentIDs is the number of the newest ids among which a call chooses, so that calls collide.
	recentIDs = 3
)

const (
	changedRules    event = "rules changed"
	paid            event = "payment applied"
	declined        event = "payment or reservation declined"
	captured        event = "hold captured"
	increased       event = "hold increased"
	capturedInPart  event = "part of a hold captured"
	exceeded        event = "hold exceeded"
	sweptAccount    event = "account swept"
	voided          event = "hold voided"
	voidedEarly     event = "hold voided before its reservation"
	changedTerms    event = "terms changed"
	closedAccount   event = "account closed"
	declinedFrozen  event = "decline checked: frozen"
	declinedByTerms event = "decline checked: own bound"
	declinedByRules event = "decline checked: book's bound"
	restoredDecline event = "unreplicated decline appended"
	forcedDebit     event = "debit forced"
	paidPrivately   event = "transfer with a subject"
	refusedByRules  event = "write refused by the rules"
	openAtIncident  event = "hold open at the end of an incident"
	restoredBook    event = "book restored from an archive"
	failedOverBook  event = "book kept by a failover"
	reconciledMoney event = "unreplicated transfer appended"
)

// TestBooks runs the incidents of TestOperator while clients send lists of payments and steps of holds
// through every machine, change terms and break the rules. An admin changes the rules, and in some seeds
// erases the payments' subject. An oracle then replays the final ledger (bookoracle_test.go).
func TestBooks(t *testing.T) {
	from, n := *firstSeed, *seeds
	if *onlySeed != 0 {
		from, n = *onlySeed, 1
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the live heap is tiny
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))   // the goroutines take turns anyway

	total := counts{}
	required := []event{changedRules, paid, declined, captured, voided, voidedEarly, refusedByRules, openAtIncident,
		restoredBook, failedOverBook, reconciledMoney, evicted, changedTerms, closedAccount, declinedFrozen,
		declinedByTerms, declinedByRules, forcedDebit, paidPrivately, erased, increased, capturedInPart, exceeded, sweptAccount}
	isMissing := func(e event) bool { return total[e] == 0 && n >= defaultSeeds && !t.Failed() }
	for i := 0; i < n || i < 4*defaultSeeds && slices.ContainsFunc(required, isMissing); i++ {
		t.Run(fmt.Sprint(from+i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runBooks(t, from+i, total) })
		})
	}

	for _, e := range required {
		if t.Logf("%7d × %s", total[e], e); isMissing(e) {
			t.Errorf("no seed had this event: %s", e)
		}
	}
}

func runBooks(t *testing.T, seed int, total counts) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("reproduce with: go test ./internal/test/sim/regional -run 'TestBooks$' -v -seed %d", seed)
		}
	})
	cryptotest.SetGlobalRandom(t, uint64(seed)) // for the records' salts
	o := newOperator(t, seed, seed%3 == 0)
	load := &bookLoad{operator: o}
	load.fund()
	load.declare()
	load.start()
	o.runFor(2 * time.Second)

	o.isLastIncident = true
	[]func(){o.makeMistakes, o.loseRegion, o.loseAllDisks, o.loseRegion, o.loseZone}[seed%5]()
	o.settle()
	load.countSurvivor()
	load.isStopped.Store(true)
	o.subjects.check()
	load.awaitClients()

	// Whatever the incident has lost or repeated, a void must release every hold that is left.
	open := o.replayBook(o.mostAdvanced(), counts{}).openHolds()
	o.supervisor.counts[openAtIncident] += len(open)
	load.voidAll(open)
	o.checkMembers()
	o.must(o.replayBook(o.awaitLeader(), o.supervisor.counts).checkNothingHeld())
	o.must(o.violation)

	o.supervisor.counts[refusedByRules] += int(load.refusals.Load())
	for e, n := range o.supervisor.counts {
		total[e] += n
	}
}

// A bookLoad moves money and changes the rules. It ignores the outcomes, because the oracle judges whatever
// the ledger holds.
type bookLoad struct {
	*operator
	isStopped atomic.Bool
	callers   atomic.Int64 // the number of client goroutines
	newestID  atomic.Int64
	refusals  atomic.Int64
}

// requestRules asks a machine to give the customers' wallets a minimum. Without decidedBy, a new book
// is of the older kind, and an existing one keeps its kind.
func (l *bookLoad) requestRules(p *process, minimum int, decidedBy string) {
	book, err := accounts.Parse(fmt.Appendf(nil, `{"records":%q,"accounts":[{"prefix":%[2]q,"suffix":"/eur","unit":"EUR"},
		{"prefix":%[2]q,"suffix":"/usd","unit":"USD"},{"prefix":%[2]q,"min":%[3]d},{"prefix":%[4]q,"min":"none"}]}`,
		recordsPrefix, walletsPrefix, minimum, bankWallet))
	l.must(err)
	book.DecidedBy = decidedBy
	l.requestBookChange(p, book)
}

// requestBookChange asks a machine for new rules, or to drop the book if they are nil.
func (l *bookLoad) requestBookChange(p *process, book *accounts.Book) {
	p.Driver().BeginBookChange(bookplan.Change{Records: recordsPrefix, Book: book}, l.clock().Add(writeTimeout))
	p.woken = true
}

// fund gives the customers opening balances, which only a ledger without rules accepts.
func (l *bookLoad) fund() {
	opening := ledger.Command{IsBatch: true}
	for number := range int64(customers) {
		opening.Ops = append(opening.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: []byte(wallet(number, "eur")), Value: []byte("50")})
	}
	l.awaitLeader().Driver().Begin(&opening, l.clock().Add(writeTimeout))
	l.runFor(250 * time.Millisecond)
}

func wallet(number int64, unit string) string {
	return fmt.Sprint(walletsPrefix, number%customers, "/", unit)
}

func (l *bookLoad) declare() {
	for l.awaitLeader().Ledger().Books().Book(recordsPrefix) == nil {
		l.requestRules(l.awaitLeader(), 0, l.chooseKind())
		l.runFor(250 * time.Millisecond)
	}
}

func (l *bookLoad) chooseKind() string {
	return pick(l.rand, []string{"", accounts.DecidedByNode, accounts.DecidedByNode, accounts.DecidedByNode})
}

func (l *bookLoad) start() {
	for i := range payers {
		random := rand.New(rand.NewPCG(l.rand.Uint64(), 0))
		l.startClient(i, func() []*process { return l.running(nil) }, func(dial func() *client.Client) {
			for !l.isStopped.Load() && l.ctx.Err() == nil {
				l.act(dial(), random)
				time.Sleep(time.Duration(random.Int64N(int64(time.Second))))
			}
		})
	}
	l.changeRulesLater()
}

func (l *bookLoad) awaitClients() {
	l.runUntil("the payers to stop", func() bool { return l.callers.Load() == 0 })
	l.runFor(writeTimeout) // for the writes that they have abandoned
	l.awaitConvergence()
}

// startClient runs calls in a goroutine. Each request goes to a random one of the machines. Each call has a new client,
// because a client never returns from a void failover's higher generation.
func (l *bookLoad) startClient(number int, machines func() []*process, calls func(dial func() *client.Client)) {
	via := newCaller(l.world, 2+number) // after the slots of the shell and the watcher
	via.route = func(string) *process { return pick(via.rand, machines()) }
	dial := func() *client.Client {
		c, _ := via.newClient("localhost") // The address is valid.
		return c
	}

	l.callers.Add(1)
	l.clients.Go(func() {
		defer l.callers.Add(-1)
		calls(dial)
	})
}

func (l *bookLoad) changeRulesLater() {
	l.runAfter(l.upTo(3*time.Second), func() {
		if l.isStopped.Load() {
			return
		}

		switch p := pick(l.rand, l.running(func(p *process) bool { return !p.isCopy })); {
		case p == nil:
		case l.rand.IntN(5) == 0:
			l.requestBookChange(p, nil)
		default:
			l.requestRules(p, 10*l.rand.IntN(2), l.chooseKind())
		}
		l.changeRulesLater()
	})
}

// act makes one random call. Some calls break a rule under every version of the rules, and some under one.
func (l *bookLoad) act(c *client.Client, r *rand.Rand) {
	ctx, cancel := context.WithTimeout(l.ctx, writeTimeout)
	defer cancel()

	var err error
	switch account := wallet(r.Int64N(customers), "eur"); r.IntN(20) {
	case 0:
		_, err = c.Batch(ctx, []client.BatchOp{{Op: client.OpAdd, Key: account, Amount: big.NewInt(5)}}, "")
	case 1, 2:
		_, err = c.FreezeAccount(ctx, account)
	case 3, 4, 5:
		_, err = c.ReopenAccount(ctx, account)
	case 6, 7:
		bounds := client.AccountLimits{Min: pick(r, []string{"", "-20", "30", "rules"}), Max: pick(r, []string{"90", "rules"})}
		_, err = c.LimitAccount(ctx, account, bounds)
	case 8:
		err = l.emptyAndClose(ctx, c, account)
	default:
		err = l.sendList(ctx, c, r)
	}

	if client.IsCode(err, client.CodeRuleViolated) {
		l.refusals.Add(1)
	}
}

// emptyAndClose closes an account, unless a hold is open or another call pays it meanwhile.
func (l *bookLoad) emptyAndClose(ctx context.Context, c *client.Client, account string) error {
	v, err := c.Get(ctx, account, client.GetOptions{})
	if err != nil {
		return err
	}

	balance, _ := new(big.Int).SetString(string(v.Data), 10) // Every wallet holds an integer.
	adds := []client.TransferAdd{{Key: account, Amount: new(big.Int).Neg(balance), Force: balance.Sign() > 0}, {Key: bankWallet + "eur", Amount: balance}}
	if _, err := c.SubmitTransfer(ctx, client.Transfer{Key: fmt.Sprint(recordsPrefix, "payout-", v.Seq), Adds: adds}); err != nil {
		return err
	}

	_, err = c.CloseAccount(ctx, account)
	return err
}

// sendList sends up to five transfers with further steps of their holds, and returns one of their errors.
func (l *bookLoad) sendList(ctx context.Context, c *client.Client, r *rand.Rand) error {
	list := client.TransferList{SkipRejected: r.IntN(2) == 0}
	for range 1 + r.IntN(5) {
		list.Transfers = append(list.Transfers, l.drawTransfer(r))
	}

	// Most holds are declined or closed before a step that is drawn by itself arrives.
	for _, t := range list.Transfers {
		if t.Hold != nil && t.Hold.Action == client.HoldReserve {
			list.Transfers = append(list.Transfers, drawStep(r, t.Key), drawStep(r, t.Key))
		}
	}

	results, err := c.SubmitTransferList(ctx, list)
	for _, result := range results {
		err = cmp.Or(err, result.Err)
	}
	return err
}

func (l *bookLoad) drawTransfer(r *rand.Rand) client.Transfer {
	// The id determines the request, so a repeated id is a redelivery.
	if r.IntN(4) == 0 {
		l.newestID.Add(1)
	}
	id := max(l.newestID.Load()-r.Int64N(recentIDs), 0)
	credit := client.TransferAdd{Key: wallet(id+1, "eur"), Amount: big.NewInt(5 + id%7*5)}
	debit := client.TransferAdd{Key: wallet(id, "eur"), Amount: new(big.Int).Neg(credit.Amount)}
	if r.IntN(2) == 0 {
		debit.Min = big.NewInt(10 * (id % 2))
	}

	t := client.Transfer{Key: fmt.Sprint(recordsPrefix, "order-", id)}
	if l.subjects != nil && id%3 == 0 {
		t.Subject, t.Data = erasedSubject, id
	}
	hold := func(step client.HoldStep, adds ...client.TransferAdd) client.Transfer {
		t.Key, t.Hold, t.Adds = fmt.Sprint(recordsPrefix, "hold-", id), &step, adds
		return t
	}

	switch r.IntN(20) {
	case 0, 1:
		t.Key, credit.Amount = fmt.Sprint(recordsPrefix, "top-up-", id), big.NewInt(60)
		debit = client.TransferAdd{Key: bankWallet + "eur", Amount: big.NewInt(-60)}
	case 2, 3, 4, 5:
		return hold(client.HoldStep{Action: client.HoldReserve, Timeout: time.Minute}, debit)
	case 6, 7, 8:
		credit.Amount.Sub(credit.Amount, big.NewInt(r.Int64N(3)-1)) // more than the hold, all of it, or less
		return hold(client.HoldStep{Action: client.HoldCapture, Exceed: r.IntN(2) == 0, Force: r.IntN(8) == 0}, credit)
	case 9:
		t.Subject = ""
		return hold(client.HoldStep{Action: client.HoldVoid})
	case 10:
		credit.Key = wallet(id, "usd")
	case 11:
		debit.Force = true
	case 12, 13, 14:
		return drawStep(r, fmt.Sprint(recordsPrefix, "hold-", id))
	case 15:
		t.Key, t.Sweep = fmt.Sprint(recordsPrefix, "sweep-", id), &client.Sweep{From: debit.Key, To: credit.Key, UpTo: big.NewInt(40)}
		return t
	}

	t.Adds = []client.TransferAdd{debit, credit}
	return t
}

// drawStep returns an increase or a partial capture of a hold. Its id determines its content.
func drawStep(r *rand.Rand, key string) client.Transfer {
	id := r.Int64N(6)
	if id < 2 {
		return client.Transfer{Key: key, Hold: &client.HoldStep{Action: client.HoldIncrease, Step: fmt.Sprint(id), Amount: big.NewInt(10)}}
	}
	return client.Transfer{Key: key, Hold: &client.HoldStep{Action: client.HoldCapture, Step: fmt.Sprint(id)},
		Adds: []client.TransferAdd{{Key: wallet(id, "eur"), Amount: big.NewInt(5)}}}
}

func (l *bookLoad) voidAll(holds []string) {
	var failure error
	members := l.members()
	l.startClient(0, func() []*process { return members }, func(dial func() *client.Client) {
		for _, key := range holds {
			if result, err := dial().Void(l.ctx, key); result.Outcome != client.TransferApplied {
				failure = errors.Join(failure, fmt.Errorf("the void of the open hold %s is %s: %w", key, result.Outcome, err))
			}
		}
	})
	l.awaitClients()
	l.must(failure)
}

func (l *bookLoad) countSurvivor() {
	if l.awaitLeader().Ledger().Books().Book(recordsPrefix) == nil {
		return
	}

	happened := l.supervisor.counts
	if happened[wipedAll] > 0 {
		l.count(restoredBook)
	}
	if happened[failedOver] > 0 {
		l.count(failedOverBook)
	}
}
