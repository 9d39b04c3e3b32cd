package raft

import (
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestTransitionTo checks that every change reaches its target in one or two entries and records
// removed members.
func TestTransitionTo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(name string, ids uint64) Membership {
			m := Membership{Members: []Member{{ID: 1, Instance: 1, Role: Voter}}}
			for id := uint64(2); id <= ids; id++ {
				role := rapid.SampledFrom([]MemberRole{Voter, Learner, Joining, 0}).Draw(t, name)
				if role != 0 {
					m.Members = append(m.Members, Member{ID: id, Instance: id, Role: role})
				}
			}
			return m
		}
		from, target := draw("from", 6), draw("target", 6)
		next, err := from.transitionTo(target)
		if err != nil {
			for _, mb := range target.Members {
				old, known := from.Get(mb.ID)
				if slices.Equal(from.Members, target.Members) || (known && old.Role == Voter && mb.Role == Learner) {
					return
				}
			}
			t.Fatalf("%v to %v: %v", from, target, err)
		}
		check(t, next.Validate())
		for _, mb := range from.Members {
			if is, ok := next.Get(mb.ID); mb.Role.isOutgoing() != (ok && is.Role.isOutgoing()) && next.Joint() {
				t.Fatalf("%v to %v by %v: node %d", from, target, next, mb.ID)
			}
		}
		final := next
		if next.Joint() {
			final = next.leaveJoint()
		}
		if !slices.Equal(final.Members, target.Members) {
			t.Fatalf("%v to %v by %v ends in %v", from, target, next, final)
		}
		for _, mb := range from.Members {
			_, stays := target.Get(mb.ID)
			if gone := slices.Contains(final.Removed, RemovedMember{ID: mb.ID, Instance: mb.Instance}); gone == stays {
				t.Fatalf("%v to %v: removed %v", from, target, final.Removed)
			}
		}
	})
}

func TestTransitionToRejectsInvalidTargets(t *testing.T) {
	from := Membership{Members: []Member{{ID: 1, Instance: 7, Role: Voter}, {ID: 2, Role: Voter}}}
	for name, target := range map[string][]Member{
		"no members":             {},
		"no voter":               {{ID: 1, Instance: 7, Role: Learner}},
		"nothing new":            from.Members,
		"transitional role":      {{ID: 1, Instance: 7, Role: Voter}, {ID: 2, Role: LeavingVoter}},
		"voter to learner":       {{ID: 1, Instance: 7, Role: Voter}, {ID: 2, Role: Learner}},
		"another instance":       {{ID: 1, Instance: 8, Role: Voter}, {ID: 2, Role: Joining}},
		"instance cleared":       {{ID: 1, Role: Voter}, {ID: 2, Role: Joining}},
		"voter without instance": {{ID: 1, Instance: 7, Role: Voter}, {ID: 2, Role: Voter}, {ID: 3, Role: Voter}},
		"ids out of order":       {{ID: 2, Role: Voter}, {ID: 1, Instance: 7, Role: Voter}},
	} {
		if next, err := from.transitionTo(Membership{Members: target}); err == nil {
			t.Errorf("%s: %v", name, next)
		}
	}
	recorded := slices.Clone(from.Members)
	recorded[1].Instance = 9
	if _, err := from.transitionTo(Membership{Members: recorded}); err != nil {
		t.Errorf("an instance recorded for the first time: %v", err)
	}
}

// TestRemovedIsBounded checks that the most recent removals are kept, and that a removed ID can
// rejoin only with a new instance.
func TestRemovedIsBounded(t *testing.T) {
	m := Membership{Members: voters(1)}
	for id := uint64(2); id < 2+2*MaxRemoved; id++ {
		for _, target := range []Membership{
			{Members: append(voters(1), Member{ID: id, Instance: id, Role: Learner})}, {Members: voters(1)},
		} {
			next, err := m.transitionTo(target)
			testkit.NoError(t, err)
			m = next
		}
	}
	last := RemovedMember{ID: 1 + 2*MaxRemoved, Instance: 1 + 2*MaxRemoved}
	if len(m.Removed) != MaxRemoved || m.Removed[MaxRemoved-1] != last {
		t.Fatalf("%d removed, the last %v", len(m.Removed), m.Removed[len(m.Removed)-1])
	}
	back := Membership{Members: append(voters(1), Member{ID: last.ID, Instance: last.Instance, Role: Learner})}
	if m, err := m.transitionTo(back); err == nil {
		t.Fatalf("removed instance was readmitted: %v", m)
	}
	back.Members[1].Instance++
	if m, err := m.transitionTo(back); err != nil || !slices.Contains(m.Removed, last) {
		t.Fatalf("%v, %v", m, err)
	}
}

// TestChangesWait checks that a change waits for the leader's first commit, for earlier changes and
// for a leadership transfer.
func TestChangesWait(t *testing.T) {
	n := newLeader(t)
	target := Membership{Members: append(voters(1, 2, 3), Member{ID: 4, Role: Learner})}
	if _, err := n.core.ProposeMembers(target); !errors.Is(err, ErrMembershipPending) {
		t.Fatalf("before the first commit: %v", err)
	}
	testkit.NoError(t, n.core.Step(appendReply(2, 1)))
	testkit.NoError(t, n.core.Transfer(3))
	if _, err := n.core.ProposeMembers(target); !errors.Is(err, ErrOverloaded) {
		t.Fatalf("during a transfer: %v", err)
	}
	n.core.transferee = 0
	p, err := n.core.ProposeMembers(target)
	if err != nil || p != (Position{Index: 2, Term: 1}) {
		t.Fatalf("%v, %v", p, err)
	}
	target.Members[3].Role = Joining
	if _, err := n.core.ProposeMembers(target); !errors.Is(err, ErrMembershipPending) {
		t.Fatalf("during another change: %v", err)
	}
	if s := n.core.Status(); !s.MembersPending || s.MembersIndex != 2 || len(s.Peers) != 3 {
		t.Fatalf("%+v", s)
	}
}

