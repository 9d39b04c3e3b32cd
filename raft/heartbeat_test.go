package raft

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func heartbeatReply(from, round uint64) Message {
	return Message{Kind: MsgHeartbeatReply, ClusterID: testCluster, From: from, To: 1, Term: 1, Context: round}
}

// countLargeEntries returns the number of large entries sent to node 2.
func countLargeEntries(messages []Message) (n int) {
	for _, m := range messages {
		for _, e := range m.Entries {
			if m.To == 2 && len(e.Data) >= LargeBytes {
				n++
			}
		}
	}
	return n
}

// TestLargeEntryIsSentOnce checks that an entry in transit for many rounds is probed for but not
// resent, whether or not the peer's log was known to match. It is resent once a reply shows that it
// was lost.
func TestLargeEntryIsSentOnce(t *testing.T) {
	for _, matched := range []bool{true, false} {
		n := newLeader(t)
		if matched {
			testkit.NoError(t, n.core.Step(appendReply(2, 1)))
			n.run(t)
		}
		_, err := n.core.Propose([][]byte{make([]byte, LargeBytes)})
		testkit.NoError(t, err)
		if !matched { // reject the first append of the term, as a peer with an empty log would
			rejected := appendReply(2, 0)
			rejected.Reject = true
			testkit.NoError(t, n.core.Step(rejected))
		}
		sent, probes := 0, 0
		for range 50 {
			testkit.NoError(t, n.core.Tick())
			messages := n.run(t)
			sent += countLargeEntries(messages)
			for _, m := range messages {
				switch {
				case m.To != 2:
				case m.Kind == MsgAppend && len(m.Entries) == 0:
					probes++
				case m.Kind == MsgHeartbeat && m.Context != 0:
					testkit.NoError(t, n.core.Step(heartbeatReply(2, m.Context)))
				}
			}
		}
		if want := map[bool]int{true: 1, false: 0}[matched]; sent != want {
			t.Errorf("logs agree: %v; the entry was sent %d times, want %d", matched, sent, want)
		}
		if probes < 5 {
			t.Errorf("only %d empty appends in 50 rounds", probes)
		}
		if matched {
			lost := appendReply(2, 2)
			lost.Reject, lost.Hint, lost.HintTerm = true, 1, 1
			testkit.NoError(t, n.core.Step(lost))
			if countLargeEntries(n.run(t)) > 0 {
				t.Error("the entry is sent again before it is known where the logs agree")
			}
			testkit.NoError(t, n.core.Step(appendReply(2, 1)))
		} else {
			testkit.NoError(t, n.core.Step(appendReply(2, 0)))
		}
		if got := countLargeEntries(n.run(t)); got != 1 {
			t.Errorf("logs agree: %v; the lost entry was sent %d times", matched, got)
		}
	}
}

// TestReportActivityOnlyProvesLiveness checks that a follower does not campaign while bytes arrive
// from its leader, but does if they arrive only from other nodes. A leader treats such a peer as
// active but confirms no reads.
func TestReportActivityOnlyProvesLiveness(t *testing.T) {
	f := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, f.core.Step(appendMsg(2, 1, 0, 0)))
	wait := func(from uint64) {
		for range 5 * f.core.cfg.ElectionMaxTicks {
			f.core.ReportActivity(from)
			testkit.NoError(t, f.core.Tick())
			f.run(t)
		}
	}
	if wait(2); f.core.SoftState().Leader != 2 {
		t.Fatalf("%+v though the leader's bytes arrive", f.core.SoftState())
	}
	if wait(3); f.core.SoftState().Leader != 0 {
		t.Fatalf("%+v though only another node's bytes arrive", f.core.SoftState())
	}

	n := newLeader(t)
	testkit.NoError(t, n.core.Step(appendReply(2, 1)))
	n.run(t)
	testkit.NoError(t, n.core.ReadIndex(7))
	for range 5 * n.core.cfg.ElectionTicks {
		n.core.ReportActivity(2)
		testkit.NoError(t, n.core.Tick())
		n.run(t)
	}
	if n.core.SoftState().Role != Leader {
		t.Fatal("a leader steps down though bytes of a majority arrive")
	}
	if len(n.reads) > 0 {
		t.Fatalf("%+v: a read was confirmed by activity alone", n.reads)
	}
}

// TestActivityDoesNotKeepARestartedLeader checks that a follower campaigns although it keeps
// forwarding large writes to a leader that has restarted.
func TestActivityDoesNotKeepARestartedLeader(t *testing.T) {
	heartbeat := appendMsg(2, 1, 0, 0)
	preVoteFrom := func(id uint64) Message {
		m := appendMsg(id, 1, 0, 0)
		m.Kind = MsgPreVote
		return m
	}
	for name, tt := range map[string]struct {
		messages   []Message
		wantLeader uint64
	}{
		"the leader asks for pre-votes":   {[]Message{heartbeat, preVoteFrom(2)}, 0},
		"another node asks for pre-votes": {[]Message{heartbeat, preVoteFrom(3)}, 2},
		"the leader's request was late":   {[]Message{heartbeat, preVoteFrom(2), heartbeat}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			f := startNode(t, voters(1, 2, 3)...)
			for _, m := range tt.messages {
				testkit.NoError(t, f.core.Step(m))
			}

			for range f.core.cfg.ElectionMaxTicks {
				f.core.ReportActivity(2)
				testkit.NoError(t, f.core.Tick())
				f.run(t)
			}

			if got := f.core.SoftState().Leader; got != tt.wantLeader {
				t.Errorf("the leader is %d, want %d", got, tt.wantLeader)
			}
		})
	}
}
