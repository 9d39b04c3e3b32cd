package node_test

import (
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
)

const (
	// memtableLimit holds twelve memtables of nodetest.MemberOptions, and pacedBytes holds five.
	memtableLimit, pacedBytes = 192 << 10, 80 << 10
	limitValueBytes           = 4 << 10
)

// flushFaults are the suspensions that keep a member from flushing, with the code that it reports.
var flushFaults = map[string]condition.Code{segmentWrites: condition.DiskError, "flush": condition.DiskStalled}

// newLimitedCluster returns a cluster that node 1 leads, and whose members have little memory.
func newLimitedCluster(t *testing.T, size int) *nodetest.Cluster {
	c := nodetest.NewCluster(t, size, func(o *node.Options) {
		o.Ledger.MemtableBytes, o.Ledger.MaxMemtableBytes = pacedBytes, memtableLimit
	})
	for _, m := range c.Machines {
		hookSegmentWrites(m)
		restartWithLimit(c, m, memtableLimit)
	}
	makeLeader(c, 1)
	c.Tick(20)
	return c
}

// restartWithLimit restarts a member, whose faults continue.
func restartWithLimit(c *nodetest.Cluster, m *nodetest.Machine, limit int64) {
	faults := maps.Clone(m.Suspended)
	c.Kill(m.ID)
	m.Options.Ledger.MaxMemtableBytes = limit
	c.Restart(m.ID)
	maps.Copy(m.Suspended, faults)
}

// writeBytes writes values at the leader, one per tick.
func writeBytes(c *nodetest.Cluster, total int) {
	c.T.Helper()
	leader := c.Leader()
	for range total / limitValueBytes {
		c.MustWrite(leader, "key", strings.Repeat("v", limitValueBytes))
		c.Tick(1)
	}
}

// expectStopped checks that n has stopped at its limit, and says so.
func expectStopped(c *nodetest.Cluster, n *node.Node, code condition.Code) {
	c.T.Helper()
	c.Tick(40)
	if excess := -n.Ledger().MemtableCapacity(); excess < 0 || excess > 2*limitValueBytes {
		c.T.Fatalf("the memtables are %d bytes beyond their limit", excess)
	}
	if s := n.Status(); s.Ready || s.Fault != "" || s.WarningCode != code || !strings.Contains(s.Warning, "memory limit") {
		c.T.Fatalf("ready is %v, the fault is %q, and the warning is %s: %q", s.Ready, s.Fault, s.WarningCode, s.Warning)
	}
}

// expectCaughtUp checks that n serves again, and has all entries.
func expectCaughtUp(c *nodetest.Cluster, n *node.Node) {
	c.T.Helper()
	c.Until("the member is ready", func() bool { return n.Status().Ready && n.Status().Warning == "" })
	c.MustWrite(n, "after", "the repair")
	c.AwaitEqualLedgers()
}

func TestMemberThatCannotFlushStopsAtItsMemoryLimit(t *testing.T) {
	for fault, code := range flushFaults {
		for role, id := range map[string]uint64{"leader": 1, "follower": 2} {
			t.Run(fault+"/"+role, func(t *testing.T) {
				c := newLimitedCluster(t, 3)
				m := c.Member(id)
				m.Suspended[fault] = true
				for range 4 {
					sealMemtables(c)
				}
				c.Tick(300) // A leader hands over.

				writeBytes(c, memtableLimit*3/4)
				c.Tick(40)
				if _, err := c.Read(m.Node, "key"); err != nil || !m.Node.Status().Ready {
					t.Fatalf("the member does not serve below its limit: %v", err)
				}

				writeBytes(c, 2*memtableLimit)
				expectStopped(c, m.Node, code)
				if _, err := c.Read(m.Node, "key"); !isUnavailable(err, nodeapi.NotReady) || !strings.Contains(err.Error(), "memory limit") {
					t.Errorf("a read at the limit: %v", err)
				}

				restartWithLimit(c, m, memtableLimit)
				c.Tick(40)
				expectStopped(c, m.Node, code)

				// The remaining member needs this member's vote and its acknowledgements.
				former := c.Leader().ID()
				c.Kill(former)
				c.Tick(200)
				writeBytes(c, limitValueBytes)
				c.Restart(former)

				c.Resume(id)
				expectCaughtUp(c, m.Node)
			})
		}
	}
}

