package regional

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/bank"
)

const (
	tellers = 8
	// bankShare divides -seeds, because a seed of TestBank makes many more requests than one of
	// TestOperator.
	bankShare = 10
)

// TestBank runs the transactions of package bank through random members, while members lose power,
// pause or are cut off, responses are lost, and requests are delayed or duplicated.
func TestBank(t *testing.T) {
	from, n := *firstSeed, max(*seeds/bankShare, 1)
	if *onlySeed != 0 {
		from, n = *onlySeed, 1
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the goroutines take turns anyway
	for seed := from; seed < from+n; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runBank(t, seed) })
		})
	}
}

func runBank(t *testing.T, seed int) {
	w := newEmptyWorld(t, seed, 25*time.Millisecond, 250*time.Millisecond)
	time.Sleep(time.Until(w.clock()))
	w.supervisor = &supervisor{w: w, counts: counts{}}
	o := &operator{world: w, home: "eu", size: map[string]int{"eu": 3, "us": w.rand.IntN(2)}}
	ctx, stop := context.WithCancel(t.Context())
	t.Cleanup(func() {
		stop()
		synctest.Wait()
		crash(o.all...) // releases the requests that wait for a node
		w.supervisor.handover.Add(1)
		o.clients.Wait()
		if t.Failed() {
			t.Logf("reproduce with: go test ./internal/test/sim/regional -run 'TestBank$' -v -seed %d", seed)
		}
	})
	first := o.newMachine(o.newID(), o.home)
	first.start()
	o.cluster = first.ClusterID()
	o.repairMembers()

	var b bank.Bank
	var running atomic.Int64
	begin := func(number int, run func(*client.Client)) {
		c := newTeller(w, &b, seed, number)
		running.Add(1)
		o.clients.Go(func() {
			defer running.Add(-1)
			run(c)
		})
	}
	isIdle := func() bool { return running.Load() == 0 }
	var verifiers []string
	var err error
	begin(0, func(c *client.Client) {
		b.Open(ctx, c)
		verifiers, err = c.FetchVerifiers(ctx)
		for client.IsCode(err, client.CodeNoRoute) { // the new ledger has no signing key yet
			time.Sleep(100 * time.Millisecond)
			verifiers, err = c.FetchVerifiers(ctx)
		}
	})
	o.runUntil("the bank to open", isIdle)
	o.must(err)

	hours, closeBank := context.WithCancel(ctx)
	defer closeBank()
	for i := range tellers {
		begin(i, func(c *client.Client) {
			if i < 2 {
				o.must(c.SetVerifiers(verifiers...))
			}
			b.RunTeller(hours, c, uint64(seed), i)
		})
	}
	for range 6 {
		before, _ := b.Progress()
		o.runUntil("transactions", func() bool {
			now, anomaly := b.Progress()
			o.must(anomaly)
			return now.Committed >= before.Committed+40
		})
		o.disruptMember()
	}
	closeBank()
	o.runUntil("the tellers to stop", isIdle)
	o.awaitConvergence()
	var anomaly error
	begin(0, func(c *client.Client) { anomaly = b.CheckLedger(ctx, c) })
	o.runUntil("the check of the ledger", isIdle)
	o.must(anomaly)
	total, _ := b.Progress()
	if t.Logf("%+v in %v", total, o.now); total.Conflicts == 0 || total.Audits == 0 {
		t.Error("the run had no conflict or no audit")
	}
}

// disruptMember takes a member, usually the leader, out of service for a while.
func (o *operator) disruptMember() {
	p := pick(o.rand, []*process{o.awaitLeader(), o.awaitLeader(), pick(o.rand, o.running(nil))})
	outage := o.upTo(4 * time.Second)
	switch o.rand.IntN(3) {
	case 0:
		o.logf("%v loses power", p)
		crash(p)
		o.runFor(outage)
		p.start()
	case 1:
		o.logf("%v is cut off", p)
		p.side = 1
		o.runFor(outage)
		p.side = 0
	default:
		o.logf("%v pauses", p)
		p.paused = true
		o.runFor(outage)
		p.paused = false
	}
}

// newTeller returns a client behind a load balancer that selects a random machine for each request.
func newTeller(w *world, b *bank.Bank, seed, number int) *client.Client {
	c := newCaller(w, number)
	c.route = func(string) *process { return pick(c.rand, w.running(nil)) }
	teller, err := client.New([]string{"http://localhost"}, client.Options{
		HTTPClient: &http.Client{Transport: b.DelayRequests(lossyCaller{c}, uint64(seed), number)},
		Rounds:     []int{4, 1}[number%2], Rand: func() float64 { return 0.5 }})
	w.must(err)
	return teller
}

// A lossyCaller loses some responses to batches.
type lossyCaller struct{ *caller }

func (c lossyCaller) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := c.caller.RoundTrip(r)
	if err == nil && r.URL.Path == "/v1/batch" && c.rand.IntN(10) == 0 {
		return nil, syscall.ECONNRESET
	}
	return resp, err
}
