//go:build upgrade

package regions

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFailoverBelowFloor loses the voters of a cluster of the release in -older, which must be below the
// floor. The replicas fail over under the current release, and fence the former voters, which return
// with their own release. Upgraded, those fail back. `make upgrade` runs it.
func TestFailoverBelowFloor(t *testing.T) {
	if *e2e.Older == "" {
		t.Fatal("set -older to the directory with an older release's binaries")
	}
	options := e2e.ClusterOptions{Env: []string{"SCRIBE_TIER_DIR=" + t.TempDir()}, BinDir: *e2e.Older}
	w := e2e.FormMultiRegionWith(t, options, e2e.Site{Name: "eu", Nodes: 3}, e2e.Site{Name: "us", Nodes: 2})
	eu, us := w.Regions["eu"], w.Regions["us"]
	env := []string{"SCRIBE_ENDPOINT=" + us[0].URL("")}
	upgrade := func(nodes []*e2e.Peer) {
		for _, p := range nodes {
			p.Stop()
			p.BinDir = ""
			p.Start()
		}
	}
	eu[0].Put("before", "replicated")
	for _, p := range us {
		p.Get("/v1/kv/before").WantStatus(200)
	}
	for _, p := range eu {
		p.Kill()
	}

	upgrade(us)
	untilOK(t, env, "region", "failover", "--yes")
	w.AwaitReady(us...)
	us[0].Put("since", "in the other region")

	for _, p := range eu {
		p.Start()
	}
	for _, p := range eu {
		p.AwaitLine("fenced")
	}
	upgrade(eu)
	untilOK(t, env, "region", "failback", "--yes", "--timeout", "1m")
	w.AwaitReady(w.Nodes...)
	for _, p := range w.Nodes {
		p.Get("/v1/kv/before").WantStatus(200).WantBody("replicated")
		p.Get("/v1/kv/since").WantStatus(200).WantBody("in the other region")
		if level := p.Status().Level; level != identity.Floor {
			t.Errorf("node %d is at feature level %d", p.ID, level)
		}
	}
}
