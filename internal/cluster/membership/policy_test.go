package membership

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// drawCluster generates leader 1's view of a cluster and the set of live members.
func drawCluster(t *rapid.T) (st *raft.Status, e Evidence, up map[uint64]bool) {
	rarely := func(what string) bool { return rapid.IntRange(0, 7).Draw(t, what) == 5 }
	st = &raft.Status{ID: 1, Role: raft.Leader, Term: 2, Last: 1000, MembersPending: rarely("pending")}
	st.Members.Members = []raft.Member{{ID: 1, Instance: 1, Role: raft.Voter, RaftAddr: "1"}}
	e = Evidence{Term: 2, Missed: map[uint64]time.Duration{}, NeedsKey: rapid.Bool().Draw(t, "needs key")}
	if rarely("old evidence") {
		e.Term = 1
	}
	up = map[uint64]bool{1: true}
	for id, last := uint64(2), rapid.Uint64Range(2, 8).Draw(t, "members"); id <= last; id++ {
		role := rapid.SampledFrom([]raft.MemberRole{raft.Voter, raft.Joining, raft.Voter, raft.Learner}).Draw(t, "role")
		st.Members.Members = append(st.Members.Members, raft.Member{ID: id, Instance: id, Role: role, RaftAddr: fmt.Sprint(id)})
		p := raft.PeerStatus{ID: id, Active: rapid.Bool().Draw(t, "active"), Lost: rarely("lost"),
			Match: rapid.SampledFrom([]uint64{1000, 990, 10, 0}).Draw(t, "match")}
		st.Peers, up[id] = append(st.Peers, p), p.Active && !p.Lost && p.Match > 0
		e.Missed[id] = rapid.SampledFrom([]time.Duration{time.Minute, time.Minute - 1, 0}).Draw(t, "missed")
		if rapid.Bool().Draw(t, "holder") {
			e.Holders = append(e.Holders, id)
		}
	}
	return st, e, up
}

// checkVotes checks that every promoted member was a live, caught-up standby.
func checkVotes(t *rapid.T, st *raft.Status, next raft.Membership, up map[uint64]bool) {
	for _, m := range next.Members {
		if was, _ := st.Members.Get(m.ID); was != m && (was.Role != raft.Joining || !up[m.ID] || st.Peers[m.ID-2].Match < 990) {
			t.Fatalf("%+v becomes %+v", was, m)
		}
	}
}

func TestPromotion(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		st, _, up := drawCluster(t)
		p := Policy{Voters: rapid.IntRange(0, 5).Draw(t, "voters")}
		next, want := p.Promoted(st), countVoters(st.Members)
		checkVotes(t, st, next, up)
		ready := func(m raft.Member) bool { return m.Role == raft.Joining && up[m.ID] && st.Peers[m.ID-2].Match >= 990 }
		if (p.Voters == 0 || want < p.Voters) && slices.ContainsFunc(st.Members.Members, ready) {
			want++
		}
		if countVoters(next) != want {
			t.Fatalf("%d voters, want %d", countVoters(next), want)
		}
	})
}

func TestAutomaticChangesKeepTheKeyStore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		st, e, up := drawCluster(t)
		has := rapid.SliceOfN(rapid.SampledFrom([]Holding{MayHold, Lacks, Holds}), 9, 9).Draw(t, "key store")
		p := Policy{ReplaceAfter: time.Minute, KeyStore: func(id uint64) Holding { return has[id] }}
		replaced, gone := p.Replaced(st, e)
		if gone != 0 && has[gone] != Lacks &&
			!slices.ContainsFunc(replaced.Members, func(m raft.Member) bool { return has[m.ID] == Holds && up[m.ID] }) {
			t.Fatalf("node %d may have been the last holder", gone)
		}
		isNeeded := slices.ContainsFunc(st.Members.Members, func(m raft.Member) bool { return has[m.ID] != Lacks })
		for _, m := range slices.Concat(replaced.Members, p.Promoted(st).Members) {
			if was, _ := st.Members.Get(m.ID); was.Role != m.Role && has[m.ID] != Holds && isNeeded {
				t.Fatalf("node %d is promoted without the key store", m.ID)
			}
		}
	})
}