// TestRemovedNodesAreRejected checks that a removed instance is rejected once the removal is
// committed, except for replies while it is being notified.
func TestRemovedNodesAreRejected(t *testing.T) {
	members := voters(1, 2, 3)
	for i := range members {
		members[i].Instance = members[i].ID
	}
	n, err := newTestNode(Config{ID: 1, Instance: 1, ClusterID: testCluster}, mustMembers(t, members...))
	testkit.NoError(t, err)
	from := func(id uint64, m Message) Message {
		m.From, m.Instance = id, id
		return m
	}
	testkit.NoError(t, n.core.Campaign())
	n.run(t)
	granted := Message{Kind: MsgVoteReply, ClusterID: testCluster, To: 1, Term: 1, Context: 1}
	testkit.NoError(t, n.core.Step(from(2, granted)))
	n.run(t)
	testkit.NoError(t, n.core.Step(from(2, appendReply(2, 1))))
	_, err = n.core.ProposeMembers(Membership{Members: members[:2]})
	testkit.NoError(t, err)
	n.run(t)
	testkit.NoError(t, n.core.Step(from(2, appendReply(2, 2))))
	n.run(t)
	testkit.NoError(t, n.core.Step(from(3, vote(3, 1, 9, 1)))) // not committed
	testkit.NoError(t, n.core.Step(from(2, appendReply(2, 3))))
	n.run(t)
	later := Message{Kind: MsgHeartbeatReply, ClusterID: testCluster, To: 1, Term: 9, Reject: true}
	if err := n.core.Step(from(3, later)); !errors.Is(err, ErrRejected) {
		t.Fatalf("a removed node's term: %v", err)
	}
	testkit.NoError(t, n.core.Step(from(3, appendReply(3, 3))))
	for range 2 * n.core.cfg.ElectionTicks {
		testkit.NoError(t, n.core.Step(from(2, Message{Kind: MsgHeartbeatReply, ClusterID: testCluster, To: 1, Term: 1})))
		testkit.NoError(t, n.core.Tick())
		n.run(t)
	}
	if n.core.findPeer(3) != nil || n.core.Status().Role != Leader {
		t.Fatalf("node 3 was never dropped: %+v", n.core.Status())
	}
	if err := n.core.Step(from(3, appendReply(3, 3))); !errors.Is(err, ErrRejected) {
		t.Fatalf("a removed node: %v", err)
	}
	other := from(3, vote(3, 1, 9, 1))
	other.Instance = 33 // same ID, new instance
	testkit.NoError(t, n.core.Step(other))
}

// membersEntry returns a configuration entry in term 1.
func membersEntry(index uint64, m Membership) Entry {
	return Entry{Index: index, Term: 1, Kind: EntryMembers, Data: AppendMembership(nil, m)}
}

// TestRemovedVoterCampaignsUntilCommit checks that a voter can campaign until its removal is
// committed, because it may have the only log that can win.
func TestRemovedVoterCampaignsUntilCommit(t *testing.T) {
	from := Membership{Members: voters(1, 2, 3)}
	joint, err := from.transitionTo(Membership{Members: voters(2, 3)})
	testkit.NoError(t, err)
	for commit := uint64(0); commit <= 2; commit++ {
		n := startNode(t, voters(1, 2, 3)...)
		m := appendMsg(2, 1, 0, 0, membersEntry(1, joint), membersEntry(2, joint.leaveJoint()))
		m.Commit = commit
		testkit.NoError(t, n.core.Step(m))
		n.run(t)
		if err := n.core.Campaign(); errors.Is(err, ErrNotVoter) != (commit == 2) {
			t.Errorf("with %d of 2 entries committed: %v", commit, err)
		}
	}
}

// TestReadmittedNodeIsAccepted covers logs from earlier versions, whose leaders readmitted removed
// nodes. The removal is committed, and the node's vote may be needed to commit its readmission.
func TestReadmittedNodeIsAccepted(t *testing.T) {
	gone := Membership{Members: voters(1, 2, 3), Removed: []RemovedMember{{ID: 4, Instance: 4}}}
	joint := mustMembers(t, append(voters(1, 2, 3), Member{ID: 4, Instance: 4, Role: IncomingVoter})...)
	for _, back := range []bool{false, true} {
		n := startNode(t, voters(1, 2, 3)...)
		m := appendMsg(2, 1, 0, 0, membersEntry(1, gone))
		if back {
			m.Entries = append(m.Entries, membersEntry(2, joint))
		}
		m.Commit = 1
		testkit.NoError(t, n.core.Step(m))
		n.run(t)
		ask := vote(4, 1, 9, 1)
		ask.Instance = 4
		if err := n.core.Step(ask); errors.Is(err, ErrRejected) == back || n.core.isRemoved(4, 4) == back {
			t.Errorf("back: %v: %v", back, err)
		}
	}
}
