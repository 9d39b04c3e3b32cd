package raft

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func beatReply(from, round uint64) Message {
	return Message{Kind: MsgHeartbeatReply, ClusterID: testCluster, From: from, To: 1, Term: 1, Context: round}
}

// establishedLeader returns node 1 as the leader of term 1, with its first entry committed.
func establishedLeader(t *testing.T) *testNode {
	t.Helper()
	n := newLeader(t)
	testkit.NoError(t, n.core.Step(appendReply(2, 1)))
	n.run(t)
	return n
}

// TestReadNeedsARoundBegunAfterIt checks that replies to earlier heartbeats, or to heartbeats never
// sent, do not confirm a read.
func TestReadNeedsARoundBegunAfterIt(t *testing.T) {
	n := establishedLeader(t)
	testkit.NoError(t, n.core.Tick()) // round 1
	n.run(t)
	testkit.NoError(t, n.core.ReadIndex(1))
	// the first reply starts round 2; the others are bogus or duplicates
	for _, round := range []uint64{1, 99, 1} {
		testkit.NoError(t, n.core.Step(beatReply(2, round)))
		if n.run(t); len(n.reads) > 0 {
			t.Fatalf("reads completed after round %d: %+v", round, n.reads)
		}
	}
	testkit.NoError(t, n.core.Step(beatReply(2, 2)))
	if n.run(t); len(n.reads) != 1 || n.reads[0] != (ReadState{Context: 1, Index: 1}) {
		t.Fatalf("reads = %+v", n.reads)
	}
}

// TestManyReadsShareARound checks that reads arriving during a round all wait for the next one.
func TestManyReadsShareARound(t *testing.T) {
	n := establishedLeader(t)
	for i := uint64(1); i <= 9; i++ {
		testkit.NoError(t, n.core.ReadIndex(i))
	}
	beats := 0
	for i := uint64(1); i <= 2; i++ {
		for _, m := range n.run(t) {
			if m.Kind == MsgHeartbeat && m.To == 2 {
				beats++
			}
		}
		testkit.NoError(t, n.core.Step(beatReply(2, i)))
	}
	if n.run(t); len(n.reads) != 9 || beats != 2 {
		t.Fatalf("%d reads completed in %d rounds", len(n.reads), beats)
	}
}

// TestLearnersConfirmNothing checks that learners, which cannot rule out another leader, do not
// confirm reads or leadership.
func TestLearnersConfirmNothing(t *testing.T) {
	n := startNode(t, Member{ID: 1, Role: Voter}, Member{ID: 2, Role: Voter}, Member{ID: 3, Role: Learner})
	testkit.NoError(t, n.core.Campaign())
	n.run(t)
	testkit.NoError(t, n.core.Step(Message{Kind: MsgVoteReply, ClusterID: testCluster, From: 2, To: 1, Term: 1}))
	n.run(t)
	testkit.NoError(t, n.core.Step(appendReply(2, 1)))
	testkit.NoError(t, n.core.ReadIndex(1))
	testkit.NoError(t, n.core.Step(beatReply(3, 1)))
	if n.run(t); len(n.reads) > 0 {
		t.Fatalf("completed reads = %+v", n.reads)
	}
	for range n.core.cfg.ElectionTicks {
		testkit.NoError(t, n.core.Tick())
		testkit.NoError(t, n.core.Step(beatReply(3, 1)))
	}
	if n.core.Status().Role == Leader {
		t.Fatal("the node remains leader on the responses of a learner")
	}
}

func readIndexReply(context, index uint64, reject bool) Message {
	return Message{
		Kind: MsgReadIndexReply, ClusterID: testCluster, From: 2, To: 1, Term: 1, Context: context, Index: index,
		Reject: reject,
	}
}

