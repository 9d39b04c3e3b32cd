package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// TestFailOverAProtectedLedger uses access keys and TLS. A replica without leader contact since its
// start must accept a failover only from an admin. The lost voter must reject writes when it
// returns, and stay fenced after a restart.
func TestFailOverAProtectedLedger(t *testing.T) {
	t.Parallel()
	dir, c := newCA(t), newCluster(t, clusterOptions{nodes: 1, env: smallFiles()})
	eu := c.nodes[0]
	us := c.addJoiner(eu)
	eu.ownEnv = append(eu.ownEnv, "SCRIBE_NODE_REGION=eu")
	us.ownEnv = append(us.ownEnv, "SCRIBE_NODE_REGION=us", "SCRIBE_CLUSTER_LEARNER=true")
	for _, p := range c.nodes {
		name := fmt.Sprint("node", p.id)
		issueCert(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		p.ownEnv = append(p.ownEnv, memberTLS(dir, name, "require")...)
		p.start()
		c.awaitReady(p)
	}
	(&multiRegion{cluster: c, regions: map[string][]*peer{"eu": {eu}, "us": {us}}}).awaitRegions()
	k := protect(t, us.process, eu.process)
	operator := k.add("olga", "--role", "operator")
	us.put("before", "1")
	if _, err := k.scribe("region", "failover", "--dry-run"); err == nil || !strings.Contains(err.Error(), "the ledger has a leader") {
		t.Fatalf("failover with a live leader: %v", err)
	}
	us.stop()
	eu.kill()
	us.start()
	us.awaitHealthWith(`"role":"learner"`)
	if out, err := k.scribe("region", "failover"); err == nil || !strings.Contains(err.Error(), "--yes") || !strings.Contains(out, "node 1 (eu)") {
		t.Fatalf("without --yes: %s%v", out, err)
	}
	for key, want := range map[string]int{"": 401, operator: 403} {
		if got := statusWithKey(us.process, key, "POST", "/cluster/failover", `{"confirm":true}`); got != want {
			t.Errorf("non-admin: status %d, want %d", got, want)
		}
	}
	t.Log(k.mustRun("region", "failover", "--yes"))
	f := parseFailoverReport(t, k.mustRun("region", "failover", "--yes", "--json"))
	us.get("/v1/kv/before").wantStatus(200)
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
	us.get("/v1/kv/after").wantStatus(200)

	// Without TLS for clients, the admin key goes to the lost member only if it is named.
	for _, args := range [][]string{{"reconcile"}, {"region", "failback", "--yes"}} {
		if _, err := k.scribe(args...); err == nil || !strings.Contains(err.Error(), "add --send-key-to "+eu.addr) {
			t.Errorf("%v: %v", args, err)
		}
		k.mustRun(append(args, "--send-key-to", eu.addr)...)
	}
}

// loseRegion points the sample's commands at a replica in us whose only voter is down.
func (s *sample) loseRegion() {
	w := formMultiRegion(s.t, smallFiles(), site{"eu", 1}, site{"us", 1})
	w.nodes[0].kill()
	awaitNoLeader(w.nodes[1])
	s.env = append(s.env, "SCRIBE_ENDPOINT="+w.nodes[1].url(""))
}

func TestFailOverPage(t *testing.T) {
	t.Parallel()
	s := newSample(t)
	s.loseRegion()
	for _, line := range commands(t, "docs/operations/regions.md", "failover") {
		s.mustRun(line)
	}
	s.mustRun("scribe put after 1")
}
