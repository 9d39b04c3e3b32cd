package raft

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func vote(from, term, index, logTerm uint64) Message {
	return Message{Kind: MsgVote, ClusterID: testCluster, From: from, To: 1, Term: term, Index: index, LogTerm: logTerm}
}

func appendMsg(from, term, index, logTerm uint64, e ...Entry) Message {
	return Message{
		Kind: MsgAppend, ClusterID: testCluster, From: from, To: 1, Term: term, Index: index, LogTerm: logTerm, Entries: e,
	}
}

// TestStepRejectsInvalidMessages checks that misaddressed or invalid messages leave the Core
// unchanged.
func TestStepRejectsInvalidMessages(t *testing.T) {
	base := appendMsg(2, 5, 0, 0)
	change := func(f func(*Message)) Message {
		m := base
		f(&m)
		return m
	}
	for name, c := range map[string]struct {
		m    Message
		want error
	}{
		"other cluster":       {change(func(m *Message) { m.ClusterID[15] = 1 }), ErrRejected},
		"other node":          {change(func(m *Message) { m.To = 2 }), ErrRejected},
		"own id":              {change(func(m *Message) { m.From = 1 }), ErrRejected},
		"no kind":             {change(func(m *Message) { m.Kind = 0 }), ErrRejected},
		"unknown kind":        {change(func(m *Message) { m.Kind = lastKind + 1 }), ErrRejected},
		"term 0":              {change(func(m *Message) { m.Term = 0 }), ErrRejected},
		"last term":           {change(func(m *Message) { m.Term = ^uint64(0) }), ErrRejected},
		"last index":          {change(func(m *Message) { m.Index = ^uint64(0) }), ErrRejected},
		"last commit":         {change(func(m *Message) { m.Commit = ^uint64(0) }), ErrRejected},
		"log term ahead":      {change(func(m *Message) { m.LogTerm = 6 }), ErrRejected},
		"entry out of order":  {change(func(m *Message) { m.Entries = entries(2, 5) }), ErrRejected},
		"entry of later term": {change(func(m *Message) { m.Entries = entries(1, 6) }), ErrRejected},
		"entry terms go back": {change(func(m *Message) { m.Entries = entries(1, 5, 4) }), ErrRejected},
		"beyond the last index": {change(func(m *Message) {
			m.Index, m.LogTerm, m.Entries = MaxIndex, 5, entries(MaxIndex+1, 5)
		}), ErrRejected},
		"entry of no kind":     {change(func(m *Message) { m.Entries = []Entry{{Index: 1, Term: 5}} }), ErrRejected},
		"entries in a vote":    {change(func(m *Message) { m.Kind, m.Entries = MsgVote, entries(1, 5) }), ErrRejected},
		"snapshot in a vote":   {change(func(m *Message) { m.Kind, m.Snapshot = MsgVote, &Snapshot{} }), ErrRejected},
		"snapshot without one": {change(func(m *Message) { m.Kind = MsgSnapshot }), ErrRejected},
		"empty snapshot":       {change(func(m *Message) { m.Kind, m.Snapshot = MsgSnapshot, &Snapshot{} }), ErrRejected},
		"no sender":            {change(func(m *Message) { m.From = 0 }), ErrRejected},
		"leap of the term":     {change(func(m *Message) { m.Term = maxTermStep + 1 }), ErrRejected},
		"malformed membership": {change(func(m *Message) {
			m.Entries = []Entry{{Index: 1, Term: 5, Kind: EntryMembers}}
		}), ErrRejected},
	} {
		n := startNode(t, voters(1, 2, 3)...)
		if err := n.core.Step(c.m); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
		if s := n.core.Status(); s.Term != 0 || n.core.HasReady() {
			t.Errorf("%s: left a trace: %+v", name, s)
		}
	}
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(base))
	if s := n.core.Status(); s.Term != 5 || s.Leader != 2 {
		t.Errorf("the message they were made from is not accepted: %+v", s)
	}
}

