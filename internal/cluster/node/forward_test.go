package node

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// A trackedWrite is a write and its outcome.
type trackedWrite struct {
	key string
	p   *Pending
}

// beginWrite starts a write of a unique key through n.
func (c *cluster) beginWrite(n *Node, key string) trackedWrite {
	return trackedWrite{key, n.Driver().Begin(put(key, "value of "+key), c.now.Add(5*time.Second))}
}

// checkWrites compares the clients' outcomes with the ledger. An acknowledged write must be present
// once, at its seq. A rejected write must be absent. Any other write, including one that has no
// outcome because its node crashed, must be present at most once.
func (c *cluster) checkWrites(all []trackedWrite) (acked, rejected, unknown int) {
	c.t.Helper()
	c.awaitEqualLedgers()
	l := c.leader().Ledger()
	for _, w := range all {
		versions := 0
		it, err := l.History([]byte(w.key), ^uint64(0), false)
		if err != nil {
			c.t.Fatal(err)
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
			c.t.Errorf("%s was applied %d times", w.key, versions)
		case !done || (errors.As(err, &u) && u.Reason == nodeapi.OutcomeUnknown):
			unknown++
		case err == nil:
			acked++
			if versions == 0 || seq != r.FirstSeq {
				c.t.Errorf("%s was acknowledged at seq %d, but has %d versions, the last at seq %d", w.key, r.FirstSeq, versions, seq)
			}
		case errors.As(err, &u):
			rejected++
			if versions > 0 {
				c.t.Errorf("%s was rejected (%v), but is at seq %d", w.key, err, seq)
			}
		default:
			c.t.Errorf("%s: error %v does not indicate an outcome", w.key, err)
		}
	}
	return acked, rejected, unknown
}

func isForward(p packet) bool {
	return len(p.request) > 0 && requestKind(p.request[0]) == requestForward
}
func isForwardResponse(p packet) bool {
	return len(p.request) > 0 && requestKind(p.request[0]) == requestForwardResponses
}

// TestLeaderDiesWithForwardedWrites kills the leader in each phase of a forwarded write.
func TestLeaderDiesWithForwardedWrites(t *testing.T) {
	for _, phase := range []struct {
		name    string
		arrange func(c *cluster, leader uint64) // stops the write in this phase
		there   bool                            // the write must be in the ledger at the end
		absent  bool                            // the write must not be in the ledger
	}{
		{"in flight to the leader", func(c *cluster, leader uint64) { c.hold = isForward }, false, true},
		{"queued at the leader", func(c *cluster, leader uint64) { c.member(leader).suspended["turn"] = true }, false, true},
		{"proposed but not replicated", func(c *cluster, leader uint64) {
			c.hold = func(p packet) bool { return p.from == leader }
		}, false, true},
		{"replicated but not acknowledged", func(c *cluster, leader uint64) {
			c.hold = func(p packet) bool { return p.to == leader && !isForward(p) }
		}, true, false},
		{"applied but response not delivered", func(c *cluster, leader uint64) { c.hold = isForwardResponse }, true, false},
	} {
		t.Run(phase.name, func(t *testing.T) {
			c := newCluster(t, 3, nil)
			lead := c.leader()
			c.mustWrite(lead, "before", "")
			through := c.follower()
			phase.arrange(c, lead.opts.NodeID)
			w := c.beginWrite(through, "key")
			c.settle()
			c.kill(lead.opts.NodeID)
			c.hold = nil
			c.awaitOutcome(w.p)
			c.restart(lead.opts.NodeID)
			c.mustWrite(c.leader(), "after", "")
			_, err, _ := w.p.Outcome()
			var u *nodeapi.Unavailable
			if !errors.As(err, &u) || u.Reason != nodeapi.OutcomeUnknown {
				t.Errorf("got %v, want an unknown outcome", err)
			}
			c.checkWrites([]trackedWrite{w})
			_, err = c.leader().Ledger().Get([]byte("key"), ledger.Selector{})
			if (phase.there && err != nil) || (phase.absent && err == nil) {
				t.Errorf("final read: %v", err)
			}
		})
	}
}

