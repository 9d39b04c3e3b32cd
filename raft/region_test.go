package raft

import (
	"slices"
	"testing"
)

func TestRelayedEntriesCrossOnce(t *testing.T) {
	w := newRegionNet(t, Learner, Learner, Joining)
	w.checkCopies(1, 3, 4, 5)
	w.tick(100)
	st := w.core(1).Status()
	for _, p := range st.Peers {
		if p.Match != st.Last || (p.State == PeerRelayed) != (p.ID > 3) {
			t.Errorf("the leader has %d entries, and sees %+v", st.Last, p)
		}
	}
}

func TestVoterRelaysOnlyWhatIsCommitted(t *testing.T) {
	w := newRegionNet(t, Learner, Voter, Voter)
	w.checkCopies(2, 3, 4, 5)
	w.drop = func(m Message) bool { return m.Kind == MsgAppendReply || m.Kind == MsgRelay }
	w.write(2)
	w.must(w.core(1).Step(Message{Kind: MsgAppendReply, ClusterID: testCluster, From: 2, Instance: 2, To: 1, Term: 1, Index: 12}))
	w.must(w.core(1).Step(Message{Kind: MsgAppendReply, ClusterID: testCluster, From: 5, Instance: 5, To: 1, Term: 1, Index: 12}))
	w.drop = func(m Message) bool { return m.Kind == MsgAppendReply }
	w.settle()
	w.caughtUp(3, 4) // even though node 4's reply has not arrived
	if last := w.core(3).log.last(); last != 12 {
		t.Errorf("the learner has %d entries, and 12 are committed", last)
	}
}

func TestFailingRelayIsReplaced(t *testing.T) {
	for name, fault := range map[string]func(*regionNet){
		"dead":               func(w *regionNet) { w.cutOff(3) },
		"stalled disk":       func(w *regionNet) { w.stalled = 3 },
		"lost appends":       func(w *regionNet) { w.drop = func(m Message) bool { return m.To == 3 && m.Kind == MsgAppend } },
		"leader unreachable": func(w *regionNet) { w.drop = func(m Message) bool { return m.To == 3 && m.From == 1 } },
	} {
		t.Run(name, func(t *testing.T) {
			w := newRegionNet(t, Learner, Learner, Learner)
			fault(w)
			w.write(5)
			w.tick(12)
			w.checkCopies(1, 4, 5)
			w.drop, w.stalled = nil, 0
			w.tick(20)
			w.checkCopies(1, 3, 4, 5)
			if relay := w.core(3).Status().Relay; relay != 4 {
				t.Errorf("the former relay is fed by %d", relay)
			}
		})
	}
}

func TestUnreachableRelayIsBypassed(t *testing.T) {
	for _, lost := range [][2]uint64{{3, 4}, {4, 3}} {
		w := newRegionNet(t, Learner, Learner, Learner)
		w.drop = func(m Message) bool { return lost == [2]uint64{m.From, m.To} }
		w.write(5)
		w.tick(20)
		w.checkCopies(2, 3, 4, 5)
		w.drop = nil
		w.tick(4)
		w.checkCopies(1, 3, 4, 5)
	}
}

func TestRelayOnSlowLinkIsKept(t *testing.T) {
	w := newRegionNet(t, Learner, Learner)
	w.drop = func(m Message) bool { return m.To == 3 && m.Kind == MsgAppend }
	w.write(1)
	for range 50 {
		w.core(3).ReportActivity(1)
		w.tick(1)
	}
	if w.crossed > 0 {
		t.Error("the entry was sent to a second learner while it was arriving at the first")
	}
}

func TestRelayResendsLostEntries(t *testing.T) {
	w := newRegionNet(t, Learner, Learner)
	w.cutOff(4)
	w.write(3)
	w.drop = nil
	w.tick(1)
	w.caughtUp(4)
}

func TestRelayIsTheMostAdvanced(t *testing.T) {
	w := newRegionNet(t, Learner, Learner, Learner)
	w.cutOff(4)
	w.write(20)
	w.cutOff(3, 4, 5)
	w.write(7)
	w.tick(50)
	w.cutOff(3)
	w.crossed = 0
	w.tick(15)
	w.caughtUp(4, 5)
	if w.crossed != 7 {
		t.Errorf("%d entries crossed, and the region lacked 7", w.crossed)
	}
}

func TestRelayForwardsOffers(t *testing.T) {
	w := newRegionNet(t, Learner, Learner, Learner)
	w.cutOff(3, 4, 5)
	w.write(5)
	w.must(w.nodes[0].snapshot(6))
	w.cutOff(5)
	w.tick(50)
	restore := func(id, from uint64) {
		t.Helper()
		offer := w.nodes[id-1].offer
		if offer == nil || offer.From != from || offer.Relayed != (from != 1) {
			t.Fatalf("node %d was offered %+v", id, offer)
		}
		w.must(errOf(w.core(id).Restore(offer.Snapshot)))
	}
	restore(3, 1)
	restore(4, 3) // offered before the relay had it
	w.drop = nil
	w.tick(3)
	restore(5, 3)
	w.tick(2)
	w.checkCopies(1, 3, 4, 5)
}

func TestRelayWithdrawsOfferWhenEntriesArrive(t *testing.T) {
	c := newRegionNet(t, Learner).core(3)
	offer := Message{Kind: MsgSnapshot, ClusterID: testCluster, From: 1, To: 3, Term: 1, Snapshot: &Snapshot{9, 1, c.members}}
	entry := Message{Kind: MsgAppend, ClusterID: testCluster, From: 1, To: 3, Term: 1, Index: 1, LogTerm: 1,
		Entries: []Entry{{Index: 2, Term: 1, Kind: EntryNoop}}}
	for i, m := range []Message{offer, entry, offer} {
		if err := c.Step(m); err != nil {
			t.Fatal(err)
		}
		if rd, err := c.Ready(); err != nil || rd.Withdrawn != (i == 1) || (rd.Offer == nil) != (i == 1) {
			t.Fatalf("message %d: withdrawn %t, offer %v, %v", i, rd.Withdrawn, rd.Offer, err)
		}
	}
}

func TestPromotedLearnerIsReplicatedDirectly(t *testing.T) {
	w := newRegionNet(t, Learner, Learner, Learner)
	w.drop = func(m Message) bool { return m.To == 2 && m.Index > 1 || m.Kind == MsgRelay }
	target := Membership{Members: slices.Clone(w.core(1).members.Members)}
	target.Members[3].Role = Voter
	w.must(errOf(w.core(1).ProposeMembers(target)))
	w.settle()
	if w.core(1).Status().MembersPending {
		t.Error("the new voter does not count")
	}
	w.tick(1)
	if st := w.core(5).Status(); !slices.Equal(st.Known(), target.Members) || st.Members.IsVoter(4) {
		t.Errorf("a learner without the entries knows %v, and goes by %v", st.Known(), st.Members)
	}
}

func TestRemoteLinkCarriesManyAppendsAndFewHeartbeats(t *testing.T) {
	w := newRegionNet(t, Learner)
	others := 0
	w.drop = func(m Message) bool {
		if m.To == 3 && len(m.Entries) == 0 {
			others++
		}
		return m.From == 3 && m.Kind == MsgAppendReply
	}
	for i := range uint64(400) {
		w.must(w.core(1).ReadIndex(i))
		w.write(1)
	}
	w.caughtUp(3)
	if w.tick(4); others != 4 {
		t.Errorf("%d messages without entries in 4 ticks", others)
	}
}