func TestWaitingReadEndsAtTheMemoryLimit(t *testing.T) {
	c := newLimitedCluster(t, 3)
	m := c.Member(2)
	m.Suspended[segmentWrites], m.Suspended["apply"] = true, true
	writeBytes(c, 2*memtableLimit)
	read := m.Node.Driver().BeginBarrier(c.Now.Add(time.Hour))
	c.Tick(5)

	delete(m.Suspended, "apply")
	if _, err := c.AwaitOutcome(read); !isUnavailable(err, nodeapi.NotReady) {
		t.Errorf("the read ends with %v", err)
	}
}

// A flush of less than impairmentTime is no reason to turn clients away.
func TestMemberWithSlowFlushStaysReadyAtItsMemoryLimit(t *testing.T) {
	c := newLimitedCluster(t, 3)
	m := c.Member(2)
	restartWithLimit(c, m, 24<<10)
	c.Tick(20)

	m.Suspended["flush"] = true
	writeBytes(c, 40<<10)
	if isAtLimit, s := m.Node.Ledger().IsAtMemoryLimit(), m.Node.Status(); !isAtLimit || !s.Ready {
		t.Errorf("at the limit: %v, ready: %v, warning: %q", isAtLimit, s.Ready, s.Warning)
	}
}

// The member reaches its limit before the seal, and again before the record of its segment.
func TestMemberAppliesBeyondItsMemoryLimitToFreeMemory(t *testing.T) {
	c := newLimitedCluster(t, 3)
	m := c.Member(2)
	restartWithLimit(c, m, 8<<10)

	c.Member(1).Suspended["flush"] = true // The leader records nothing.
	writeBytes(c, 40<<10)
	c.Resume(1)
	expectCaughtUp(c, m.Node)
}

func TestSingleNodeThatCannotFlush(t *testing.T) {
	c := newLimitedCluster(t, 1)
	m := c.Member(1)
	m.Suspended[segmentWrites] = true

	// Three of these memtables exceed the limit, although the node allows four.
	large := strings.Repeat("v", memtableLimit*3/8)
	c.MustWrite(m.Node, "key", large)
	c.MustWrite(m.Node, "key", large)
	c.Tick(40)
	if _, err := c.Write(m.Node, "key", large); !isUnavailable(err, nodeapi.Overloaded) {
		t.Fatalf("a write near the limit: %v", err)
	}
	if _, err := c.Read(m.Node, "key"); err != nil || !m.Node.Status().Ready {
		t.Fatalf("the node does not serve reads below its limit: %v", err)
	}

	restartWithLimit(c, m, int64(len(large)))
	expectStopped(c, m.Node, condition.DiskError)

	c.Resume(1)
	expectCaughtUp(c, m.Node)
}

// A single node reads without a barrier, and must still report that it has stopped.
func TestSingleNodeIsNotReadyAtItsMemoryLimit(t *testing.T) {
	c := newLimitedCluster(t, 1)
	m := c.Member(1)
	m.Suspended[segmentWrites] = true

	c.MustWrite(m.Node, "key", strings.Repeat("v", memtableLimit/2))
	m.Suspended["apply"] = true
	for range 2 {
		m.Node.Driver().Begin(nodetest.Put("key", strings.Repeat("v", memtableLimit/2)), c.Now.Add(time.Minute))
	}
	c.Settle()
	delete(m.Suspended, "apply")
	expectStopped(c, m.Node, condition.DiskError)

	c.Resume(1)
	expectCaughtUp(c, m.Node)
}

// The log writer waits for the installation of a snapshot, so the snapshot must not wait for a
// flush.
func TestSnapshotOvertakesEntriesAtTheMemoryLimit(t *testing.T) {
	c := newLimitedCluster(t, 3)
	for _, m := range c.Machines {
		nodetest.TrimEarly(m.Node.Driver().Options())
	}
	m := c.Member(2)
	m.Suspended["flush"] = true
	writeBytes(c, 2*memtableLimit)
	expectStopped(c, m.Node, condition.DiskStalled)

	c.Lost = func(p nodetest.Packet) bool { return p.To == m.ID }
	writeBytes(c, 2*memtableLimit)
	c.Lost = nil
	expectCaughtUp(c, m.Node)
}

