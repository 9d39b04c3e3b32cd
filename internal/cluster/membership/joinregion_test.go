package membership

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

func TestJoinCarriesTheRegionFromItsLevelOn(t *testing.T) {
	for level, want := range map[uint16]string{identity.LevelRegions - 1: "", identity.LevelRegions: "us-east-1"} {
		for _, instance := range []uint64{0, 7} {
			c := Change{Op: Join, JoinRequest: nodeapi.JoinRequest{NodeID: 2, Instance: instance, RaftAddr: "b:1", Region: "us-east-1"}}
			if got, err := ParseChange(c.Encode(level)); err != nil || got.Region != want || got.Instance != instance {
				t.Errorf("level %d: read back as %+v, %v", level, got, err)
			}
			members, err := c.Target(&raft.Status{Members: raft.Membership{Level: level, Members: []raft.Member{{ID: 1, Role: raft.Voter}}}})
			if got, _ := members.Get(2); err != nil || got.Region != want {
				t.Errorf("level %d: recorded as %+v, %v", level, got, err)
			}
			if c.Region = "US East"; c.Validate() == nil {
				t.Errorf("the region %q is taken", c.Region)
			}
		}
	}
}
