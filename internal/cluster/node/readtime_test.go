package node

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

// newUpgradedCluster returns three members that have announced the current feature level.
func newUpgradedCluster(t *testing.T, edit func(*Options)) *cluster {
	c := newCluster(t, 3, edit)
	c.levels = map[uint64]uint16{1: identity.Level, 2: identity.Level, 3: identity.Level, 4: identity.Level}
	c.until("the current level", func() bool { return c.leader().Status().Level == identity.Level })
	return c
}

func isCloseTimePacket(p packet) bool {
	return len(p.request) > 0 && requestKind(p.request[0]) == requestCloseTime
}

func carriesEntries(p packet) bool { return len(p.message.Entries) > 0 }

func isDone(p *Pending) bool {
	_, _, done := p.Outcome()
	return done
}

// proposeUncommitted has the leader stamp a write that cannot commit until c.hold is cleared. It
// returns a time after the stamp and before the clock.
func (c *cluster) proposeUncommitted(leader *Node, key, value string) (micros int64) {
	c.hold = carriesEntries
	leader.Driver().Begin(put(key, value), c.now.Add(time.Minute))
	c.settle()
	c.tick(2)
	return c.now.Add(-time.Millisecond).UnixMicro()
}

func (c *cluster) beginReadAt(n *Node, micros int64) *Pending {
	return n.Driver().BeginBarrierAt(micros, c.now.Add(time.Minute))
}

// expectValueAt waits for a read of n, and checks the value that n then has as of a time.
func (c *cluster) expectValueAt(read *Pending, n *Node, micros int64, want string) {
	c.t.Helper()
	if _, err := c.awaitOutcome(read); err != nil {
		c.t.Fatal(err)
	}
	e, err := n.Ledger().Get([]byte("key"), ledger.Selector{Kind: ledger.AsOfTime, Time: micros})
	if err != nil || string(e.Value) != want {
		c.t.Fatalf("node %d has %+v, %v; want the value %q", n.opts.NodeID, e, err, want)
	}
}

func TestReadOfPastTimeWaitsForStampedWrites(t *testing.T) {
	for name, choose := range map[string]func(*cluster) *Node{
		"leader":   (*cluster).leader,
		"follower": (*cluster).follower,
		"learner":  func(c *cluster) *Node { return c.join(c.leader(), 4, true).node },
	} {
		t.Run(name, func(t *testing.T) {
			c := newUpgradedCluster(t, nil)
			leader, reader := c.leader(), choose(c)
			c.mustWrite(leader, "key", "100")
			c.awaitEqualLedgers()
			midnight := c.proposeUncommitted(leader, "key", "170")
			last := leader.Driver().Probe().Last

			past := c.beginReadAt(reader, midnight)
			future := c.beginReadAt(reader, c.now.Add(time.Hour).UnixMicro())
			ordinary := reader.Driver().BeginBarrier(c.now.Add(time.Minute))
			c.tick(2)
			if isDone(past) || !isDone(future) || !isDone(ordinary) {
				t.Fatalf("done: past %t, future %t, ordinary %t", isDone(past), isDone(future), isDone(ordinary))
			}
			c.expectValueAt(future, reader, midnight, "100")
			c.hold = nil
			c.expectValueAt(past, reader, midnight, "170")
			if got := leader.Driver().Probe().Last; got != last {
				t.Errorf("the reads moved the end of the log from %d to %d", last, got)
			}
			c.expectEntryTime(leader, 0) // The read of the future has closed no time.
		})
	}
}

func TestReadOfPastTimeWaitsOnSingleNode(t *testing.T) {
	c := newCluster(t, 1, nil)
	n := c.leader()
	c.mustWrite(n, "key", "100")
	c.member(1).suspended["persist"] = true
	midnight := c.proposeUncommitted(n, "key", "170")
	read := c.beginReadAt(n, midnight)
	c.tick(2)
	if isDone(read) {
		t.Fatal("the read did not wait for the disk")
	}
	c.resume(1)
	c.expectValueAt(read, n, midnight, "170")
}

