package regions

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestDiscoveryIgnoresFencedMember checks that a new node that discovers both sides of a failover
// joins the new cluster.
func TestDiscoveryIgnoresFencedMember(t *testing.T) {
	t.Parallel()
	c := &e2e.Cluster{T: t, Dir: t.TempDir()}
	eu, us, late := c.AddPeer(), c.AddPeer(), c.AddPeer()
	for _, p := range c.Nodes {
		p.Args = append(p.Args, "--expect", "1", "--seeds", eu.Raft)
		p.OwnEnv = []string{"SCRIBE_NODE_REGION=us", "SCRIBE_CLUSTER_LEARNER=true"}
	}
	eu.OwnEnv = []string{"SCRIBE_NODE_REGION=eu"}
	late.Args[len(late.Args)-1] += "," + us.Raft
	eu.Start()
	us.Start()
	c.AwaitReady(eu, us)
	(&e2e.MultiRegion{Cluster: c, Regions: map[string][]*e2e.Peer{"eu": {eu}, "us": {us}}}).AwaitRegions()
	us.Put("a", "1")
	eu.AwaitSigned()
	eu.Kill()
	if out := us.CLI(0, "fsck", eu.Dir); strings.Contains(out, "signing-key") {
		t.Errorf("fsck reports the signing key as a stray file:\n%s", out)
	}
	e2e.AwaitNoLeader(us)
	f := parseFailoverReport(t, us.CLI(0, "region", "failover", "--yes", "--json"))
	eu.Start()
	eu.AwaitHealthWith(f.NewCluster)
	late.Start()
	c.AwaitReady(late)
	late.Get("/v1/kv/a").WantStatus(200)
	late.AwaitHealthWith(`"status":"ok"`)
}
