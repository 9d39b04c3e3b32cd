package membership

import (
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

func TestJoinCarriesTheRegion(t *testing.T) {
	const region = "us-east-1"
	for _, instance := range []uint64{0, 7} {
		c := Change{Op: Join, JoinRequest: nodeapi.JoinRequest{NodeID: 2, Instance: instance, RaftAddr: "b:1", Region: region}}
		if got, err := ParseChange(c.Encode()); err != nil || got.Region != region || got.Instance != instance {
			t.Errorf("read back as %+v, %v", got, err)
		}
		members, err := c.Target(&raft.Status{Members: raft.Membership{Members: []raft.Member{{ID: 1, Role: raft.Voter}}}})
		if got, _ := members.Get(2); err != nil || got.Region != region {
			t.Errorf("recorded as %+v, %v", got, err)
		}
		if c.Region = "US East"; c.Validate() == nil {
			t.Errorf("the region %q is taken", c.Region)
		}
	}
}