func TestClosedTimeSurvivesClockSetBack(t *testing.T) {
	walls := wallClocks{}
	c := newUpgradedCluster(t, walls.install)
	leader, follower := c.leader(), c.follower()
	c.mustWrite(leader, "key", "100")
	c.tick(30)
	midnight := c.now.UnixMicro() - 1
	c.expectValueAt(c.beginReadAt(follower, midnight), follower, midnight, "100")

	walls[leader.opts.NodeID] = -2 * time.Second // too little for the other members to outvote it
	if got := c.mustWrite(leader, "key", "170").Time; got != midnight+1 {
		t.Errorf("the write has the time %d, want %d", got, midnight+1)
	}
}

func TestTimeIsClosedAgainAfterLeaderChange(t *testing.T) {
	c := newUpgradedCluster(t, nil)
	old := c.leader()
	c.mustWrite(old, "key", "100")
	c.awaitEqualLedgers()
	id := old.opts.NodeID
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	c.member(id).suspended["tick"] = true
	var current *Node
	c.until("a new leader", func() bool {
		for _, m := range c.nodes {
			if m.id != id && m.node.Driver().Probe().Role == raft.Leader {
				current = m.node
			}
		}
		return current != nil
	})
	c.mustWrite(current, "key", "120")

	// The deposed leader closes the time and has nothing to wait for. It then receives the new
	// leader's entries, while the other follower cannot make the last one durable.
	for _, m := range c.nodes {
		m.suspended["persist"] = m.id != id
	}
	midnight := c.proposeUncommitted(current, "key", "170")
	read := c.beginReadAt(old, midnight)
	c.settle()
	c.lost, c.hold = nil, nil
	c.member(id).suspended["tick"] = false
	c.tick(8)
	if p := old.Driver().Probe(); p.Leader != current.opts.NodeID || isDone(read) {
		t.Fatalf("the read is done: %t; its node has the state %+v", isDone(read), p)
	}
	for _, m := range c.nodes {
		c.resume(m.id)
	}
	c.expectValueAt(read, old, midnight, "170")
}

func TestLostCloseTimeMessagesAreRepeated(t *testing.T) {
	c := newUpgradedCluster(t, nil)
	follower := c.follower()
	c.mustWrite(c.leader(), "key", "100")
	c.tick(1)
	midnight := c.now.UnixMicro() - 1
	c.lost = isCloseTimePacket
	read := c.beginReadAt(follower, midnight)
	impatient := follower.Driver().BeginBarrierAt(midnight, c.now.Add(200*time.Millisecond))
	c.tick(4)
	if _, err, _ := impatient.Outcome(); err == nil || isDone(read) {
		t.Fatalf("without the leader's response, one read returned %v, and the other is done: %t", err, isDone(read))
	}
	c.lost = nil
	c.expectValueAt(read, follower, midnight, "100")
}

func TestReadOfPastTimeDuringUpgrade(t *testing.T) {
	for leaderLevel, mustWait := range map[uint16]bool{levelClosedTimes - 1: false, levelClosedTimes: true} {
		c := newCluster(t, 3, nil)
		leader, follower := c.leader(), c.follower()
		c.levels = map[uint64]uint16{leader.opts.NodeID: leaderLevel} // The cluster's level stays low.
		c.lost = func(p packet) bool { return isCloseTimePacket(p) && leaderLevel < levelClosedTimes }
		c.mustWrite(leader, "key", "100")
		c.awaitEqualLedgers()
		midnight := c.proposeUncommitted(leader, "key", "170")
		read := c.beginReadAt(follower, midnight)
		c.tick(2)
		if isDone(read) == mustWait {
			t.Errorf("with a leader at level %d, the read is done: %t", leaderLevel, isDone(read))
		}
		c.hold = nil
		if _, err := c.awaitOutcome(read); err != nil {
			t.Error(err)
		}
	}
}
