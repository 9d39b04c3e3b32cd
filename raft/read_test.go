package raft

import (
	"errors"
	"slices"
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

// heartbeatReceivers returns the receiver of each heartbeat that requests a reply.
func heartbeatReceivers(messages []Message) (ids []uint64) {
	for _, m := range messages {
		if m.Kind == MsgHeartbeat && m.Context != 0 {
			ids = append(ids, m.To)
		}
	}
	return ids
}

// TestManyReadsShareARound checks that reads join a round until it is dispatched, and that all later
// ones wait for the next round.
func TestManyReadsShareARound(t *testing.T) {
	n := establishedLeader(t)
	var receivers []uint64
	for i := uint64(1); i <= 9; i++ {
		testkit.NoError(t, n.core.ReadIndex(i))
		if i >= 4 {
			receivers = append(receivers, heartbeatReceivers(n.run(t))...)
		}
	}

	for i, want := range []int{4, 9} {
		testkit.NoError(t, n.core.Step(beatReply(2, uint64(i+1))))
		receivers = append(receivers, heartbeatReceivers(n.run(t))...)
		if len(n.reads) != want {
			t.Fatalf("%d reads completed in %d rounds, want %d", len(n.reads), i+1, want)
		}
	}
	if !slices.Equal(receivers, []uint64{2, 3, 2}) {
		t.Fatalf("heartbeats went to %v", receivers)
	}
}

// TestPeriodicRoundReplacesASilentConfirmer checks that the next tick completes a read whose round
// went to a peer that has failed, and that later rounds go to the peer that responded instead.
func TestPeriodicRoundReplacesASilentConfirmer(t *testing.T) {
	n := establishedLeader(t)
	wantRound := func(want ...uint64) {
		t.Helper()
		if got := heartbeatReceivers(n.run(t)); !slices.Equal(got, want) {
			t.Fatalf("heartbeats went to %v, want %v", got, want)
		}
	}
	testkit.NoError(t, n.core.Tick())
	wantRound(2, 3)
	testkit.NoError(t, n.core.Step(beatReply(2, 1)))
	testkit.NoError(t, n.core.Step(beatReply(3, 1)))

	testkit.NoError(t, n.core.ReadIndex(1))
	wantRound(2)
	testkit.NoError(t, n.core.Tick())
	wantRound(2, 3)
	testkit.NoError(t, n.core.Step(beatReply(3, 3)))

	testkit.NoError(t, n.core.ReadIndex(2))
	wantRound(3)
	if len(n.reads) != 1 {
		t.Fatalf("reads = %+v", n.reads)
	}
}

// TestWhichForwardedReadsNeedNoRound asks node 1, whose first entry node 2 has acknowledged.
func TestWhichForwardedReadsNeedNoRound(t *testing.T) {
	withLearner := append(voters(1, 2, 3), Member{ID: 4, Role: Learner})
	for name, tc := range map[string]struct {
		members              []Member
		from, index, logTerm uint64
		isUncommitted        bool
		wantsReply           bool
	}{
		"one of three voters":            {members: voters(1, 2, 3), from: 2, index: 1, logTerm: 1, wantsReply: true},
		"one of five voters":             {members: voters(1, 2, 3, 4, 5), from: 2, index: 1, logTerm: 1},
		"a learner":                      {members: withLearner, from: 4, index: 1, logTerm: 1},
		"a voter that has lost entries":  {members: voters(1, 2, 3), from: 2, logTerm: 1},
		"a voter that names no entry":    {members: voters(1, 2, 3), from: 3},
		"before the term's first commit": {members: voters(1, 2, 3), from: 2, index: 1, logTerm: 1, isUncommitted: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := startNode(t, tc.members...)
			testkit.NoError(t, n.core.Campaign())
			n.run(t)
			for _, id := range []uint64{2, 3} {
				testkit.NoError(t, n.core.Step(Message{Kind: MsgVoteReply, ClusterID: testCluster, From: id, To: 1, Term: 1}))
				n.run(t)
			}
			if !tc.isUncommitted {
				testkit.NoError(t, n.core.Step(appendReply(2, 1)))
			}
			if len(tc.members) == 5 {
				testkit.NoError(t, n.core.Step(appendReply(3, 1)))
			}
			n.run(t)

			testkit.NoError(t, n.core.Step(Message{
				Kind: MsgReadIndex, ClusterID: testCluster, From: tc.from, To: 1, Term: 1, Context: 7,
				Index: tc.index, LogTerm: tc.logTerm,
			}))
			sent := n.run(t)

			hasReply := slices.ContainsFunc(sent, func(m Message) bool { return m.Kind == MsgReadIndexReply && m.Index == 1 })
			hasRound := len(heartbeatReceivers(sent)) > 0
			if hasReply != tc.wantsReply || hasRound == tc.wantsReply {
				t.Fatalf("sent %+v", sent)
			}
		})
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
