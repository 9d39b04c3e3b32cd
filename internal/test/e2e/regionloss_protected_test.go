package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// TestFailOverAProtectedLedger: with keys and TLS, a replica that has heard no leader since its start takes the command from an
// administrator alone. The lost voter comes back, takes no write, and stays fenced by itself.
func TestFailOverAProtectedLedger(t *testing.T) {
	t.Parallel()
	dir, c := newCA(t), newCluster(t, clusterOptions{nodes: 1, env: small()})
	eu := c.nodes[0]
	us := c.joiner(eu)
	eu.ownEnv = append(eu.ownEnv, "SCRIBE_NODE_REGION=eu")
	us.ownEnv = append(us.ownEnv, "SCRIBE_NODE_REGION=us", "SCRIBE_CLUSTER_LEARNER=true")
	for _, p := range c.nodes {
		name := fmt.Sprint("node", p.id)
		issue(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		p.ownEnv = append(p.ownEnv, memberTLS(dir, name, "require")...)
		p.start()
		c.awaitReady(p)
	}
	(&world{cluster: c, regions: map[string][]*peer{"eu": {eu}, "us": {us}}}).awaitRegions()
	k := protect(t, us.scribe, eu.scribe)
	operator := k.add("olga", "--role", "operator")
	us.put("before", "1")
	if _, err := k.scribe("region", "failover", "--dry-run"); err == nil || !strings.Contains(err.Error(), "the ledger has a leader") {
		t.Fatalf("beside a leader: %v", err)
	}
	us.stop()
	eu.kill()
	us.start()
	us.awaitHealthWith(`"role":"learner"`)
	if out, err := k.scribe("region", "failover"); err == nil || !strings.Contains(err.Error(), "--yes") || !strings.Contains(out, "node 1 (eu)") {
		t.Fatalf("without --yes: %s%v", out, err)
	}
	for key, want := range map[string]int{"": 401, operator: 403} {
		if got := with(us.scribe, key, "POST", "/cluster/failover", `{"confirm":true}`); got != want {
			t.Errorf("who is no administrator gets %d, want %d", got, want)
		}
	}
	t.Log(k.must("region", "failover", "--yes"))
	f := parseFailedOver(t, k.must("region", "failover", "--yes", "--json"))
	us.get("/v1/kv/before").want(200)
	us.put("after", "2")

	eu.start()
	eu.awaitHealthWith(f.NewCluster)
	eu.wantFenced()
	us.stop()
	eu.stop()
	eu.start()
	eu.awaitHealthWith(f.NewCluster)
	eu.wantFenced()
	us.start() // its cluster.join names the fenced node
	c.awaitReady(us)
	us.get("/v1/kv/after").want(200)
}

// loseRegion points the commands of a sample at a replica in us, whose only voter is gone.
func (s *sample) loseRegion() {
	w := formWorld(s.t, small(), site{"eu", 1}, site{"us", 1})
	w.nodes[0].kill()
	awaitNoLeader(w.nodes[1])
	s.env = append(s.env, "SCRIBE_ENDPOINT="+w.nodes[1].url(""))
}

func TestFailOverByThePage(t *testing.T) {
	t.Parallel()
	s := newSample(t)
	s.loseRegion()
	for _, line := range commands(t, "docs/operations/regions.md", "failover") {
		s.must(line)
	}
	s.must("scribe put after 1")
}
