package raft

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestVoteInAKnownTermIsWritten checks that a vote is persisted even if its term is already
// durable.
func TestVoteInAKnownTermIsWritten(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	// grants the vote, then learns a later term from a reply
	testkit.NoError(t, n.core.Step(vote(3, 4, 0, 0)))
	n.run(t)
	testkit.NoError(t, n.core.Step(Message{Kind: MsgAppendReply, ClusterID: testCluster, From: 3, To: 1, Term: 6}))
	n.run(t)
	if h := n.disk.hard; h.Term != 6 || h.Vote != 0 {
		t.Fatalf("%+v is durable", h)
	}
	testkit.NoError(t, n.core.Step(vote(2, 6, 0, 0)))
	msgs := n.run(t)
	if len(msgs) != 1 || msgs[0].Reject {
		t.Fatalf("responses = %+v", msgs)
	}
	if h := n.disk.hard; h.Vote != 2 {
		t.Fatalf("%+v is durable", h)
	}
	testkit.NoError(t, n.crash(0))
	testkit.NoError(t, n.core.Step(vote(3, 6, 9, 5)))
	if msgs := n.run(t); len(msgs) != 1 || !msgs[0].Reject {
		t.Fatalf("a second vote after a crash: %+v", msgs)
	}
}

// TestNoVoteWhileLeaderIsActive checks that neither a leader nor its follower adopts a candidate's
// term, except during a leadership transfer.
func TestNoVoteWhileLeaderIsActive(t *testing.T) {
	follower := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, follower.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1)...)))
	follower.run(t)
	for name, n := range map[string]*testNode{"follower": follower, "leader": newLeader(t)} {
		for _, kind := range []MessageKind{MsgVote, MsgPreVote} {
			m := vote(3, 2, 9, 1)
			m.Kind = kind
			testkit.NoError(t, n.core.Step(m))
			if msgs := n.run(t); len(msgs) > 0 || n.core.Status().Term != 1 {
				t.Errorf("%s: response to %s = %+v", name, kind, msgs)
			}
		}
		m := vote(3, 2, 9, 1)
		m.Transfer = true
		testkit.NoError(t, n.core.Step(m))
		if msgs := n.run(t); len(msgs) != 1 || msgs[0].Reject {
			t.Errorf("%s: response to the transfer target = %+v", name, msgs)
		}
	}
}

// TestLeaseEnds checks that a node votes again after an election timeout without leader contact.
func TestLeaseEnds(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0)))
	n.run(t)
	n.core.timeout = 1 << 20 // keep it from campaigning
	for i := range n.core.cfg.ElectionTicks {
		testkit.NoError(t, n.core.Step(vote(3, 2, 0, 0)))
		if n.core.Status().Term != 1 {
			t.Fatalf("votes after %d ticks", i)
		}
		testkit.NoError(t, n.core.Tick())
	}
	testkit.NoError(t, n.core.Step(vote(3, 2, 0, 0)))
	if msgs := n.run(t); len(msgs) != 1 || msgs[0].Reject {
		t.Fatalf("responses = %+v", msgs)
	}
}

// TestPreVoteChangesNothing checks that a pre-vote changes neither node's term or vote, and that
// the new term requires a majority.
func TestPreVoteChangesNothing(t *testing.T) {
	n := startNode(t, voters(1, 2, 3, 4, 5)...)
	n.core.elapsed = 2 * n.core.cfg.ElectionTicks
	testkit.NoError(t, n.core.Tick())
	if msgs := n.run(t); len(msgs) != 4 || msgs[0].Kind != MsgPreVote {
		t.Fatalf("asks %+v", msgs)
	}
	reply := Message{Kind: MsgPreVoteReply, ClusterID: testCluster, From: 2, To: 1}
	for range 3 {
		testkit.NoError(t, n.core.Step(reply))
	}
	wrong := reply
	wrong.From, wrong.Kind, wrong.Term = 3, MsgVoteReply, 1 // a reply of the wrong kind
	testkit.NoError(t, n.core.Step(wrong))
	other := startNode(t, voters(1, 2, 3)...)
	ask := vote(2, 1, 0, 0)
	ask.Kind, ask.Term = MsgPreVote, 0
	testkit.NoError(t, other.core.Step(ask))
	if msgs := other.run(t); len(msgs) != 1 || msgs[0].Reject || other.disk.hard != (HardState{}) {
		t.Fatalf("responses = %+v, hard state = %+v", msgs, other.disk.hard)
	}
	if n.disk.hard != (HardState{}) || n.core.Status().Role == Candidate {
		t.Fatalf("%+v by two of five", n.core.Status())
	}
}

