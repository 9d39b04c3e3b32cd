package raft

import (
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// must runs scenario commands and fails the test if any returns an error.
func (s *scenario) must(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if got := s.play(line); strings.HasPrefix(got, "error") {
			t.Fatalf("%s: %s", line, got)
		}
	}
}

// replaceNode starts a new instance under a removed node's ID and discards the old one.
func (s *scenario) replaceNode(t *testing.T, id uint64) *testNode {
	t.Helper()
	n, err := newTestNode(Config{ID: id, ClusterID: testCluster, Instance: 100 + id, Seed: 100 + id}, Membership{})
	testkit.NoError(t, err)
	s.nodes[id] = n
	delete(s.partitioned, id)
	return n
}

func newScenario() *scenario {
	return &scenario{nodes: map[uint64]*testNode{}, partitioned: map[uint64]bool{}}
}

// TestOldInstanceRepliesAreNotCredited adds a new machine under a removed node's ID, with its
// instance not yet known. A delayed reply from the old node must not convince the leader that the
// new one has its entries. The new node would otherwise receive none, could be promoted, and would
// then block all commits.
func TestOldInstanceRepliesAreNotCredited(t *testing.T) {
	for _, named := range []bool{false, true} {
		s := newScenario()
		s.must(t, "cluster 1 2 3 known", "campaign 1", "settle", "propose 1 a b c", "settle", "members 1 1 2", "settle")
		lead := s.nodes[1].core
		late := Message{Kind: MsgAppendReply, ClusterID: testCluster, From: 3, To: 1, Instance: 3, Term: 1, Index: lead.log.last()}
		fresh := s.replaceNode(t, 3)
		join := Member{ID: 3, Role: Joining}
		if named {
			join.Instance = fresh.cfg.Instance
		}
		_, err := lead.ProposeMembers(Membership{Members: append(slices.Clone(lead.members.Members), join)})
		testkit.NoError(t, err)
		if err := lead.Step(late); err == nil {
			t.Error("a reply from the removed node was accepted")
		}
		s.must(t, "settle")
		if !named {
			target := Membership{Members: slices.Clone(lead.members.Members)}
			target.Members[2].Instance = fresh.cfg.Instance
			_, err = lead.ProposeMembers(target)
			testkit.NoError(t, err)
		}
		s.must(t, "pass 20", "members 1 1 2 3", "settle", "cut 2")
		before := lead.log.commit
		s.must(t, "propose 1 x", "pass 20")
		if lead.log.commit <= before || fresh.core.log.last() != lead.log.last() {
			t.Errorf("instance named %v: commit %d, then %d; the new node has %d of %d entries", named, before, lead.log.commit,
				fresh.core.log.last(), lead.log.last())
		}
	}
}

// TestLaggingVoterVotesForReplacement has three of five voters up, holding all committed entries.
// One was offline while another was replaced. It must still vote for the replacement, which has the
// only log that can win.
func TestLaggingVoterVotesForReplacement(t *testing.T) {
	s := newScenario()
	s.must(t, "cluster 1 2 3 4 5 known", "campaign 1", "settle", "cut 5", "cut 2", "members 1 1 3 4 5", "settle")
	s.replaceNode(t, 2)
	s.must(t, "members 1 1 2:joining 3 4 5", "settle", "members 1 1 2 3 4 5", "settle")
	s.must(t, "cut 4", "propose 1 x", "settle") // stored on nodes 1, 2 and 3
	s.must(t, "heal", "cut 1", "cut 3", "pass 200")
	if s.nodes[2].core.role != Leader {
		t.Fatalf("no leader though three of five voters are up: %s", s.play("settle"))
	}
}

// TestVoteIsBoundToInstance checks that two instances of one ID never both receive a node's vote in
// a term.
func TestVoteIsBoundToInstance(t *testing.T) {
	ask := func(n *testNode, instance uint64) bool {
		t.Helper()
		m := vote(2, 4, 9, 3)
		m.Instance = instance
		testkit.NoError(t, n.core.Step(m))
		msgs := n.run(t)
		if len(msgs) != 1 || msgs[0].Context != instance {
			t.Fatalf("responses = %+v", msgs)
		}
		return !msgs[0].Reject
	}
	n := startNode(t, voters(1, 2, 3)...)
	first, again, other := ask(n, 2), ask(n, 2), ask(n, 102)
	if !first || !again || other {
		t.Error("the vote was not granted exclusively to the first instance")
	}
	testkit.NoError(t, n.crash(0)) // the instance that received the vote is forgotten
	if ask(n, 2) || ask(n, 102) {
		t.Error("a vote is renewed after a restart")
	}
}

// TestNewInstanceResetsProgress checks that an instance that replaces a non-voter does not inherit
// its progress.
func TestNewInstanceResetsProgress(t *testing.T) {
	s := newScenario()
	s.must(t, "cluster 1 2 known", "waiting 3", "campaign 1", "settle", "members 1 1 2 3:joining", "settle", "propose 1 a b", "settle")
	lead := s.nodes[1].core
	fresh := s.replaceNode(t, 3)
	target := Membership{Members: slices.Clone(lead.members.Members)}
	target.Members[2].Instance = fresh.cfg.Instance
	_, err := lead.ProposeMembers(target)
	testkit.NoError(t, err)
	if match := lead.findPeer(3).match; match != 0 {
		t.Errorf("the new instance has match index %d", match)
	}
	s.must(t, "pass 5")
	if fresh.core.log.last() != lead.log.last() {
		t.Errorf("the new instance has %d of %d entries", fresh.core.log.last(), lead.log.last())
	}
}

// TestRemovalRecordsObservedInstance removes a member whose instance was never recorded. The leader
// has seen its replies, so the configuration can distinguish it from the next instance with that
// ID.
func TestRemovalRecordsObservedInstance(t *testing.T) {
	for _, role := range []string{"", ":joining"} {
		s := newScenario()
		if role == "" {
			s.must(t, "cluster 1 2 3", "campaign 1", "settle")
		} else {
			s.must(t, "cluster 1 2", "waiting 3", "campaign 1", "settle", "members 1 1 2 3"+role, "settle")
		}
		instance := s.nodes[3].cfg.Instance
		s.must(t, "propose 1 a", "settle", "members 1 1 2", "settle")
		if m := s.nodes[2].core.members; instance == 0 || !m.HasLeft(3, instance) || m.HasLeft(3, instance+1) {
			t.Errorf("instance %d has left: %+v", instance, m)
		}
	}
}
