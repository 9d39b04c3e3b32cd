package httpapi

import (
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

func TestNeededForQuorum(t *testing.T) {
	// Each letter is a member, and the first is this node: V and v are voters that are up and down,
	// and L is a learner.
	for members, want := range map[string]bool{
		"V": false, "VV": false, "VVV": false, "VVv": true, "VVvL": true, "Vvv": false, "LVVv": false,
		"VVVVv": false, "VVVvv": true, "VVVv": true,
	} {
		s := nodeapi.Status{NodeID: 1, Leader: 1}
		for i, kind := range members {
			s.Members = append(s.Members, nodeapi.View{NodeID: uint64(i + 1), Voter: kind != 'L', Healthy: kind != 'v'})
		}
		if _, health := (&nodeConditions{node: s}).health(); health.NeededForQuorum != want {
			t.Errorf("%s: got %v", members, !want)
		}
	}
}