// TestForwardDeliveredTwice redelivers each batch immediately, later, and after its leader has been
// deposed. Each write must be applied once, and an applied write must not be rejected.
func TestForwardDeliveredTwice(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead := c.leader()
	through := c.follower()
	var copies []packet
	c.lost = func(p packet) bool {
		if isForward(p) {
			copies = append(copies, p)
			c.deliverPacket(p)
		}
		return false
	}
	var all []trackedWrite
	for i := range 10 {
		all = append(all, c.beginWrite(through, fmt.Sprint("early-", i)))
		c.settle()
	}
	again := func() {
		for _, p := range copies {
			c.deliverPacket(p)
		}
		c.settle()
	}
	again()
	// The leader is partitioned and loses a write. The same batch arrives again when it is a
	// follower.
	cut := func(p packet) bool { return (p.from == lead.opts.NodeID || p.to == lead.opts.NodeID) && !isForward(p) }
	deliver := c.lost
	c.lost = func(p packet) bool { deliver(p); return cut(p) }
	all = append(all, c.beginWrite(through, "lost"))
	c.settle()
	c.until("another leader", func() bool {
		for _, m := range c.nodes {
			if m.node != lead && m.node.raft.core.SoftState().Leader == m.id {
				return true
			}
		}
		return false
	})
	c.lost = nil
	c.leader()
	again()
	for _, w := range all {
		c.awaitOutcome(w.p)
	}
	again()
	c.checkWrites(all)
}

// TestForwardingDoesNotLoop checks that a forwarded write is not forwarded again when two followers
// each believe that the other is the leader.
func TestForwardingDoesNotLoop(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead := c.leader()
	forwards := 0
	through := c.follower()
	c.lost = func(p packet) bool {
		if isForward(p) {
			forwards++
			if p.from != through.opts.NodeID {
				t.Errorf("node %d forwarded a write again that node %d had forwarded", p.from, through.opts.NodeID)
			}
		}
		return false
	}
	w := c.beginWrite(through, "key")
	c.member(lead.opts.NodeID).suspended["turn"] = true
	c.settle()
	if err := lead.raft.core.Transfer(0); err != nil { // it is no longer the leader when it handles the batch
		t.Fatal(err)
	}
	c.member(lead.opts.NodeID).suspended["turn"] = false
	c.awaitOutcome(w.p)
	if forwards > 3 {
		t.Errorf("one write was forwarded %d times", forwards)
	}
	c.checkWrites([]trackedWrite{w})
}

// TestForwardQueueIsBounded fills the inbox of a stalled node.
func TestForwardQueueIsBounded(t *testing.T) {
	c := newCluster(t, 3, func(o *Options) { o.MaxInbox, o.MaxInboxBytes, o.MaxQueue = 1000, 1<<20, 100 })
	lead := c.leader()
	f := forwardBatch{term: lead.raft.soft.Term, incarnation: 1}
	payload := func() []byte {
		f.id++
		f.commands = nil
		for i := range 20 {
			p, err := lead.submitter.encode(t.Context(), put(fmt.Sprint(f.id, i), "value"), nil)
			if err != nil {
				t.Fatal(err)
			}
			f.commands = append(f.commands, forwardCommand{data: p.data})
		}
		return f.append(nil)
	}
	from := c.follower().opts.NodeID
	for range 10_000 {
		lead.ReceiveRequest(from, payload())
	}
	if n := len(lead.inbox.batch.frames); n > 1000 || lead.inbox.frameBytes > 1<<20 {
		t.Errorf("the inbox holds %d frames of %d bytes", n, lead.inbox.frameBytes)
	}
	if _, err := lead.Driver().Turn(); err != nil {
		t.Fatal(err)
	}
	if n := lead.queue.count.Load(); n > 100 {
		t.Errorf("%d writes are queued, want at most 100", n)
	}
	c.mustWrite(c.follower(), "key", "value")
}

