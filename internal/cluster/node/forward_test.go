package node_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// A trackedWrite is a write and its outcome.
type trackedWrite struct {
	key string
	p   *node.Pending
}

// beginWrite starts a write of a unique key through n.
func beginWrite(c *nodetest.Cluster, n *node.Node, key string) trackedWrite {
	return trackedWrite{key, n.Driver().Begin(nodetest.Put(key, "value of "+key), c.Now.Add(5*time.Second))}
}

// checkWrites compares the clients' outcomes with the ledger. An acknowledged write must be present
// once, at its seq. A rejected write must be absent. Any other write, including one that has no
// outcome because its node crashed, must be present at most once.
func checkWrites(c *nodetest.Cluster, all []trackedWrite) (acked, rejected, unknown int) {
	c.T.Helper()
	c.AwaitEqualLedgers()
	l := c.Leader().Ledger()
	for _, w := range all {
		versions := 0
		it, err := l.History([]byte(w.key), ^uint64(0), false)
		if err != nil {
			c.T.Fatal(err)
		}
		var seq uint64
		for it.Next() {
			versions++
			seq = it.Entry().Seq
		}
		it.Close()
		r, err, done := w.p.Outcome()
		var u *nodeapi.Unavailable
		switch {
		case versions > 1:
			c.T.Errorf("%s was applied %d times", w.key, versions)
		case !done || (errors.As(err, &u) && u.Reason == nodeapi.OutcomeUnknown):
			unknown++
		case err == nil:
			acked++
			if versions == 0 || seq != r.FirstSeq {
				c.T.Errorf("%s was acknowledged at seq %d, but has %d versions, the last at seq %d", w.key, r.FirstSeq, versions, seq)
			}
		case errors.As(err, &u):
			rejected++
			if versions > 0 {
				c.T.Errorf("%s was rejected (%v), but is at seq %d", w.key, err, seq)
			}
		default:
			c.T.Errorf("%s: error %v does not indicate an outcome", w.key, err)
		}
	}
	return acked, rejected, unknown
}

func isForward(p nodetest.Packet) bool {
	return len(p.Request) > 0 && node.RequestKind(p.Request[0]) == node.RequestForward
}
func isForwardResponse(p nodetest.Packet) bool {
	return len(p.Request) > 0 && node.RequestKind(p.Request[0]) == node.RequestForwardResponses
}

// TestLeaderDiesWithForwardedWrites kills the leader in each phase of a forwarded write.
func TestLeaderDiesWithForwardedWrites(t *testing.T) {
	for _, phase := range []struct {
		name    string
		arrange func(c *nodetest.Cluster, leader uint64) // stops the write in this phase
		there   bool                                     // the write must be in the ledger at the end
		absent  bool                                     // the write must not be in the ledger
	}{
		{"in flight to the leader", func(c *nodetest.Cluster, leader uint64) { c.Hold = isForward }, false, true},
		{"queued at the leader", func(c *nodetest.Cluster, leader uint64) { c.Member(leader).Suspended["turn"] = true }, false, true},
		{"proposed but not replicated", func(c *nodetest.Cluster, leader uint64) {
			c.Hold = func(p nodetest.Packet) bool { return p.From == leader }
		}, false, true},
		{"replicated but not acknowledged", func(c *nodetest.Cluster, leader uint64) {
			c.Hold = func(p nodetest.Packet) bool { return p.To == leader && !isForward(p) }
		}, true, false},
		{"applied but response not delivered", func(c *nodetest.Cluster, leader uint64) { c.Hold = isForwardResponse }, true, false},
	} {
		t.Run(phase.name, func(t *testing.T) {
			c := nodetest.NewCluster(t, 3, nil)
			lead := c.Leader()
			c.MustWrite(lead, "before", "")
			through := c.Follower()
			phase.arrange(c, lead.ID())
			w := beginWrite(c, through, "key")
			c.Settle()
			c.Kill(lead.ID())
			c.Hold = nil
			c.AwaitOutcome(w.p)
			c.Restart(lead.ID())
			c.MustWrite(c.Leader(), "after", "")
			_, err, _ := w.p.Outcome()
			var u *nodeapi.Unavailable
			if !errors.As(err, &u) || u.Reason != nodeapi.OutcomeUnknown {
				t.Errorf("got %v, want an unknown outcome", err)
			}
			checkWrites(c, []trackedWrite{w})
			_, err = c.Leader().Ledger().Get([]byte("key"), ledger.Selector{})
			if (phase.there && err != nil) || (phase.absent && err == nil) {
				t.Errorf("final read: %v", err)
			}
		})
	}
}

