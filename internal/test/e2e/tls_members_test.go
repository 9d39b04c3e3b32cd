package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// memberTLS returns the variables that make a node present a certificate from dir to its peers.
func memberTLS(dir, name, mode string) []string {
	return []string{"SCRIBE_CLUSTER_TLS=" + mode, "SCRIBE_CLUSTER_TLS_CA_FILE=" + filepath.Join(dir, "ca.pem"),
		"SCRIBE_CLUSTER_TLS_CERT_FILE=" + filepath.Join(dir, name+".pem"), "SCRIBE_CLUSTER_TLS_KEY_FILE=" + filepath.Join(dir, name+"-key.pem")}
}

// TestMembersMoveToTLS switches three nodes to TLS, back, and to TLS again, one restart at a time
// and under load. Every write must succeed when retried. A node with another ledger's certificate,
// or without TLS, must then be rejected.
func TestMembersMoveToTLS(t *testing.T) {
	dir := newCA(t)
	c := formCluster(t, clusterOptions{})
	for _, p := range c.nodes {
		issueCert(t, dir, "node", fmt.Sprintf("node%d", p.id), "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
	}
	f := c.startTraffic("tls", 6, 500, c.nodes...)
	for _, mode := range []string{"accept", "require", "accept", "off", "accept", "require"} {
		for _, p := range c.nodes {
			f.awaitAck(time.Now())
			p.stop()
			p.start(memberTLS(dir, fmt.Sprintf("node%d", p.id), mode)...)
			c.awaitReady(p)
			f.awaitAck(time.Now())
		}
	}
	f.end()
	f.verify(t, c.replayAll(c.nodes...))

	rejected := c.except(c.leader())[0]
	issueCert(t, dir, "node", "other", "127.0.0.1", "--ledger", "orders", "--node-id", fmt.Sprint(rejected.id))
	rejected.stop()
	rejected.start(memberTLS(dir, "other", "require")...)
	if line := rejected.awaitLine("it names node"); !strings.Contains(line, "ledger orders") || !strings.Contains(line, "ledger payments") {
		t.Errorf("the rejected node logged %s", line)
	}
	rejected.stop()
	rejected.start("SCRIBE_CLUSTER_TLS=off")
	rejected.awaitLine("the peer uses TLS, but this node does not")
	rejected.stop()
	rejected.start(memberTLS(dir, fmt.Sprintf("node%d", rejected.id), "require")...)
	c.awaitReady(rejected)
}

// TestBootstrapOverTLS bootstraps a cluster that requires TLS from the start.
func TestBootstrapOverTLS(t *testing.T) {
	dir := newCA(t)
	c := newCluster(t, clusterOptions{})
	for _, p := range c.nodes {
		name := fmt.Sprintf("node%d", p.id)
		issueCert(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		p.start(memberTLS(dir, name, "require")...)
	}
	c.awaitReady(c.nodes...)
	c.nodes[0].put("a", "b")
	joiner := c.addJoiner(c.nodes[0])
	issueCert(t, dir, "node", "node4", "127.0.0.1", "--ledger", "payments", "--node-id", "4")
	joiner.start(memberTLS(dir, "node4", "require")...)
	c.awaitReady(joiner)
	joiner.get("/v1/kv/a").wantStatus(200).wantBody("b")
}