// TestVoteIsKeptThroughAStepDown checks that a vote lasts for the term, regardless of role.
func TestVoteIsKeptThroughAStepDown(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Campaign()) // votes for itself in term 1
	n.run(t)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0))) // node 2 leads term 1
	testkit.NoError(t, n.core.Step(vote(3, 1, 9, 1)))
	for _, m := range n.run(t) {
		if m.Kind == MsgVoteReply && !m.Reject {
			t.Fatal("a second vote in term 1")
		}
	}
}

func TestVoteNeedsACompleteLog(t *testing.T) {
	for name, c := range map[string]struct {
		index, term uint64
		granted     bool
	}{
		"same":                 {3, 2, true},
		"longer":               {4, 2, true},
		"shorter":              {2, 2, false},
		"later term, shorter":  {1, 3, true},
		"earlier term, longer": {9, 1, false},
	} {
		n := startNode(t, voters(1, 2, 3)...)
		testkit.NoError(t, n.core.Step(appendMsg(2, 2, 0, 0, entries(1, 1, 2, 2)...)))
		n.run(t)
		n.core.elapsed = n.core.cfg.ElectionTicks // expire the leader lease
		testkit.NoError(t, n.core.Step(vote(3, 5, c.index, c.term)))
		msgs := n.run(t)
		if len(msgs) != 1 || msgs[0].Reject == c.granted || msgs[0].Term != 5 {
			t.Errorf("%s: %+v", name, msgs)
		}
	}
}

// TestRepeatedVoteReplyCountsOnce checks that two of five votes are not a majority, however often
// one is repeated.
func TestRepeatedVoteReplyCountsOnce(t *testing.T) {
	n := startNode(t, voters(1, 2, 3, 4, 5)...)
	testkit.NoError(t, n.core.Campaign())
	n.run(t)
	reply := Message{Kind: MsgVoteReply, ClusterID: testCluster, From: 2, To: 1, Term: 1}
	for range 5 {
		testkit.NoError(t, n.core.Step(reply))
	}
	if r := n.core.Status().Role; r != Candidate {
		t.Fatalf("is %s by two votes of five", r)
	}
	rejection := reply
	rejection.Reject = true
	testkit.NoError(t, n.core.Step(rejection)) // a vote cannot be retracted either
	reply.From = 3
	testkit.NoError(t, n.core.Step(reply))
	if r := n.core.Status().Role; r != Leader {
		t.Fatalf("is %s by three votes of five", r)
	}
}

// TestLateAppendRemovesNothing checks that an append of a prefix of the log does not truncate the
// rest.
func TestLateAppendRemovesNothing(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1, 1, 1)...)))
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1)...)))
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0)))
	if s := n.core.Status(); s.Last != 3 {
		t.Fatalf("the log ends at %d", s.Last)
	}
}

// TestCommitStopsAtVerifiedPrefix checks that entries beyond an append, which may come from a
// previous leader, are not committed.
func TestCommitStopsAtVerifiedPrefix(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1, 1, 1)...)))
	heartbeat := appendMsg(3, 2, 1, 1)
	heartbeat.Commit = 3 // refers to node 3's log, which has different entries 2 and 3
	testkit.NoError(t, n.core.Step(heartbeat))
	if s := n.core.Status(); s.Commit != 1 {
		t.Fatalf("commit is %d", s.Commit)
	}
}

// TestReplyReportsVerifiedPrefix checks that a follower does not acknowledge entries that the
// leader has not sent and may replace.
func TestReplyReportsVerifiedPrefix(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1, 1, 1)...)))
	n.run(t)
	testkit.NoError(t, n.core.Step(appendMsg(3, 2, 1, 1)))
	msgs := n.run(t)
	if len(msgs) != 1 || msgs[0].Reject || msgs[0].Index != 1 {
		t.Fatalf("responses = %+v", msgs)
	}
}

