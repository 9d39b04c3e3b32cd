package membership

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/raft"
)

func TestVotesMoveBetweenRegions(t *testing.T) {
	st := new(raft.Status)
	st.ID, st.Last = 1, 20_000
	for i, m := range []struct {
		role   raft.MemberRole
		region string
		lag    uint64
	}{{raft.Voter, "us", 0}, {raft.Voter, "us", 0}, {raft.Voter, "us", 0}, {raft.Learner, "us", 300}, {raft.Learner, "eu", 300}, {raft.Learner, "eu", 9000}} {
		id := uint64(i + 1)
		st.Members.Members = append(st.Members.Members, raft.Member{ID: id, Instance: id, Role: m.role, Region: m.region})
		st.Peers = append(st.Peers, raft.PeerStatus{ID: id, Match: st.Last - m.lag, Active: id != 3})
	}
	for _, c := range []struct {
		why string
		op  Op
		id  uint64
		ok  bool
	}{
		{"the leader", Demote, 1, false}, {"needed for the majority", Demote, 2, false}, {"dead", Demote, 3, true},
		{"a learner already", Demote, 4, true}, {"no member", Demote, 9, false},
		{"near, and lags", Promote, 4, false}, {"a round trip behind", Promote, 5, true}, {"far behind", Promote, 6, false},
	} {
		asked := Change{Op: c.op}
		asked.NodeID = c.id
		sent, err := ParseChange(asked.Encode())
		if err != nil {
			t.Fatal(err)
		}
		next, err := sent.Target(st)
		if err == nil {
			err = CheckQuorum(st, next, AnyContact)
		}
		if (err == nil) != c.ok || c.ok && next.IsVoter(c.id) != (c.op == Promote) {
			t.Errorf("%s: %v, %v", c.why, next, err)
		}
	}
}

func TestRejectionsNameTheCause(t *testing.T) {
	st := new(raft.Status)
	st.ID, st.Last = 1, 5
	st.Members.Members = []raft.Member{{ID: 1, Instance: 1, Role: raft.Voter}, {ID: 2, Instance: 2, Role: raft.Learner}}
	st.Peers = []raft.PeerStatus{{ID: 2, Match: st.Last}}
	promote, join := Change{Op: Promote}, Change{Op: Join}
	promote.NodeID, join.NodeID, join.Instance = 2, 1, 9
	for want, c := range map[string]Change{"does not respond": promote, "if that directory is lost": join} {
		if _, err := c.Target(st); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", c, err, want)
		}
	}
}