func TestReplacementIsSafe(t *testing.T) {
	replaced := 0
	property := func(t *rapid.T) {
		st, e, up := drawCluster(t)
		p := Policy{Voters: rapid.IntRange(0, 5).Draw(t, "voters")}
		if _, gone := p.Replaced(st, e); gone != 0 {
			t.Fatal("the policy is off")
		}
		p.ReplaceAfter = time.Minute
		next, gone := p.Replaced(st, e)
		least := min(countVoters(st.Members), cmp.Or(p.Voters, 3))
		if rapid.Bool().Draw(t, "a new directory wants the address of node 2") {
			next, gone = p.Vacated(st, e, joinOf(99, "2"))
			least--
		}
		if gone == 0 {
			if !next.Equal(st.Members) {
				t.Fatalf("no member is removed, but the members become %+v", next)
			}
			return
		}
		replaced++
		checkVotes(t, st, next, up)
		switch was, _ := st.Members.Get(gone); {
		case next.Validate() != nil || len(next.Members) != len(st.Members.Members)-1 || countVoters(next) < least:
			t.Fatalf("the members become %+v", next)
		case up[gone] || e.Missed[gone] < p.ReplaceAfter || e.Term != st.Term || st.MembersPending || was.Role == raft.Learner:
			t.Fatalf("%+v goes", was)
		case st.Members.Tally(up) != raft.VoteWon || next.Tally(up) != raft.VoteWon:
			t.Fatal("the change has no quorum")
		case e.NeedsKey && !slices.ContainsFunc(e.Holders, func(id uint64) bool { return up[id] }):
			t.Fatal("the signing key may be gone")
		}
	}
	for range 20 {
		rapid.Check(t, property)
	}
	if replaced == 0 {
		t.Error("no member was ever replaced")
	}
}

func joinOf(instance uint64, addr string) Change {
	return Change{Op: Join, JoinRequest: nodeapi.JoinRequest{Instance: instance, RaftAddr: addr}}
}

func TestJoinWithoutID(t *testing.T) {
	for _, c := range []struct {
		what          string
		join          Change
		removed, want uint64 // want is 0 for a rejection
	}{
		{"above the removed", joinOf(99, "new"), 7, 8},
		{"after the highest ID", joinOf(99, "new"), math.MaxUint64, 2},
		{"asked again", joinOf(11, "a"), 7, 1},
		{"a first start that was cut short", joinOf(99, "b"), 7, 3},
		{"the address of a voter", joinOf(99, "a"), 7, 0},
		{"data that was removed", joinOf(77, "new"), 7, 0},
	} {
		next, err := c.join.Target(&raft.Status{Members: raft.Membership{Removed: []raft.RemovedMember{{ID: c.removed, Instance: 77}},
			Members: []raft.Member{{ID: 1, Instance: 11, Role: raft.Voter, RaftAddr: "a"}, {ID: 3, Instance: 33, Role: raft.Joining, RaftAddr: "b"}}}})
		if got := c.join.IDIn(next); got != c.want || (err == nil) != (c.want != 0) {
			t.Errorf("%s: id %d, %v; want %d", c.what, got, err, c.want)
		}
	}
}

func TestJoinIsPostponedOnlyIfSlotWillFree(t *testing.T) {
	st := &raft.Status{ID: 1, Peers: []raft.PeerStatus{{ID: 2, Active: true, Match: 1}, {ID: 3}}}
	for id := uint64(1); id <= 3; id++ {
		st.Members.Members = append(st.Members.Members, raft.Member{ID: id, Instance: id, Role: raft.Voter, RaftAddr: fmt.Sprint(id)})
	}
	for _, c := range []struct {
		id    uint64
		addr  string
		after time.Duration
		waits bool
	}{
		{0, "3", time.Hour, true}, {3, "new", time.Hour, true}, {2, "2", time.Hour, true},
		{0, "3", 0, false}, {2, "new", time.Hour, false}, {0, "1", time.Hour, false}, {2, "3", time.Hour, false},
	} {
		join := joinOf(99, c.addr)
		join.NodeID = c.id
		_, err := join.Target(st)
		if err = (Policy{ReplaceAfter: c.after}).Postponed(st, join, err); err == nil || errors.As(err, new(*nodeapi.Unavailable)) != c.waits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