// TestVoteForAnotherInstanceDoesNotCount covers a vote granted to this node's previous instance.
func TestVoteForAnotherInstanceDoesNotCount(t *testing.T) {
	n, err := newTestNode(Config{ID: 1, Instance: 7, ClusterID: testCluster}, mustMembers(t, voters(1, 2, 3)...))
	testkit.NoError(t, err)
	testkit.NoError(t, n.core.Campaign())
	n.run(t)
	for _, instance := range []uint64{6, 7} {
		testkit.NoError(t, n.core.Step(Message{
			Kind: MsgVoteReply, ClusterID: testCluster, From: 2, To: 1, Term: 1, Context: instance,
		}))
		if leads := n.core.Status().Role == Leader; leads != (instance == 7) {
			t.Fatalf("leads by a vote for instance %d: %v", instance, leads)
		}
	}
}

// TestReplacedInstanceDoesNotCampaign covers a node whose ID is recorded with a different instance.
func TestReplacedInstanceDoesNotCampaign(t *testing.T) {
	members := voters(1, 2, 3)
	members[0].Instance = 6
	n, err := newTestNode(Config{ID: 1, Instance: 7, ClusterID: testCluster}, mustMembers(t, members...))
	testkit.NoError(t, err)
	for range 50 {
		testkit.NoError(t, n.core.Tick())
	}
	if n.core.HasReady() || n.core.Campaign() != ErrNotVoter {
		t.Fatalf("%+v", n.core.Status())
	}
}

// TestSlowVoteDelaysTheNextTerm checks for how long a voter neither starts nor grants a pre-vote.
func TestSlowVoteDelaysTheNextTerm(t *testing.T) {
	for writeTicks, allowance := range map[int]int{0: 0, 1: 0, 3: 16, 20: 40, 1000: 40} {
		n := startNode(t, voters(1, 2, 3)...)
		testkit.NoError(t, n.core.Step(vote(2, 1, 0, 0)))
		for range writeTicks {
			testkit.NoError(t, n.core.Tick())
		}
		if msgs := n.run(t); len(msgs) != 1 || msgs[0].Kind != MsgVoteReply {
			t.Fatalf("a write of %d ticks: sent %+v", writeTicks, msgs)
		}
		ask := vote(3, 1, 0, 0)
		ask.Kind = MsgPreVote
		for i := range n.core.timeout + allowance {
			testkit.NoError(t, n.core.Step(ask))
			if msgs := n.run(t); (len(msgs) == 0) != (allowance > 0) || n.core.role != Follower {
				t.Fatalf("%d ticks after a write of %d: is %v and sent %+v", i, writeTicks, n.core.role, msgs)
			}
			testkit.NoError(t, n.core.Tick())
		}
		if n.core.role != PreCandidate || n.core.slowVoteAllowance() != 0 {
			t.Errorf("a write of %d ticks: is %v with an allowance of %d", writeTicks, n.core.role, n.core.slowVoteAllowance())
		}
	}
}

// TestCandidateAwaitsVoteOfOlderVersion covers a voter that starts a pre-vote while it writes its vote.
func TestCandidateAwaitsVoteOfOlderVersion(t *testing.T) {
	n := startNode(t, voters(1, 2, 3, 4, 5)...)
	testkit.NoError(t, n.core.Campaign())
	n.run(t)
	isAnswered := func(from, lastIndex uint64) bool {
		ask := vote(from, 1, lastIndex, lastIndex)
		ask.Kind = MsgPreVote
		testkit.NoError(t, n.core.Step(ask))
		return slices.ContainsFunc(n.run(t), func(m Message) bool { return m.Kind == MsgPreVoteReply })
	}
	if isAnswered(2, 0) {
		t.Error("the candidate helps a voter to void its vote")
	}
	if !isAnswered(2, 1) {
		t.Error("the candidate waits for a voter with a longer log")
	}
	testkit.NoError(t, n.core.Step(Message{Kind: MsgVoteReply, ClusterID: testCluster, From: 2, To: 1, Term: 1, Reject: true}))
	for n.core.role != PreCandidate {
		testkit.NoError(t, n.core.Tick())
	}
	testkit.NoError(t, n.core.Step(Message{Kind: MsgPreVoteReply, ClusterID: testCluster, From: 3, To: 1, Term: 1}))
	n.run(t)
	if !isAnswered(2, 0) || !isAnswered(3, 0) {
		t.Error("the candidate waits for a voter that has replied")
	}
}
