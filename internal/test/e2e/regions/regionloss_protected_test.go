package regions

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFailOverAProtectedLedger uses access keys and TLS. A replica without leader contact since its
// start must accept a failover only from an admin. The lost voter must reject writes when it
// returns, and stay fenced after a restart.
func TestFailOverAProtectedLedger(t *testing.T) {
	t.Parallel()
	dir, c := e2e.NewCA(t), e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	eu := c.Nodes[0]
	us := c.AddJoiner(eu)
	eu.OwnEnv = append(eu.OwnEnv, "SCRIBE_NODE_REGION=eu")
	us.OwnEnv = append(us.OwnEnv, "SCRIBE_NODE_REGION=us", "SCRIBE_CLUSTER_LEARNER=true")
	for _, p := range c.Nodes {
		name := fmt.Sprint("node", p.ID)
		e2e.IssueCert(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.ID))
		p.OwnEnv = append(p.OwnEnv, e2e.MemberTLS(dir, name, "require")...)
		p.Start()
		c.AwaitReady(p)
	}
	(&e2e.MultiRegion{Cluster: c, Regions: map[string][]*e2e.Peer{"eu": {eu}, "us": {us}}}).AwaitRegions()
	k := e2e.Protect(t, us.Process, eu.Process)
	operator := k.Add("olga", "--role", "operator")
	us.Put("before", "1")
	if _, err := k.Scribe("region", "failover", "--dry-run"); err == nil || !strings.Contains(err.Error(), "the ledger has a leader") {
		t.Fatalf("failover with a live leader: %v", err)
	}
	us.Stop()
	eu.Kill()
	us.Start()
	us.AwaitHealthWith(`"role":"learner"`)
	if out, err := k.Scribe("region", "failover"); err == nil || !strings.Contains(err.Error(), "--yes") || !strings.Contains(out, "node 1 (eu)") {
		t.Fatalf("without --yes: %s%v", out, err)
	}
	for key, want := range map[string]int{"": 401, operator: 403} {
		if got := e2e.StatusWithKey(us.Process, key, "POST", "/cluster/failover", `{"confirm":true}`); got != want {
			t.Errorf("non-admin: status %d, want %d", got, want)
		}
	}
	t.Log(k.MustRun("region", "failover", "--yes"))
	f := parseFailoverReport(t, k.MustRun("region", "failover", "--yes", "--json"))
	us.Get("/v1/kv/before").WantStatus(200)
	us.Put("after", "2")

	eu.Start()
	eu.AwaitHealthWith(f.NewCluster)
	wantFenced(eu)
	us.Stop()
	eu.Stop()
	eu.Start()
	eu.AwaitHealthWith(f.NewCluster)
	wantFenced(eu)
	us.Start() // its cluster.join names the fenced node
	c.AwaitReady(us)
	us.Get("/v1/kv/after").WantStatus(200)

	// Without TLS for clients, the admin key goes to the lost member only if it is named.
	for _, args := range [][]string{{"reconcile"}, {"region", "failback", "--yes"}} {
		if _, err := k.Scribe(args...); err == nil || !strings.Contains(err.Error(), "add --send-key-to "+eu.Addr) {
			t.Errorf("%v: %v", args, err)
		}
		k.MustRun(append(args, "--send-key-to", eu.Addr)...)
	}
}

func TestFailOverPage(t *testing.T) {
	t.Parallel()
	s := e2e.NewSample(t)
	s.LoseRegion()
	for _, line := range e2e.Commands(t, "docs/operations/regions.md", "failover") {
		s.MustRun(line)
	}
	s.MustRun("scribe put after 1")
}
