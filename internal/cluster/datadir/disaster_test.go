package datadir

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

func TestFindDisaster(t *testing.T) {
	ranIn := func(cluster string) identity.Location { return identity.Location{ClusterID: cluster, RaftAddr: "h:1"} }
	restoredAs := func(cluster string) identity.Location {
		at := ranIn(cluster)
		at.Disaster = checklist.Event{Cluster: cluster, Cause: checklist.Restore}
		return at
	}
	endorsed := func(index uint64) *identity.Recovered {
		return &identity.Recovered{Endorsement: &identity.Endorsement{Index: index}}
	}
	three, unendorsed := make([]identity.Member, 3), new(identity.Recovered)
	for name, c := range map[string]struct {
		was  identity.Location
		id   identity.Record
		want string
	}{
		"scribe restore":                  {identity.Location{ClusterID: "new"}, identity.Record{}, checklist.Restore},
		"restart after a restore":         {restoredAs("new"), identity.Record{}, checklist.Restore},
		"restored by an earlier version":  {ranIn("new"), identity.Record{FirstCluster: "old"}, ""},
		"lost majority":                   {restoredAs("old"), identity.Record{Founding: three, Recovered: endorsed(9)}, checklist.Recovery},
		"copy":                            {ranIn("old"), identity.Record{Recovered: unendorsed}, checklist.Recovery},
		"recovered by an earlier version": {ranIn("new"), identity.Record{Founding: three, Recovered: endorsed(9)}, ""},
		"new addresses":                   {restoredAs("old"), identity.Record{Founding: three, Recovered: endorsed(0)}, ""},
		"new address of the only member":  {ranIn("old"), identity.Record{Founding: three[:1], Recovered: endorsed(9)}, ""},
		"failover":                        {ranIn("old"), identity.Record{Recovered: unendorsed, Failover: &identity.Failover{Cluster: "new"}}, ""},
	} {
		c.id.ClusterID = "new"
		k := locationKeeper{opts: &Options{Wall: time.Now}, recorded: c.was}
		if got := k.findDisaster(&c.id, false); got.Cause != c.want {
			t.Errorf("%s: got %+v, want the cause %q", name, got, c.want)
		}
	}
}
