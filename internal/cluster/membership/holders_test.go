package membership

import (
	"testing"

	"github.com/scribe-ledger/scribe/raft"
)

func TestRolledBackHolderRejoins(t *testing.T) {
	leader := raft.Member{ID: 1, Instance: 1, Role: raft.Voter, RaftAddr: "a"}
	holdings := Holdings(func(id uint64) Holding { return map[uint64]Holding{1: Lacks, 2: Holds}[id] })
	st := &raft.Status{ID: 1, Members: raft.Membership{Members: []raft.Member{leader, {ID: 2, Instance: 2, Role: raft.Joining, RaftAddr: "b"}}}}
	for addr, isRejected := range map[string]bool{"b": false, "elsewhere": true} {
		target := raft.Membership{Members: []raft.Member{leader, {ID: 2, Instance: 3, Role: raft.Joining, RaftAddr: addr}}}
		if err := holdings.CheckRemoval(st, target); (err != nil) != isRejected {
			t.Errorf("a new instance of the last holder at %s: %v", addr, err)
		}
	}
}