// TestForwardDeliveredTwice redelivers each batch immediately, later, and after its leader has been
// deposed. Each write must be applied once, and an applied write must not be rejected.
func TestForwardDeliveredTwice(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead := c.Leader()
	through := c.Follower()
	var copies []nodetest.Packet
	c.Lost = func(p nodetest.Packet) bool {
		if isForward(p) {
			copies = append(copies, p)
			c.DeliverPacket(p)
		}
		return false
	}
	var all []trackedWrite
	for i := range 10 {
		all = append(all, beginWrite(c, through, fmt.Sprint("early-", i)))
		c.Settle()
	}
	again := func() {
		for _, p := range copies {
			c.DeliverPacket(p)
		}
		c.Settle()
	}
	again()
	// The leader is partitioned and loses a write. The same batch arrives again when it is a
	// follower.
	cut := func(p nodetest.Packet) bool { return (p.From == lead.ID() || p.To == lead.ID()) && !isForward(p) }
	deliver := c.Lost
	c.Lost = func(p nodetest.Packet) bool { deliver(p); return cut(p) }
	all = append(all, beginWrite(c, through, "lost"))
	c.Settle()
	c.Until("another leader", func() bool {
		for _, m := range c.Machines {
			if m.Node != lead && m.Node.Core().SoftState().Leader == m.ID {
				return true
			}
		}
		return false
	})
	c.Lost = nil
	c.Leader()
	again()
	for _, w := range all {
		c.AwaitOutcome(w.p)
	}
	again()
	checkWrites(c, all)
}

// TestForwardingDoesNotLoop checks that a forwarded write is not forwarded again when two followers
// each believe that the other is the leader.
func TestForwardingDoesNotLoop(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead := c.Leader()
	forwards := 0
	through := c.Follower()
	c.Lost = func(p nodetest.Packet) bool {
		if isForward(p) {
			forwards++
			if p.From != through.ID() {
				t.Errorf("node %d forwarded a write again that node %d had forwarded", p.From, through.ID())
			}
		}
		return false
	}
	w := beginWrite(c, through, "key")
	c.Member(lead.ID()).Suspended["turn"] = true
	c.Settle()
	if err := lead.Core().Transfer(0); err != nil { // it is no longer the leader when it handles the batch
		t.Fatal(err)
	}
	c.Member(lead.ID()).Suspended["turn"] = false
	c.AwaitOutcome(w.p)
	if forwards > 3 {
		t.Errorf("one write was forwarded %d times", forwards)
	}
	checkWrites(c, []trackedWrite{w})
}

// TestForwardQueueIsBounded fills the inbox of a stalled node.
func TestForwardQueueIsBounded(t *testing.T) {
	c := nodetest.NewCluster(t, 3, func(o *node.Options) { o.MaxInbox, o.MaxInboxBytes, o.MaxQueue = 1000, 1<<20, 100 })
	lead := c.Leader()
	var batchID uint64
	payload := func() []byte {
		batchID++
		var cmds []*ledger.Command
		for i := range 20 {
			cmds = append(cmds, nodetest.Put(fmt.Sprint(batchID, i), "value"))
		}
		request, err := lead.EncodeForwardBatch(t.Context(), batchID, cmds)
		if err != nil {
			t.Fatal(err)
		}
		return request
	}
	from := c.Follower().ID()
	for range 10_000 {
		lead.ReceiveRequest(from, payload())
	}
	if n, size := lead.InboxFrames(); n > 1000 || size > 1<<20 {
		t.Errorf("the inbox holds %d frames of %d bytes", n, size)
	}
	if _, err := lead.Driver().Turn(); err != nil {
		t.Fatal(err)
	}
	if n := lead.QueuedWrites(); n > 100 {
		t.Errorf("%d writes are queued, want at most 100", n)
	}
	c.MustWrite(c.Follower(), "key", "value")
}

// TestOutcomesUnderFaults writes through all nodes of a cluster whose messages are dropped,
// delayed, duplicated and reordered, and whose nodes stall, crash and restart.
func TestOutcomesUnderFaults(t *testing.T) {
	const seeds uint64 = 60
	var acked, rejected, unknown int
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(seed, 1))
		c := nodetest.NewCluster(t, 3, nil)
		c.Leader()
		var all []trackedWrite
		c.Lost = func(p nodetest.Packet) bool {
			if rng.IntN(20) == 0 {
				c.Wire = append(c.Wire, p) // duplicate it
			}
			return rng.IntN(30) == 0
		}
		c.Hold = func(p nodetest.Packet) bool { return rng.IntN(4) == 0 }
		for step := range 150 {
			m := c.Machines[rng.IntN(len(c.Machines))]
			switch {
			case m.Node == nil && rng.IntN(3) == 0:
				c.Open(m)
			case m.Node == nil:
			case rng.IntN(25) == 0:
				c.Kill(m.ID)
			default:
				all = append(all, beginWrite(c, m.Node, fmt.Sprintf("%d-%d", seed, step)))
			}
			rng.Shuffle(len(c.Wire), func(i, j int) { c.Wire[i], c.Wire[j] = c.Wire[j], c.Wire[i] })
			for range rng.IntN(6) {
				if m := c.Machines[rng.IntN(len(c.Machines))]; m.Node != nil {
					c.Step(m)
				}
				c.Deliver()
			}
			if rng.IntN(3) == 0 {
				c.Now = c.Now.Add(100 * time.Millisecond)
				for _, m := range c.Machines {
					if m.Node != nil && rng.IntN(4) > 0 {
						m.Node.Driver().Tick()
					}
				}
			}
		}
		c.Lost, c.Hold = nil, nil
		for _, m := range c.Machines {
			if m.Node == nil {
				c.Open(m)
			}
		}
		c.Tick(60)
		c.MustWrite(c.Leader(), "last", "")
		a, r, u := checkWrites(c, all)
		acked, rejected, unknown = acked+a, rejected+r, unknown+u
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
	t.Logf("%d acknowledged, %d rejected, %d unknown", acked, rejected, unknown)
	if acked < rejected+unknown {
		t.Error("too few writes succeeded for a meaningful test")
	}
}

