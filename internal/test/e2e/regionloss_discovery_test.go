package e2e

import (
	"strings"
	"testing"
)

// TestDiscoveryIgnoresFencedMember checks that a new node that discovers both sides of a failover
// joins the new cluster.
func TestDiscoveryIgnoresFencedMember(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir()}
	eu, us, late := c.addPeer(), c.addPeer(), c.addPeer()
	for _, p := range c.nodes {
		p.args = append(p.args, "--expect", "1", "--seeds", eu.raft)
		p.ownEnv = []string{"SCRIBE_NODE_REGION=us", "SCRIBE_CLUSTER_LEARNER=true"}
	}
	eu.ownEnv = []string{"SCRIBE_NODE_REGION=eu"}
	late.args[len(late.args)-1] += "," + us.raft
	eu.start()
	us.start()
	c.awaitReady(eu, us)
	(&multiRegion{cluster: c, regions: map[string][]*peer{"eu": {eu}, "us": {us}}}).awaitRegions()
	us.put("a", "1")
	eu.awaitSigned()
	eu.kill()
	if out := us.cli(0, "fsck", eu.dir); strings.Contains(out, "signing-key") {
		t.Errorf("fsck reports the signing key as a stray file:\n%s", out)
	}
	awaitNoLeader(us)
	f := parseFailoverReport(t, us.cli(0, "region", "failover", "--yes", "--json"))
	eu.start()
	eu.awaitHealthWith(f.NewCluster)
	late.start()
	c.awaitReady(late)
	late.get("/v1/kv/a").wantStatus(200)
	late.awaitHealthWith(`"status":"ok"`)
}
