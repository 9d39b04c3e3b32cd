package raft

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func snapshotOf(index, term uint64) Snapshot {
	return Snapshot{Index: index, Term: term, Members: Membership{Members: voters(1, 2, 3)}}
}

func offer(from, term uint64, s Snapshot) Message {
	return Message{Kind: MsgSnapshot, ClusterID: testCluster, From: from, To: 1, Term: term, Snapshot: &s}
}

// TestOfferIsReportedOnce checks that Ready reports one offer per snapshot and leader.
func TestOfferIsReportedOnce(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	for i, m := range []Message{
		offer(2, 2, snapshotOf(5, 1)), offer(2, 2, snapshotOf(5, 1)), offer(2, 2, snapshotOf(7, 2)),
		offer(3, 3, snapshotOf(7, 2)), offer(3, 3, snapshotOf(7, 2)),
	} {
		n.offer = nil
		testkit.NoError(t, n.core.Step(m))
		if msgs := n.run(t); len(msgs) > 0 {
			t.Fatalf("responses = %+v", msgs)
		}
		if want := i == 0 || i == 2 || i == 3; (n.offer != nil) != want {
			t.Fatalf("offer %d is passed on: %v", i, !want)
		}
	}
	if s := n.core.Status(); s.Last != 0 || s.Commit != 0 {
		t.Fatalf("an offer changed the log: %+v", s)
	}
}

// TestOfferCoveredByLogIsAcknowledged checks that nothing is fetched if the log already contains
// the snapshot's last entry.
func TestOfferCoveredByLogIsAcknowledged(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1, 1, 1)...)))
	n.run(t)
	testkit.NoError(t, n.core.Step(offer(2, 1, snapshotOf(2, 1))))
	msgs := n.run(t)
	if len(msgs) != 1 || msgs[0].Kind != MsgAppendReply || msgs[0].Index != 2 || n.offer != nil {
		t.Fatalf("responses = %+v, offer = %+v", msgs, n.offer)
	}
	if s := n.core.Status(); s.Commit != 2 || s.Last != 3 {
		t.Fatalf("%+v", s)
	}
}

// TestOldWritesDoNotCountAfterARestore checks that a pending write of entries discarded by a
// snapshot is not credited to later entries at the same indexes.
func TestOldWritesDoNotCountAfterARestore(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1, 1, 1, 1, 1)...)))
	_, err := n.ready()
	testkit.NoError(t, err)
	testkit.NoError(t, errOf(n.core.Restore(snapshotOf(3, 2))))
	testkit.NoError(t, n.core.Step(appendMsg(3, 2, 3, 2, entries(4, 2, 2)...)))
	_, err = n.ready()
	testkit.NoError(t, err)
	for i, want := range []uint64{3, 5} {
		_, err = n.sync(1)
		testkit.NoError(t, err)
		if got := n.core.Status().Durable; got != want {
			t.Fatalf("durable is %d after write %d, want %d", got, i+1, want)
		}
	}
	n.run(t)
	if s := n.core.Status(); s.First != 4 || s.Last != 5 || s.Applied != 3 {
		t.Fatalf("%+v", s)
	}
}

// TestAcknowledgedSuffixSurvivesARestore restores a snapshot while later entries are being written
// and acknowledged.
func TestAcknowledgedSuffixSurvivesARestore(t *testing.T) {
	for _, durable := range []bool{false, true} {
		n := startNode(t, voters(1, 2, 3)...)
		testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1, 1, 1, 1, 1)...)))
		_, err := n.ready()
		testkit.NoError(t, err)
		if durable {
			_, err = n.sync(1)
			testkit.NoError(t, err)
		}
		testkit.NoError(t, errOf(n.core.Restore(snapshotOf(3, 1))))
		if !durable {
			_, err = n.sync(1)
			testkit.NoError(t, err)
		}
		n.run(t)
		if s := n.core.Status(); s.Last != 5 || s.Durable != 5 || s.Applied != 3 || !n.disk.holds(Position{5, 1}) {
			t.Fatalf("durable before: %v: %+v", durable, s)
		}
	}
}

