package security

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestMembersMoveToTLS switches three nodes to TLS, back, and to TLS again, one restart at a time
// and under load. Every write must succeed when retried. A node with another ledger's certificate,
// or without TLS, must then be rejected.
func TestMembersMoveToTLS(t *testing.T) {
	dir := e2e.NewCA(t)
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	for _, p := range c.Nodes {
		e2e.IssueCert(t, dir, "node", fmt.Sprintf("node%d", p.ID), "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.ID))
	}
	f := c.StartTraffic("tls", 6, 500, c.Nodes...)
	for _, mode := range []string{"accept", "require", "accept", "off", "accept", "require"} {
		for _, p := range c.Nodes {
			f.AwaitAck(time.Now())
			p.Stop()
			p.Start(e2e.MemberTLS(dir, fmt.Sprintf("node%d", p.ID), mode)...)
			c.AwaitReady(p)
			f.AwaitAck(time.Now())
		}
	}
	f.End()
	f.Verify(t, c.ReplayAll(c.Nodes...))

	rejected := c.Except(c.Leader())[0]
	e2e.IssueCert(t, dir, "node", "other", "127.0.0.1", "--ledger", "orders", "--node-id", fmt.Sprint(rejected.ID))
	rejected.Stop()
	rejected.Start(e2e.MemberTLS(dir, "other", "require")...)
	if line := rejected.AwaitLine("it names node"); !strings.Contains(line, "ledger orders") || !strings.Contains(line, "ledger payments") {
		t.Errorf("the rejected node logged %s", line)
	}
	rejected.Stop()
	rejected.Start("SCRIBE_CLUSTER_TLS=off")
	rejected.AwaitLine("the peer uses TLS, but this node does not")
	rejected.Stop()
	rejected.Start(e2e.MemberTLS(dir, fmt.Sprintf("node%d", rejected.ID), "require")...)
	c.AwaitReady(rejected)
}

// TestBootstrapOverTLS bootstraps a cluster that requires TLS from the start.
func TestBootstrapOverTLS(t *testing.T) {
	t.Parallel()
	dir := e2e.NewCA(t)
	c := e2e.NewCluster(t, e2e.ClusterOptions{})
	for _, p := range c.Nodes {
		name := fmt.Sprintf("node%d", p.ID)
		e2e.IssueCert(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.ID))
		p.Start(e2e.MemberTLS(dir, name, "require")...)
	}
	c.AwaitReady(c.Nodes...)
	c.Nodes[0].Put("a", "b")
	joiner := c.AddJoiner(c.Nodes[0])
	e2e.IssueCert(t, dir, "node", "node4", "127.0.0.1", "--ledger", "payments", "--node-id", "4")
	joiner.Start(e2e.MemberTLS(dir, "node4", "require")...)
	c.AwaitReady(joiner)
	joiner.Get("/v1/kv/a").WantStatus(200).WantBody("b")
}