// TestHeartbeatCommitsOnlyMatchingEntry covers a heartbeat that refers to a different log, as after
// this node's data was replaced.
func TestHeartbeatCommitsOnlyMatchingEntry(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1, 1, 1)...)))
	for _, c := range []struct{ commit, term, want uint64 }{{9, 2, 0}, {3, 2, 0}, {2, 1, 2}, {1, 1, 2}} {
		testkit.NoError(t, n.core.Step(Message{Kind: MsgHeartbeat, ClusterID: testCluster, From: 3, To: 1, Term: 2,
			Commit: c.commit, LogTerm: c.term}))
		if got := n.core.Status().Commit; got != c.want {
			t.Fatalf("commit is %d after a heartbeat with %d/%d", got, c.commit, c.term)
		}
	}
}

// TestHeartbeatCommitIsCappedAtMatch checks that a heartbeat does not carry the leader's own commit
// index.
func TestHeartbeatCommitIsCappedAtMatch(t *testing.T) {
	n := newLeader(t)
	_, err := n.core.Propose([][]byte{{1}, {2}})
	testkit.NoError(t, err)
	n.run(t)
	testkit.NoError(t, n.core.Step(appendReply(2, 3)))
	testkit.NoError(t, n.core.Step(appendReply(3, 1)))
	testkit.NoError(t, n.core.Tick())
	for _, m := range n.run(t) {
		if want := map[uint64]uint64{2: 3, 3: 1}[m.To]; m.Kind == MsgHeartbeat && m.Commit != want {
			t.Errorf("message to node %d has commit index %d", m.To, m.Commit)
		}
	}
}

// TestConflictWithCommittedEntryIsFatal checks that an attempt to replace a committed entry is an
// invalid state.
func TestConflictWithCommittedEntryIsFatal(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	first := appendMsg(2, 1, 0, 0, entries(1, 1, 1)...)
	first.Commit = 1
	testkit.NoError(t, n.core.Step(first))
	testkit.NoError(t, n.core.Step(appendMsg(3, 2, 1, 1, entries(2, 2)...))) // entry 2 is not committed
	bad := appendMsg(3, 2, 1, 1, entries(2, 2)...)
	bad.Commit = 2
	testkit.NoError(t, n.core.Step(bad))
	if err := n.core.appendFromLeader(entries(2, 3)); !errors.Is(err, ErrInvalidState) {
		t.Fatalf("got %v", err)
	}
}

// TestReplacedAndRestoredEntryIsNotCountedEarly writes entry 2 in term 1, replaces it in term 2 and
// restores it in term 3. The first write must not be credited to the third, because a crash between
// the second and third would leave the second on disk.
func TestReplacedAndRestoredEntryIsNotCountedEarly(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1, 1)...)))
	_, err := n.ready()
	testkit.NoError(t, err)
	testkit.NoError(t, n.core.Step(appendMsg(3, 2, 1, 1, entries(2, 2)...)))
	_, err = n.ready()
	testkit.NoError(t, err)
	testkit.NoError(t, n.core.Step(appendMsg(2, 3, 1, 1, entries(2, 1)...)))
	_, err = n.ready()
	testkit.NoError(t, err)
	for _, want := range []uint64{1, 1, 2} {
		_, err = n.sync(1)
		testkit.NoError(t, err)
		if got := n.core.Status().Durable; got != want {
			t.Fatalf("durable is %d, want %d", got, want)
		}
	}
}