// TestNothingIsPromisedWhileInstalling checks that replies depending on a snapshot, and the entries
// after it, wait until it is durable.
func TestNothingIsPromisedWhileInstalling(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(offer(2, 2, snapshotOf(5, 2))))
	n.run(t)
	taken, err := n.core.Restore(snapshotOf(5, 2))
	testkit.NoError(t, err)
	rd, err := n.ready()
	testkit.NoError(t, err)
	if !taken || rd.Install == nil || rd.InstallKeepsLog || len(rd.Messages) > 0 || len(rd.AfterSync) != 1 {
		t.Fatalf("%+v", rd)
	}
	if rd.HardState == nil || rd.HardState.Commit != 5 {
		t.Fatalf("writes %+v", rd.HardState)
	}
	m := appendMsg(2, 2, 5, 2, entries(6, 2)...)
	m.Commit = 6
	testkit.NoError(t, n.core.Step(offer(2, 2, snapshotOf(5, 2))))
	testkit.NoError(t, n.core.Step(m))
	rd, err = n.ready()
	testkit.NoError(t, err)
	if len(rd.Messages) > 0 || len(rd.AfterSync) != 2 || len(rd.Committed) > 0 {
		t.Fatalf("%+v", rd)
	}
	_, err = n.sync(2)
	testkit.NoError(t, err)
	n.run(t)
	if s := n.core.Status(); s.Applied != 6 || s.First != 6 {
		t.Fatalf("%+v", s)
	}
}

// TestRestoreIgnoresUnneededSnapshots covers a snapshot that the log has already reached, and one
// given to a leader.
func TestRestoreIgnoresUnneededSnapshots(t *testing.T) {
	n := newLeader(t)
	if taken, err := n.core.Restore(snapshotOf(9, 1)); taken || err != nil {
		t.Fatal("a leader takes it", err)
	}
	if n.run(t); n.core.Status().Role != Leader || n.core.Status().Commit != 0 {
		t.Fatalf("%+v", n.core.Status())
	}
	testkit.NoError(t, n.core.Step(appendReply(2, 1)))
	testkit.NoError(t, n.core.Step(appendMsg(3, 2, 1, 1, entries(2, 2)...)))
	n.run(t)
	if taken, err := n.core.Restore(snapshotOf(1, 1)); taken || err != nil || n.core.HasReady() {
		t.Fatal("installs what is applied")
	}
	for name, s := range map[string]Snapshot{
		"no term": snapshotOf(5, 0), "no members": {Index: 5, Term: 1}, "beyond": snapshotOf(MaxIndex+1, 1),
	} {
		if err := errOf(n.core.Restore(s)); err == nil || errors.Is(err, ErrInvalidState) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestRestoreAdoptsMembers checks that Restore uses the snapshot's configuration, or a later one in
// a retained log.
func TestRestoreAdoptsMembers(t *testing.T) {
	change := Entry{Index: 4, Term: 1, Kind: EntryMembers, Data: AppendMembership(nil, Membership{Members: voters(1, 2)})}
	for _, term := range []uint64{1, 2} { // the snapshot's term determines whether the log is kept
		n := startNode(t, voters(1, 2, 3)...)
		log := append(entries(1, 1, 1, 1), change)
		testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, log...)))
		n.run(t)
		s := snapshotOf(3, term)
		s.Members.Members = append(s.Members.Members, Member{ID: 4, Role: Learner})
		testkit.NoError(t, errOf(n.core.Restore(s)))
		n.run(t)
		got, want := len(n.core.Status().Members.Members), map[uint64]int{1: 2, 2: 4}[term]
		if got != want {
			t.Errorf("snapshot of term %d: %d members, want %d", term, got, want)
		}
	}
}

// TestCompactRejectsMismatchedMembers guards against a snapshot with the wrong members, which would
// mislead any node that installs it.
func TestCompactRejectsMismatchedMembers(t *testing.T) {
	n := establishedLeader(t)
	if err := n.core.Compact(Snapshot{Index: 1, Term: 1, Members: Membership{Members: voters(1, 2)}}); !errors.Is(err,
		ErrInvalidState) {
		t.Fatalf("got %v", err)
	}
}

// TestSnapshotIsAppliedBeforeLaterEntries checks that retained entries after a snapshot, although
// durable and committed, wait until the snapshot is applied.
func TestSnapshotIsAppliedBeforeLaterEntries(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	testkit.NoError(t, n.core.Step(appendMsg(2, 1, 0, 0, entries(1, 1, 1, 1, 1, 1)...)))
	n.run(t)
	testkit.NoError(t, errOf(n.core.Restore(snapshotOf(3, 1))))
	more := appendMsg(2, 1, 5, 1)
	more.Commit = 5
	testkit.NoError(t, n.core.Step(more))
	rd, err := n.ready()
	testkit.NoError(t, err)
	if rd.Install == nil || !rd.InstallKeepsLog || len(rd.Committed) > 0 {
		t.Fatalf("%+v", rd)
	}
	testkit.NoError(t, n.core.Advance(Progress{Persisted: rd.Number}))
	if rd, err := n.core.Ready(); err != nil || len(rd.Committed) > 0 {
		t.Fatalf("%+v, %v", rd, err)
	}
	testkit.NoError(t, n.core.Advance(Progress{Applied: 3}))
	if rd, err := n.core.Ready(); err != nil || len(rd.Committed) != 2 || rd.Committed[0].Index != 4 {
		t.Fatalf("%+v, %v", rd, err)
	}
}