// TestFollowerBatchesReads checks that the reads of one Ready share a message. A later read needs a
// new message, because the earlier reply may predate it.
func TestFollowerBatchesReads(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0)))
	n.run(t)
	testkit.NoError(t, n.core.ReadIndex(1))
	testkit.NoError(t, n.core.ReadIndex(2))
	first := n.run(t)
	testkit.NoError(t, n.core.ReadIndex(3))
	second := n.run(t)
	if len(first) != 1 || len(second) != 1 || first[0].Context == second[0].Context {
		t.Fatalf("asks %+v and %+v", first, second)
	}
	testkit.NoError(t, n.core.Step(readIndexReply(first[0].Context, 5, false)))
	testkit.NoError(t, n.core.Step(readIndexReply(first[0].Context, 6, false))) // duplicate
	n.run(t)
	if len(n.reads) != 2 || n.reads[1] != (ReadState{Context: 2, Index: 5}) {
		t.Fatalf("reads = %+v", n.reads)
	}
	testkit.NoError(t, n.core.Step(readIndexReply(second[0].Context, 0, true)))
	if n.run(t); len(n.reads) != 3 || !n.reads[2].Lost {
		t.Fatalf("rejected reads = %+v", n.reads)
	}
}

// TestForwardedReadsExpire checks that a forwarded read is resent once, and fails after an election
// timeout or a leader change.
func TestForwardedReadsExpire(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0)))
	n.run(t)
	testkit.NoError(t, n.core.ReadIndex(1))
	asks := 0
	for range n.core.cfg.ElectionTicks {
		testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0)))
		testkit.NoError(t, n.core.Tick())
		for _, m := range n.run(t) {
			if m.Kind == MsgReadIndex {
				asks++
			}
		}
	}
	if asks != 2 || len(n.reads) != 1 || !n.reads[0].Lost {
		t.Fatalf("asked %d times, %+v", asks, n.reads)
	}
	testkit.NoError(t, n.core.ReadIndex(2))
	testkit.NoError(t, n.core.Step(appendMsg(3, 2, 0, 0)))
	if n.run(t); len(n.reads) != 2 || !n.reads[1].Lost {
		t.Fatalf("another leader: %+v", n.reads)
	}
}

// TestReadsAreBounded checks the limit on a follower, and on a leader that receives forwarded
// reads.
func TestReadsAreBounded(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	n.core.cfg.MaxPendingReads = 2
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0)))
	testkit.NoError(t, n.core.ReadIndex(1))
	testkit.NoError(t, n.core.ReadIndex(2))
	if err := n.core.ReadIndex(3); !errors.Is(err, ErrOverloaded) {
		t.Fatalf("a third on a follower: %v", err)
	}
	n = establishedLeader(t)
	n.core.cfg.MaxPendingReads = 2
	for i := uint64(1); i <= 3; i++ {
		testkit.NoError(t, n.core.Step(Message{Kind: MsgReadIndex, ClusterID: testCluster, From: 3, To: 1, Term: 1, Context: i}))
	}
	for _, m := range n.run(t) {
		if m.Kind == MsgReadIndexReply && (!m.Reject || m.Context != 3) {
			t.Fatalf("responses = %+v", m)
		}
	}
	if len(n.core.reads) != 2 {
		t.Fatalf("%d wait", len(n.core.reads))
	}
}

// TestReadReplyFromBeforeRestartIsIgnored delivers, after a restart, a stale reply to a read sent
// before it.
func TestReadReplyFromBeforeRestartIsIgnored(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	ask := func() uint64 {
		testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0)))
		testkit.NoError(t, n.core.ReadIndex(1))
		for _, m := range n.run(t) {
			if m.Kind == MsgReadIndex {
				return m.Context
			}
		}
		t.Fatal("does not ask")
		return 0
	}
	old := ask()
	testkit.NoError(t, n.crash(0))
	ask()
	testkit.NoError(t, n.core.Step(readIndexReply(old, 1, false)))
	if n.run(t); len(n.reads) > 0 {
		t.Fatalf("completed reads = %+v", n.reads)
	}
}
