package node_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// impairments leave a member able to append. Each shows once sealMemtables has given the member work.
var impairments = []struct {
	name, warning string
	inject        func(m *nodetest.Machine)
}{
	{"apply waits", "cannot apply its log", func(m *nodetest.Machine) { m.Suspended["apply"] = true }},
	{"segments are read-only", "segments cannot be written", func(m *nodetest.Machine) {
		m.Suspended[segmentWrites] = true
	}},
}

// segmentWrites is suspended like a step, on the machines of newImpairableCluster.
const segmentWrites = "segment writes"

// newImpairableCluster is newLedCluster with disks whose segments can become read-only.
func newImpairableCluster(t *testing.T, size int) (*nodetest.Cluster, *node.Node) {
	c, _ := newLedCluster(t, size, membership.Policy{})
	for _, m := range c.Machines {
		hookSegmentWrites(m)
		c.Kill(m.ID)
		c.Restart(m.ID)
	}
	leader := makeLeader(c, 1)
	c.Tick(20)
	return c, leader
}

// hookSegmentWrites makes the machine's next process obey the suspension of segmentWrites.
func hookSegmentWrites(m *nodetest.Machine) {
	m.Hook = func(op vfs.Op) vfs.Decision {
		if m.Suspended[segmentWrites] && op.Kind == vfs.OpCreate && strings.Contains(op.Name, "/segments/") {
			return vfs.Decision{Err: syscall.EROFS}
		}
		return vfs.Decision{}
	}
}

func sealMemtables(c *nodetest.Cluster) {
	c.Leader().Driver().Begin(nodetest.Put("key", "value"), c.Now.Add(time.Second))
	c.Settle()
	c.BeginCommand(c.Leader(), ledger.SealNow())
	c.Settle()
}

// expectLeader checks the leader, and the number of elections since the given term.
func expectLeader(c *nodetest.Cluster, id, term, elections uint64) {
	c.T.Helper()
	if st := c.Node(id).RaftStatus(); st.Role != raft.Leader || st.Term != term+elections {
		c.T.Fatalf("node %d leads term %d, want node %d and term %d", st.Leader, st.Term, id, term+elections)
	}
}

func TestImpairedLeaderHandsOver(t *testing.T) {
	for _, impairment := range impairments {
		t.Run(impairment.name, func(t *testing.T) {
			c, leader := newImpairableCluster(t, 3)
			term := leader.RaftStatus().Term
			impairment.inject(c.Member(1))
			impairment.inject(c.Member(2))
			sealMemtables(c)
			c.Tick(20)
			expectLeader(c, 1, term, 0)

			c.Tick(300)
			expectLeader(c, 3, term, 1)
			c.MustWrite(c.Node(3), "key", "value")
			if warning := leader.Status().Warning; !strings.Contains(warning, impairment.warning) {
				t.Errorf("the warning is %q", warning)
			}

			for range 2 {
				if err := change(c, membership.Transfer, 1); err != nil {
					t.Fatal(err)
				}
				c.Tick(10)
			}
			expectLeader(c, 3, term, 5)

			c.Resume(1)
			c.Tick(20)
			if warning := leader.Status().Warning; warning != "" {
				t.Errorf("the warning after the repair is %q", warning)
			}
		})
	}
}

// TestImpairmentOfAllMembers lets the fault reach the leader a second before the others.
func TestImpairmentOfAllMembers(t *testing.T) {
	for _, impairment := range impairments {
		t.Run(impairment.name, func(t *testing.T) {
			c, leader := newImpairableCluster(t, 3)
			term := leader.RaftStatus().Term
			for _, m := range c.Machines {
				impairment.inject(m)
			}
			c.Member(2).Suspended["persist"] = true
			sealMemtables(c)
			c.Tick(10)
			delete(c.Member(2).Suspended, "persist")
			c.Tick(400)
			expectLeader(c, 1, term, 0)

			if err := change(c, membership.Transfer, 0); err != nil {
				t.Errorf("a requested transfer: %v", err)
			}
			c.Kill(c.Leader().ID())
			c.Tick(400)
			c.Leader() // An impaired member still campaigns.
		})
	}
}

func TestSuccessorIsNotImpaired(t *testing.T) {
	for _, impairment := range impairments {
		for _, request := range []struct {
			op membership.Op
			id uint64
		}{{membership.Transfer, 0}, {membership.ForceLeave, 1}} {
			c, leader := newImpairableCluster(t, 4)
			term := leader.RaftStatus().Term
			impairment.inject(c.Member(2))
			sealMemtables(c)
			c.Tick(50)
			if err := change(c, request.op, request.id); err != nil {
				t.Fatalf("%s, op %d: %v", impairment.name, request.op, err)
			}
			c.Tick(20)
			expectLeader(c, 3, term, 1)
		}
	}
}

// TestSuccessorHasCaughtUp stops the leader before a restarted member counts as impaired.
func TestSuccessorHasCaughtUp(t *testing.T) {
	c, leader := newImpairableCluster(t, 3)
	term := leader.RaftStatus().Term
	c.Kill(2)
	c.Restart(2)
	c.Member(2).Suspended["apply"] = true
	c.MustWrite(leader, "key", "value")
	c.Tick(15)
	if err := change(c, membership.Transfer, 0); err != nil {
		t.Fatal(err)
	}
	expectLeader(c, 3, term, 1)
}

func TestChangeMustNotRelyOnAnImpairedVoter(t *testing.T) {
	for _, impairment := range impairments {
		c, _ := newImpairableCluster(t, 3)
		impairment.inject(c.Member(3))
		sealMemtables(c)
		c.Tick(50)
		expectRejection(c, membership.ForceLeave, 2, 3, "it cannot extend its log, apply it or write segments")
		if err := change(c, membership.ForceLeave, 3); err != nil {
			t.Errorf("%s: %v", impairment.name, err)
		}
	}
}

// TestBusyLeaderStays has a leader that always lags, but applies something every two seconds.
func TestBusyLeaderStays(t *testing.T) {
	c, leader := newImpairableCluster(t, 3)
	term := leader.RaftStatus().Term
	c.Member(1).Suspended["apply"] = true
	for range 20 {
		for range 2 {
			leader.Driver().Begin(nodetest.Put("key", "value"), c.Now.Add(time.Minute))
			c.Tick(10)
		}
		if warning := leader.Status().Warning; warning != "" {
			t.Fatalf("the warning is %q", warning)
		}
		if _, err := leader.Driver().ApplyStep(); err != nil {
			t.Fatal(err)
		}
	}
	expectLeader(c, 1, term, 0)
}

func TestLeaderWhoseFlushHangs(t *testing.T) {
	c, leader := newImpairableCluster(t, 3)
	term := leader.RaftStatus().Term
	c.Member(1).Suspended["flush"] = true
	c.Until("writes wait for the flusher", func() bool {
		sealMemtables(c)
		isFull, _ := leader.Ledger().Backlog()
		return isFull
	})
	c.Tick(150)
	expectLeader(c, 1, term, 0)
	c.Tick(150)
	expectLeader(c, 2, term, 1)
}

// TestLeadershipStaysWithoutAQuorumWithSpace has two voters with space, neither of which is better.
func TestLeadershipStaysWithoutAQuorumWithSpace(t *testing.T) {
	c, leader := newImpairableCluster(t, 4)
	term := leader.RaftStatus().Term
	fillDisk(c, 3)
	fillDisk(c, 4)
	c.Tick(300)
	expectLeader(c, 1, term, 0)
}
