package node_test

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

func isCloseTimePacket(p nodetest.Packet) bool {
	return len(p.Request) > 0 && node.RequestKind(p.Request[0]) == node.RequestCloseTime
}

func carriesEntries(p nodetest.Packet) bool { return len(p.Message.Entries) > 0 }

func isDone(p *node.Pending) bool {
	_, _, done := p.Outcome()
	return done
}

// proposeUncommitted has the leader stamp a write that cannot commit until c.hold is cleared. It
// returns a time after the stamp and before the clock.
func proposeUncommitted(c *nodetest.Cluster, leader *node.Node, key, value string) (micros int64) {
	c.Hold = carriesEntries
	leader.Driver().Begin(nodetest.Put(key, value), c.Now.Add(time.Minute))
	c.Settle()
	c.Tick(2)
	return c.Now.Add(-time.Millisecond).UnixMicro()
}

func beginReadAt(c *nodetest.Cluster, n *node.Node, micros int64) *node.Pending {
	return n.Driver().BeginBarrierAt(micros, c.Now.Add(time.Minute))
}

// expectValueAt waits for a read of n, and checks the value that n then has as of a time.
func expectValueAt(c *nodetest.Cluster, read *node.Pending, n *node.Node, micros int64, want string) {
	c.T.Helper()
	if _, err := c.AwaitOutcome(read); err != nil {
		c.T.Fatal(err)
	}
	e, err := n.Ledger().Get([]byte("key"), ledger.Selector{Kind: ledger.AsOfTime, Time: micros})
	if err != nil || string(e.Value) != want {
		c.T.Fatalf("node %d has %+v, %v; want the value %q", n.ID(), e, err, want)
	}
}

func TestReadOfPastTimeWaitsForStampedWrites(t *testing.T) {
	for name, choose := range map[string]func(*nodetest.Cluster) *node.Node{
		"leader":   (*nodetest.Cluster).Leader,
		"follower": (*nodetest.Cluster).Follower,
		"learner":  func(c *nodetest.Cluster) *node.Node { return c.Join(c.Leader(), 4, true).Node },
	} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewCluster(t, 3, nil)
			leader, reader := c.Leader(), choose(c)
			c.MustWrite(leader, "key", "100")
			c.AwaitEqualLedgers()
			midnight := proposeUncommitted(c, leader, "key", "170")
			last := leader.Driver().Probe().Last

			past := beginReadAt(c, reader, midnight)
			future := beginReadAt(c, reader, c.Now.Add(time.Hour).UnixMicro())
			ordinary := reader.Driver().BeginBarrier(c.Now.Add(time.Minute))
			c.Tick(2)
			if isDone(past) || !isDone(future) || !isDone(ordinary) {
				t.Fatalf("done: past %t, future %t, ordinary %t", isDone(past), isDone(future), isDone(ordinary))
			}
			expectValueAt(c, future, reader, midnight, "100")
			c.Hold = nil
			expectValueAt(c, past, reader, midnight, "170")
			if got := leader.Driver().Probe().Last; got != last {
				t.Errorf("the reads moved the end of the log from %d to %d", last, got)
			}
			expectEntryTime(c, leader, 0) // The read of the future has closed no time.
		})
	}
}

func TestReadOfPastTimeWaitsOnSingleNode(t *testing.T) {
	c := nodetest.NewCluster(t, 1, nil)
	n := c.Leader()
	c.MustWrite(n, "key", "100")
	c.Member(1).Suspended["persist"] = true
	midnight := proposeUncommitted(c, n, "key", "170")
	read := beginReadAt(c, n, midnight)
	c.Tick(2)
	if isDone(read) {
		t.Fatal("the read did not wait for the disk")
	}
	c.Resume(1)
	expectValueAt(c, read, n, midnight, "170")
}

func TestClosedTimeSurvivesClockSetBack(t *testing.T) {
	walls := wallClocks{}
	c := nodetest.NewCluster(t, 3, walls.install)
	leader, follower := c.Leader(), c.Follower()
	c.MustWrite(leader, "key", "100")
	c.Tick(30)
	midnight := c.Now.UnixMicro() - 1
	expectValueAt(c, beginReadAt(c, follower, midnight), follower, midnight, "100")

	walls[leader.ID()] = -2 * time.Second // too little for the other members to outvote it
	if got := c.MustWrite(leader, "key", "170").Time; got != midnight+1 {
		t.Errorf("the write has the time %d, want %d", got, midnight+1)
	}
}

func TestTimeIsClosedAgainAfterLeaderChange(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	old := c.Leader()
	c.MustWrite(old, "key", "100")
	c.AwaitEqualLedgers()
	id := old.ID()
	c.Lost = func(p nodetest.Packet) bool { return p.From == id || p.To == id }
	c.Member(id).Suspended["tick"] = true
	var current *node.Node
	c.Until("a new leader", func() bool {
		for _, m := range c.Machines {
			if m.ID != id && m.Node.Driver().Probe().Role == raft.Leader {
				current = m.Node
			}
		}
		return current != nil
	})
	c.MustWrite(current, "key", "120")

	// The deposed leader closes the time and has nothing to wait for. It then receives the new
	// leader's entries, while the other follower cannot make the last one durable.
	for _, m := range c.Machines {
		m.Suspended["persist"] = m.ID != id
	}
	midnight := proposeUncommitted(c, current, "key", "170")
	read := beginReadAt(c, old, midnight)
	c.Settle()
	c.Lost, c.Hold = nil, nil
	c.Member(id).Suspended["tick"] = false
	c.Tick(8)
	if p := old.Driver().Probe(); p.Leader != current.ID() || isDone(read) {
		t.Fatalf("the read is done: %t; its node has the state %+v", isDone(read), p)
	}
	for _, m := range c.Machines {
		c.Resume(m.ID)
	}
	expectValueAt(c, read, old, midnight, "170")
}

func TestLostCloseTimeMessagesAreRepeated(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	follower := c.Follower()
	c.MustWrite(c.Leader(), "key", "100")
	c.Tick(1)
	midnight := c.Now.UnixMicro() - 1
	c.Lost = isCloseTimePacket
	read := beginReadAt(c, follower, midnight)
	impatient := follower.Driver().BeginBarrierAt(midnight, c.Now.Add(200*time.Millisecond))
	c.Tick(4)
	if _, err, _ := impatient.Outcome(); err == nil || isDone(read) {
		t.Fatalf("without the leader's response, one read returned %v, and the other is done: %t", err, isDone(read))
	}
	c.Lost = nil
	expectValueAt(c, read, follower, midnight, "100")
}
