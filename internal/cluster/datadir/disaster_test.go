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
	failedOver := identity.Record{Recovered: unendorsed, Failover: &identity.Failover{Cluster: "new"}}
	moved := identity.Record{Founding: three[:1], Recovered: endorsed(9)}
	movedAfterRestore := moved
	movedAfterRestore.Recovered = &identity.Recovered{Former: []string{"old"}, Endorsement: moved.Recovered.Endorsement}

	live := checklist.Risks{LacksCaptures: true, LacksRevocations: true}
	examined := live
	examined.Keys = checklist.KeysUnknown
	stale := examined
	stale.BlocksApplications = true

	for name, c := range map[string]struct {
		was                identity.Location
		id                 identity.Record
		hasRun, isEmbedded bool
		cause              string
		risks              checklist.Risks
	}{
		"scribe restore":                    {was: identity.Location{ClusterID: "new"}, cause: checklist.Restore, risks: stale},
		"a new address before it starts":    {was: identity.Location{ClusterID: "old"}, id: movedAfterRestore, cause: checklist.Restore, risks: stale},
		"restart of an earlier version's":   {was: restoredAs("new"), hasRun: true, cause: checklist.Restore},
		"restored before there were lists":  {was: ranIn("new"), id: identity.Record{FirstCluster: "old"}, hasRun: true},
		"lost majority":                     {was: restoredAs("old"), id: identity.Record{Founding: three, Recovered: endorsed(9)}, cause: checklist.Recovery, risks: examined},
		"copy":                              {was: ranIn("old"), id: identity.Record{Recovered: unendorsed}, cause: checklist.Recovery, risks: stale},
		"copies of all members":             {was: ranIn("old"), id: identity.Record{Recovered: unendorsed}, hasRun: true, cause: checklist.Recovery, risks: stale},
		"copy without the file":             {id: identity.Record{Recovered: unendorsed}, cause: checklist.Recovery, risks: stale},
		"recovered before there were lists": {was: ranIn("new"), id: identity.Record{Founding: three, Recovered: endorsed(9)}, hasRun: true},
		"new addresses":                     {was: restoredAs("old"), id: identity.Record{Founding: three, Recovered: endorsed(0)}, hasRun: true},
		"new address of the only member":    {was: ranIn("old"), id: moved},
		"failover":                          {was: ranIn("old"), id: failedOver, hasRun: true, cause: checklist.Failover, risks: live},
		"failover of an earlier version":    {was: ranIn("new"), id: failedOver, hasRun: true},
		"failback":                          {was: ranIn("old"), id: identity.Record{Failover: failedOver.Failover}},
		"embedded restore":                  {was: identity.Location{ClusterID: "new"}, isEmbedded: true, cause: checklist.Restore, risks: examined},
		"embedded copy":                     {id: identity.Record{Recovered: unendorsed}, isEmbedded: true, cause: checklist.Recovery, risks: examined},
		"earlier version's embedded":        {was: identity.Location{ClusterID: "new"}, hasRun: true, isEmbedded: true},
		"the same, served by a node":        {was: identity.Location{ClusterID: "new"}, hasRun: true},
		"earlier version's embedded copy":   {was: ranIn("old"), id: identity.Record{Recovered: unendorsed}, hasRun: true, isEmbedded: true},
	} {
		c.id.ClusterID = "new"
		if r := c.id.Recovered; r != nil && r.Former == nil {
			r.Former = []string{"first"}
		}
		opts := &Options{Wall: time.Now, InspectKeys: func(string) checklist.KeyAge { return checklist.KeysUnknown }}
		if !c.isEmbedded {
			opts.Location.ClusterName = "scribe"
		}

		k := locationKeeper{opts: opts, recorded: c.was}
		event, risks := k.findDisaster(&c.id, start{hasRun: c.hasRun, isProtected: true})
		if event.Cause != c.cause || risks != c.risks {
			t.Errorf("%s: got %+v with %+v, want the cause %q with %+v", name, event, risks, c.cause, c.risks)
		}
	}
}
