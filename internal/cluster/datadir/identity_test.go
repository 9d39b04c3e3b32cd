package datadir

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// A member that has failed back after two failovers may lead before the archive has been taken from
// the first cluster.
func TestReturnedMemberTakesOverFromEveryFormerCluster(t *testing.T) {
	s := &Dir{Record: &identity.Record{ClusterID: "third", Failover: &identity.Failover{Former: "second", Cluster: "third"},
		EarlierFailovers: []*identity.Failover{{Former: "first", Cluster: "second"}}}}
	for owner, want := range map[string]bool{"first": true, "second": true, "rehearsal": false} {
		var latest archive.Latest
		if latest.Owner.Cluster = owner; s.CanTakeOver(&latest) != want {
			t.Errorf("CanTakeOver from %s is %t, want %t", owner, !want, want)
		}
	}
}