// TestSlowFollowerBoundsItsMemory checks that a follower acknowledges durable entries however
// slowly it applies them. Unapplied entries must not accumulate in memory, and must all be applied
// eventually.
func TestSlowFollowerBoundsItsMemory(t *testing.T) {
	cfg := Config{ID: 1, ClusterID: testCluster, MaxUncommittedBytes: 1000, MaxApplyingBytes: 100}
	n, err := newTestNode(cfg, mustMembers(t, voters(1, 2, 3)...))
	testkit.NoError(t, err)
	for i := range uint64(100) {
		m := appendMsg(2, 1, i, min(i, 1), entries(i+1, 1)...)
		m.Commit = i
		testkit.NoError(t, n.core.Step(m))
		_, err := n.ready()
		testkit.NoError(t, err)
		_, err = n.sync(1)
		testkit.NoError(t, err)
		if s := n.core.Status(); s.TailBytes > cfg.MaxUncommittedBytes+entryOverhead {
			t.Fatalf("%d bytes in memory", s.TailBytes)
		}
	}
	// the apply loop was stalled until now, which paused dispatch
	testkit.NoError(t, n.apply(n.lastDispatched()))
	n.run(t)
	if s := n.core.Status(); s.Applied != 99 {
		t.Fatalf("applied %d of 99 committed", s.Applied)
	}
}

// newLeader returns node 1 as the leader of term 1. Nodes 2 and 3 have not responded since the
// election.
func newLeader(t *testing.T) *testNode {
	t.Helper()
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Campaign())
	n.run(t)
	testkit.NoError(t, n.core.Step(Message{Kind: MsgVoteReply, ClusterID: testCluster, From: 2, To: 1, Term: 1}))
	n.run(t)
	return n
}

func appendReply(from, index uint64) Message {
	return Message{Kind: MsgAppendReply, ClusterID: testCluster, From: from, To: 1, Term: 1, Index: index}
}

// TestOldRepliesMoveNothing covers replies that are late, duplicated or out of range.
func TestOldRepliesMoveNothing(t *testing.T) {
	n := newLeader(t)
	_, err := n.core.Propose([][]byte{{1}, {2}, {3}})
	testkit.NoError(t, err)
	testkit.NoError(t, n.core.Step(appendReply(2, 1)))
	n.run(t)
	testkit.NoError(t, n.core.Step(appendReply(2, 4)))
	old := appendReply(2, 2)
	rejected := appendReply(2, 1)
	rejected.Reject = true
	for _, m := range []Message{old, rejected, appendReply(2, 400)} {
		testkit.NoError(t, n.core.Step(m))
		if p := n.core.Status().Peers[0]; p.Match != 4 || p.Next != 5 {
			t.Fatalf("after %+v: %+v", m, p)
		}
	}
	// probing moved down from 5; a rejection of the append after 4 arrives late
	n.core.findPeer(3).becomeProbe(3)
	rejected.From, rejected.Index, rejected.Hint = 3, 4, 0
	testkit.NoError(t, n.core.Step(rejected))
	if p := n.core.Status().Peers[1]; p.Next != 3 {
		t.Fatalf("a rejection of another append moved next: %+v", p)
	}
	rejected.Index, rejected.Hint, rejected.HintTerm = 2, 9, 1 // a useless hint
	testkit.NoError(t, n.core.Step(rejected))
	if p := n.core.Status().Peers[1]; p.Next != 2 {
		t.Fatalf("a rejection did not move next back: %+v", p)
	}
	rejected.Index = 0
	testkit.NoError(t, n.core.Step(rejected)) // next stays above 0
	if p := n.core.Status().Peers[1]; p.Next == 0 || p.Match >= p.Next {
		t.Fatalf("%+v", p)
	}
}

