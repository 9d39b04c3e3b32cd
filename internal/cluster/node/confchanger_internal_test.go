package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// TestReservedIDKeepsItsRole checks that a node that joins under a manually reserved ID gets the
// role of the reservation.
func TestReservedIDKeepsItsRole(t *testing.T) {
	for _, role := range []raft.MemberRole{raft.Joining, raft.Learner} {
		members, err := raft.NewMembership(raft.Member{ID: 1, Instance: 1, Role: raft.Voter, RaftAddr: raftAddr(1)},
			raft.Member{ID: 4, Role: role, RaftAddr: raftAddr(4)})
		if err != nil {
			t.Fatal(err)
		}
		c := newJoin(nodeapi.JoinRequest{NodeID: 4, Instance: 7, RaftAddr: raftAddr(4), HTTPAddr: httpAddr(4), Learner: role != raft.Learner})
		next, err := c.Target(&raft.Status{Members: members})
		if m, _ := next.Get(4); err != nil || m.Role != role || m.Instance != 7 {
			t.Errorf("%s: %+v, %v", role, m, err)
		}
	}
}
