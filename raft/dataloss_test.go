package raft

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// restartFromCopy restarts a node from an older copy of its disk.
func (n *testNode) restartFromCopy(t *testing.T, copied testDisk) {
	t.Helper()
	*n.disk = copied
	testkit.NoError(t, n.start())
}

func (d *testDisk) clone() testDisk {
	c := *d
	c.entries = slices.Clone(d.entries)
	return c
}

func isLost(c *Core, id uint64) bool {
	for _, p := range c.Status().Peers {
		if p.ID == id {
			return p.Lost
		}
	}
	return false
}

// TestRolledBackMemberIsNotCounted restores a member's disk from a copy that lacks acknowledged
// entries. The leader detects this and keeps replicating to it, but excludes it from quorums until
// a new instance takes its ID.
func TestRolledBackMemberIsNotCounted(t *testing.T) {
	s := newScenario()
	s.must(t, "cluster 1 2 3 known", "campaign 1", "settle", "propose 1 a", "settle")
	old := s.nodes[3].disk.clone()
	s.must(t, "propose 1 b c", "settle", "pass 1")
	lead := s.nodes[1].core
	if isLost(lead, 3) || isLost(lead, 2) {
		t.Fatal("a healthy member is marked as lost")
	}
	s.nodes[3].restartFromCopy(t, old)
	s.must(t, "pass 3")
	if !isLost(lead, 3) {
		t.Fatal("the leader has not noticed")
	}
	if s.nodes[3].core.log.last() != lead.log.last() {
		t.Error("the member did not receive its missing entries")
	}
	if lead.Transfer(3) == nil {
		t.Error("leadership can be transferred to the member")
	}
	s.must(t, "cut 2")
	before := lead.log.commit
	s.must(t, "propose 1 d", "settle")
	if lead.log.commit != before {
		t.Error("its copy of an entry is counted")
	}
	s.must(t, "pass 12")
	if lead.role == Leader {
		t.Error("its responses count toward a quorum")
	}

	s.must(t, "heal", "pass 40")
	for _, id := range []uint64{1, 2, 3} {
		if lead = s.nodes[id].core; lead.role == Leader {
			break
		}
	}
	if lead.role != Leader {
		t.Fatal("no leader")
	}
}

// TestStaleRejectionIsNotDataLoss checks that a new instance is not marked as lost when it rejects
// a heartbeat meant for its predecessor, even if the rejection arrives late.
func TestStaleRejectionIsNotDataLoss(t *testing.T) {
	s := newScenario()
	s.must(t, "cluster 1 2 3 known", "campaign 1", "settle", "propose 1 a b", "settle", "pass 2")
	lead := s.nodes[1].core
	stale := Message{Kind: MsgHeartbeatReply, ClusterID: testCluster, From: 3, To: 1, Instance: 103, Term: 1,
		Context: lead.round, Reject: true}
	s.must(t, "members 1 1 2", "settle")
	fresh := s.replaceNode(t, 3)
	_, err := lead.ProposeMembers(Membership{Members: append(slices.Clone(lead.members.Members),
		Member{ID: 3, Instance: fresh.cfg.Instance, Role: Joining})})
	testkit.NoError(t, err)
	s.must(t, "settle", "members 1 1 2 3", "settle", "pass 1")
	testkit.NoError(t, lead.Step(stale)) // the reply to a heartbeat meant for the old instance
	if isLost(lead, 3) {
		t.Error("the new machine is taken for the old one")
	}
}