// The member can flush only after an eviction. The records of the objects follow the entry at which
// it has stopped, and a single node has no leader whose archive could tell it about them.
func TestFullDiskRecoversAtTheMemoryLimit(t *testing.T) {
	const limit = 2 * nodetest.LargeValueBytes
	random := make([]byte, limit)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	incompressible := string(random)

	for name, disks := range map[string][]int64{"single node": {0}, "follower": {0, 0, 0}} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewWatermarkCluster(t, -1, func(o *tier.Options) { o.Interval = 2 * time.Second }, disks...)
			m := c.Machines[0]
			if len(disks) > 1 {
				m = c.Member(c.Follower().ID())
			}
			m.Options.DiskReserveBytes = limit
			m.Options.KeepLogBytes = -1 // Otherwise removing old log files frees enough.
			restartWithLimit(c.Cluster, m, limit)
			c.WriteLarge(6 * limit)

			// A leader admits these writes only because it has applied none of them.
			leader := c.Leader()
			m.Suspended["apply"], m.Suspended["flush"], m.Suspended["tier"] = true, true, true
			for range 2 {
				leader.Driver().Begin(nodetest.Put("large", incompressible), c.Now.Add(time.Minute))
				c.BeginCommand(leader, ledger.SealNow())
				c.Settle()
			}
			delete(m.Suspended, "apply")
			c.Tick(40)
			restartWithLimit(c.Cluster, m, limit)
			c.Tick(60)

			m.FS.SetLimit(m.FS.Used() + nodetest.LargeValueBytes) // enough for an eviction, but not for a flush
			delete(m.Suspended, "flush")
			c.Tick(20)
			if s := m.Node.Status(); s.Ready || s.WarningCode != condition.DiskFull {
				t.Fatalf("ready is %v, and the warning is %s: %q", s.Ready, s.WarningCode, s.Warning)
			}

			c.Resume(m.ID)
			c.Until("the member is ready", func() bool { return m.Node.Status().Ready })
			c.CheckAll()
		})
	}
}

// The owner record names a root that no member reaches with less memory. The members then cannot
// tell themselves from a copy with fewer entries, whose objects the owner would delete.
func TestRestartWithLessMemoryOnFullDisksNamesTheRemedy(t *testing.T) {
	const limit, remedy = 2 * nodetest.LargeValueBytes, "or restart it with more memory"
	for name, repair := range map[string]func(*nodetest.Cluster, *nodetest.Machine){
		"space":  func(_ *nodetest.Cluster, m *nodetest.Machine) { m.FS.SetLimit(0) },
		"memory": func(c *nodetest.Cluster, m *nodetest.Machine) { restartWithLimit(c, m, 10*limit) },
	} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewWatermarkCluster(t, -1, func(o *tier.Options) { o.Interval = 2 * time.Second }, 0)
			m := c.Machines[0]
			m.Options.DiskReserveBytes = limit
			m.Options.KeepLogBytes = -1 // Otherwise removing old log files frees enough.
			restartWithLimit(c.Cluster, m, 10*limit)
			c.WriteLarge(6 * limit)

			m.Suspended["flush"], m.Suspended["tier"] = true, true
			c.WriteLarge(3 * limit)
			c.Tick(60) // The owner record is renewed.
			restartWithLimit(c.Cluster, m, limit)
			c.Tick(20)
			m.FS.SetLimit(m.FS.Used() + nodetest.LargeValueBytes) // enough for an eviction, but not for a flush
			c.Resume(m.ID)
			c.Tick(20)
			if s := m.Node.Status(); s.Ready || strings.Contains(s.Warning, remedy) {
				t.Fatalf("during the ordinary wait for a lease, ready is %v: %q", s.Ready, s.Warning)
			}

			c.Tick(300)
			if s := m.Node.Status(); s.Ready || s.WarningCode != condition.DiskFull || !strings.Contains(s.Warning, remedy) {
				t.Errorf("ready is %v, and the warning is %s: %q", s.Ready, s.WarningCode, s.Warning)
			}

			repair(c.Cluster, m)
			c.Until("the member is ready", func() bool { return m.Node.Status().Ready })
			c.Until("the disk has space", func() bool { return !m.Node.Driver().IsDiskLow() })
			c.CheckAll()
		})
	}
}