// TestOutcomesUnderFaults writes through all nodes of a cluster whose messages are dropped,
// delayed, duplicated and reordered, and whose nodes stall, crash and restart.
func TestOutcomesUnderFaults(t *testing.T) {
	const seeds uint64 = 60
	var acked, rejected, unknown int
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(seed, 1))
		c := newCluster(t, 3, nil)
		c.leader()
		var all []trackedWrite
		c.lost = func(p packet) bool {
			if rng.IntN(20) == 0 {
				c.wire = append(c.wire, p) // duplicate it
			}
			return rng.IntN(30) == 0
		}
		c.hold = func(p packet) bool { return rng.IntN(4) == 0 }
		for step := range 150 {
			m := c.nodes[rng.IntN(len(c.nodes))]
			switch {
			case m.node == nil && rng.IntN(3) == 0:
				c.open(m)
			case m.node == nil:
			case rng.IntN(25) == 0:
				c.kill(m.id)
			default:
				all = append(all, c.beginWrite(m.node, fmt.Sprintf("%d-%d", seed, step)))
			}
			rng.Shuffle(len(c.wire), func(i, j int) { c.wire[i], c.wire[j] = c.wire[j], c.wire[i] })
			for range rng.IntN(6) {
				if m := c.nodes[rng.IntN(len(c.nodes))]; m.node != nil {
					c.step(m)
				}
				c.deliver()
			}
			if rng.IntN(3) == 0 {
				c.now = c.now.Add(100 * time.Millisecond)
				for _, m := range c.nodes {
					if m.node != nil && rng.IntN(4) > 0 {
						m.node.Driver().Tick()
					}
				}
			}
		}
		c.lost, c.hold = nil, nil
		for _, m := range c.nodes {
			if m.node == nil {
				c.open(m)
			}
		}
		c.tick(60)
		c.mustWrite(c.leader(), "last", "")
		a, r, u := c.checkWrites(all)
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
	c := newCluster(t, 3, nil)
	old := c.leader()
	c.mustWrite(old, "key", "1")
	alone := func(p packet) bool { return p.from == old.opts.NodeID || p.to == old.opts.NodeID }
	c.lost = alone
	all := []trackedWrite{c.beginWrite(old, "a"), c.beginWrite(old, "b")}
	hasty := trackedWrite{"hasty", old.Driver().Begin(put("hasty", ""), c.now.Add(200*time.Millisecond))}
	c.settle()
	c.tick(3)
	var u *nodeapi.Unavailable
	if _, err, done := hasty.p.Outcome(); !done || !errors.As(err, &u) || u.Reason != nodeapi.OutcomeUnknown {
		t.Errorf("a proposed write past its deadline: %v, done=%v", err, done)
	}
	var other *Node
	c.until("another leader", func() bool {
		i := slices.IndexFunc(c.nodes, func(m *machine) bool { return m.node != old && m.node.raft.soft.Leader == m.id })
		if i >= 0 {
			other = c.nodes[i].node
		}
		return i >= 0
	})
	c.mustWrite(other, "key", "2")
	stale := old.Driver().BeginBarrier(c.now.Add(time.Second))
	c.settle()
	if _, err, done := stale.Outcome(); done && err == nil {
		t.Error("a deposed leader served a read")
	}
	if _, _, done := all[0].p.Outcome(); done {
		t.Error("a write without a quorum has an outcome")
	}
	c.lost = nil
	for _, w := range all {
		if _, err := c.awaitOutcome(w.p); err != nil {
			t.Errorf("%s was overwritten and should have been retried with the next leader: %v", w.key, err)
		}
	}
	if acked, _, _ := c.checkWrites(append(all, hasty)); acked != 2 {
		t.Errorf("%d of 2 are acknowledged", acked)
	}
	if got, err := c.read(old, "key"); err != nil || got != "2" {
		t.Errorf("the old leader reads %q, %v", got, err)
	}
}

// TestPausedLeader checks that a leader that was replaced during a pause neither serves a read nor
// acknowledges a write from its outdated state.
func TestPausedLeader(t *testing.T) {
	c := newCluster(t, 3, nil)
	old := c.leader()
	c.mustWrite(old, "key", "1")
	if _, err := c.read(old, "key"); err != nil {
		t.Fatal(err)
	}
	c.pause(old.opts.NodeID)
	c.tick(30)
	c.mustWrite(c.leader(), "key", "2")
	read, write := old.Driver().BeginBarrier(c.now.Add(10*time.Second)), c.beginWrite(old, "late")
	if _, err, done := read.Outcome(); done && err == nil {
		t.Fatal("the old leader served a read without contacting a quorum")
	}
	// The old leader handles the requests before any message from its peers reaches it.
	c.hold = func(p packet) bool { return p.to == old.opts.NodeID }
	c.resume(old.opts.NodeID)
	c.settle()
	for _, p := range []*Pending{read, write.p} {
		if _, err, done := p.Outcome(); done && err == nil {
			t.Fatal("the old leader completed a request without contacting a quorum")
		}
	}
	c.hold = nil
	if _, err := c.awaitOutcome(read); err != nil {
		t.Error(err)
	}
	if e, err := old.Ledger().Get([]byte("key"), ledger.Selector{}); err != nil || string(e.Value) != "2" {
		t.Errorf("the old leader reads %v, %v", e, err)
	}
	c.awaitOutcome(write.p)
	c.checkWrites([]trackedWrite{write})
}