// TestIsolatedLeader checks that a partitioned leader acknowledges no write and serves no read.
// After the partition heals, each write is either in the ledger or was reported as unknown.
func TestIsolatedLeader(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	old := c.Leader()
	c.MustWrite(old, "key", "1")
	alone := func(p nodetest.Packet) bool { return p.From == old.ID() || p.To == old.ID() }
	c.Lost = alone
	all := []trackedWrite{beginWrite(c, old, "a"), beginWrite(c, old, "b")}
	hasty := trackedWrite{"hasty", old.Driver().Begin(nodetest.Put("hasty", ""), c.Now.Add(200*time.Millisecond))}
	c.Settle()
	c.Tick(3)
	var u *nodeapi.Unavailable
	if _, err, done := hasty.p.Outcome(); !done || !errors.As(err, &u) || u.Reason != nodeapi.OutcomeUnknown {
		t.Errorf("a proposed write past its deadline: %v, done=%v", err, done)
	}
	var other *node.Node
	c.Until("another leader", func() bool {
		i := slices.IndexFunc(c.Machines, func(m *nodetest.Machine) bool { return m.Node != old && m.Node.SoftState().Leader == m.ID })
		if i >= 0 {
			other = c.Machines[i].Node
		}
		return i >= 0
	})
	c.MustWrite(other, "key", "2")
	stale := old.Driver().BeginBarrier(c.Now.Add(time.Second))
	c.Settle()
	if _, err, done := stale.Outcome(); done && err == nil {
		t.Error("a deposed leader served a read")
	}
	if _, _, done := all[0].p.Outcome(); done {
		t.Error("a write without a quorum has an outcome")
	}
	c.Lost = nil
	for _, w := range all {
		if _, err := c.AwaitOutcome(w.p); err != nil {
			t.Errorf("%s was overwritten and should have been retried with the next leader: %v", w.key, err)
		}
	}
	if acked, _, _ := checkWrites(c, append(all, hasty)); acked != 2 {
		t.Errorf("%d of 2 are acknowledged", acked)
	}
	if got, err := c.Read(old, "key"); err != nil || got != "2" {
		t.Errorf("the old leader reads %q, %v", got, err)
	}
}

// TestPausedLeader checks that a leader that was replaced during a pause neither serves a read nor
// acknowledges a write from its outdated state.
func TestPausedLeader(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	old := c.Leader()
	c.MustWrite(old, "key", "1")
	if _, err := c.Read(old, "key"); err != nil {
		t.Fatal(err)
	}
	c.Pause(old.ID())
	c.Tick(30)
	c.MustWrite(c.Leader(), "key", "2")
	read, write := old.Driver().BeginBarrier(c.Now.Add(10*time.Second)), beginWrite(c, old, "late")
	if _, err, done := read.Outcome(); done && err == nil {
		t.Fatal("the old leader served a read without contacting a quorum")
	}
	// The old leader handles the requests before any message from its peers reaches it.
	c.Hold = func(p nodetest.Packet) bool { return p.To == old.ID() }
	c.Resume(old.ID())
	c.Settle()
	for _, p := range []*node.Pending{read, write.p} {
		if _, err, done := p.Outcome(); done && err == nil {
			t.Fatal("the old leader completed a request without contacting a quorum")
		}
	}
	c.Hold = nil
	if _, err := c.AwaitOutcome(read); err != nil {
		t.Error(err)
	}
	if e, err := old.Ledger().Get([]byte("key"), ledger.Selector{}); err != nil || string(e.Value) != "2" {
		t.Errorf("the old leader reads %v, %v", e, err)
	}
	c.AwaitOutcome(write.p)
	checkWrites(c, []trackedWrite{write})
}
