package e2e

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// TestLinearizable has clients read and write through random nodes while nodes are killed or paused
// and links fail. After healing, the history must be linearizable, and all nodes must have the same
// ledger, with every acknowledged write and no rejected one.
func TestLinearizable(t *testing.T) {
	// With so little log retained, a node that was down catches up from segments.
	c := formCluster(t, clusterOptions{linked: true, env: append(smallFiles(), "SCRIBE_STORAGE_KEEP_LOG_BYTES=1MiB")})
	h := &history{c: c, nodes: c.nodes, keys: 100}
	n := &nemesis{c: c, t: t, rnd: rand.New(rand.NewPCG(*faultSeed, 1)), count: make(map[string]int)}
	wanted, clients := *operations, 32
	if raceEnabled {
		wanted = min(wanted, 4000)
	}
	over := make(chan struct{})
	stop := make(chan struct{})
	began := time.Now()
	go func() {
		defer close(over)
		h.run(clients, stop, *faultSeed)
	}()
	// Clients complete this many operations between faults. Every fault is injected once before any
	// repeats.
	const between = 1500
	var order []int
	for least := between; h.done() < wanted; least += between {
		eventually(t, func() string {
			if n := h.done(); n < least {
				return fmt.Sprintf("%d operations of %d are done", n, least)
			}
			return ""
		})
		if len(order) == 0 {
			order = n.faultOrder()
		}
		n.inject(faults[order[0]])
		order = order[1:]
		least = max(least, h.done())
		if t.Failed() {
			close(stop)
			<-over
			t.FailNow()
		}
	}
	close(stop)
	<-over
	c.awaitReady(c.nodes...)
	n.reading.Wait()
	took := time.Since(began)
	acked, rejected, unsure, reads := h.count()
	t.Logf("seed %d: %d operations in %v: %d writes acknowledged, %d failed preconditions, %d indeterminate, %d reads", *faultSeed, len(h.ops), took.Round(time.Millisecond), acked, rejected, unsure, reads)
	t.Logf("faults: %v; %d reads were queued at paused leaders, %d of them returned the new value", n.count, n.queued.Load(),
		n.fresh.Load())
	at := h.checkAgainstLedger(t, c.replayAll(c.nodes...))
	h.checkLinearizable(t, at)
}

// faultOrder returns the indexes of all faults: the mandatory ones first, then the others in random
// order.
func (n *nemesis) faultOrder() (out []int) {
	for i := range mandatoryFaults {
		out = append(out, i)
	}
	for _, i := range n.rnd.Perm(len(faults) - mandatoryFaults) {
		out = append(out, mandatoryFaults+i)
	}
	return out
}

// inject injects one fault, heals it and waits until all nodes are ready.
func (n *nemesis) inject(f fault) {
	n.t.Helper()
	n.count[f.name]++
	began := time.Now()
	f.inject(n)
	n.c.links.heal()
	for _, p := range n.c.nodes {
		if !p.isRunning() {
			p.start()
		}
	}
	healed := time.Now()
	n.c.awaitReady(n.c.nodes...)
	n.t.Logf("%-22s for %v, recovered %v later", f.name, healed.Sub(began).Round(time.Millisecond),
		time.Since(healed).Round(time.Millisecond))
}

// hold keeps a fault in place for a random duration.
func (n *nemesis) hold(least, most time.Duration) {
	<-time.After(least + time.Duration(n.rnd.Int64N(int64(most-least))))
}