// TestPeerThatNeedsASnapshot checks that a peer missing compacted entries is offered the snapshot
// once per election timeout. It receives heartbeats but no entries until it has installed the
// snapshot.
func TestPeerThatNeedsASnapshot(t *testing.T) {
	n := newLeader(t)
	_, err := n.core.Propose([][]byte{{1}, {2}, {3}})
	testkit.NoError(t, err)
	n.run(t)
	testkit.NoError(t, n.core.Step(appendReply(2, 4)))
	n.run(t)
	testkit.NoError(t, n.snapshot(3))
	reject := appendReply(3, 0)
	n.core.findPeer(3).becomeProbe(4)
	n.core.findPeer(3).paused = true
	reject.Reject, reject.Index = true, 3
	testkit.NoError(t, n.core.Step(reject))
	sent := func() (offers, beats int) {
		for _, m := range n.run(t) {
			switch {
			case m.To != 3:
			case m.Kind == MsgSnapshot && m.Snapshot.Index == 3:
				offers++
			case m.Kind == MsgHeartbeat:
				beats++
			default:
				t.Fatalf("sent %s", describeMessage(m))
			}
		}
		return offers, beats
	}
	if offers, _ := sent(); offers != 1 || n.core.Status().Peers[1].State != PeerSnapshot {
		t.Fatalf("%d offers, %+v", offers, n.core.Status().Peers[1])
	}
	_, err = n.core.Propose([][]byte{{4}})
	testkit.NoError(t, err)
	sum, beats := 0, 0
	for range n.core.cfg.ElectionTicks {
		testkit.NoError(t, n.core.Tick())
		testkit.NoError(t, n.core.Step(Message{Kind: MsgHeartbeatReply, ClusterID: testCluster, From: 2, To: 1, Term: 1}))
		o, b := sent()
		sum, beats = sum+o, beats+b
	}
	if sum != 1 || beats != n.core.cfg.ElectionTicks {
		t.Fatalf("%d offers and %d heartbeats in an election timeout", sum, beats)
	}
	testkit.NoError(t, n.core.Step(appendReply(3, 3)))
	if p := n.core.Status().Peers[1]; p.State != PeerReplicate || p.Match != 3 || p.Next != 4 {
		t.Fatalf("it has the snapshot: %+v", p)
	}
}

// TestOnlyVotersCampaign covers a learner, a non-member and a node that is waiting to join.
func TestOnlyVotersCampaign(t *testing.T) {
	for name, members := range map[string][]Member{
		"learner": {{ID: 1, Role: Learner}, {ID: 2, Role: Voter}},
		"outside": voters(2, 3),
		"waiting": nil,
	} {
		n := startNode(t, members...)
		for range 100 {
			testkit.NoError(t, n.core.Tick())
		}
		if err := n.core.Campaign(); !errors.Is(err, ErrNotVoter) || n.core.HasReady() {
			t.Errorf("%s: %v, %+v", name, err, n.core.Status())
		}
	}
}

// TestLearnerForgetsASilentLeader checks that a learner does not redirect clients to a failed
// leader.
func TestLearnerForgetsASilentLeader(t *testing.T) {
	n := startNode(t, Member{ID: 1, Role: Learner}, Member{ID: 2, Role: Voter})
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0)))
	for range 2 * n.core.cfg.ElectionTicks {
		testkit.NoError(t, n.core.Tick())
	}
	if s := n.core.Status(); s.Leader != 0 || s.Role != Follower {
		t.Fatalf("%+v", s)
	}
}

// TestTimeoutsAreSeeded checks that timeouts are determined by the seed and stay within bounds.
func TestTimeoutsAreSeeded(t *testing.T) {
	draw := func(seed uint64) (out [20]int) {
		n, err := newTestNode(Config{ID: 1, ClusterID: testCluster, Seed: seed}, mustMembers(t, voters(1, 2)...))
		testkit.NoError(t, err)
		for i := range out {
			for len(n.run(t)) == 0 { // until it requests votes
				testkit.NoError(t, n.core.Tick())
				out[i]++
			}
			if out[i] < 10 || out[i] > 20 {
				t.Fatalf("timeout of %d ticks", out[i])
			}
		}
		return out
	}
	once, again, other := draw(1), draw(1), draw(2)
	if once != again || once == other {
		t.Fatalf("%v, %v, %v", once, again, other)
	}
}
