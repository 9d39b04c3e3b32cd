package membership

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// The directory of a new ledger's leader grants its own level, which another member may not support.
func TestGrantedLevelWaitsForEveryMember(t *testing.T) {
	const next = identity.Floor + 1
	st := &raft.Status{ID: 1, Members: raft.Membership{Level: identity.Floor, Members: []raft.Member{{ID: 1}, {ID: 2}}}}
	for _, other := range []uint16{identity.Floor, next} {
		levels := func(id uint64) (uint16, bool) { return map[uint64]uint16{1: next, 2: other}[id], true }
		if got := (Policy{}).NextLevel(st, levels, next); got != other {
			t.Errorf("beside a member of level %d, the next level is %d", other, got)
		}
	}
}
