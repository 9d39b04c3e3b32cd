package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// memberTLS are the variables of a node that shows a certificate of dir to the others.
func memberTLS(dir, name, mode string) []string {
	return []string{"SCRIBE_CLUSTER_TLS=" + mode, "SCRIBE_CLUSTER_TLS_CA_FILE=" + filepath.Join(dir, "ca.pem"),
		"SCRIBE_CLUSTER_TLS_CERT_FILE=" + filepath.Join(dir, name+".pem"), "SCRIBE_CLUSTER_TLS_KEY_FILE=" + filepath.Join(dir, name+"-key.pem")}
}

// TestMembersMoveToTLS: three nodes go from plain connections to TLS, back, and again to TLS, one restart at a time and under load. Every write succeeds when
// it is sent again. Then a node with another one's certificate, or of another ledger, is refused by the others.
func TestMembersMoveToTLS(t *testing.T) {
	dir := newCA(t)
	c := formCluster(t, clusterOptions{})
	for _, p := range c.nodes {
		issue(t, dir, "node", fmt.Sprintf("node%d", p.id), "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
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

	stranger := c.except(c.leader())[0]
	issue(t, dir, "node", "other", "127.0.0.1", "--ledger", "orders", "--node-id", fmt.Sprint(stranger.id))
	stranger.stop()
	stranger.start(memberTLS(dir, "other", "require")...)
	if line := stranger.awaitLine("it names node"); !strings.Contains(line, "of ledger orders") || !strings.Contains(line, "of ledger payments") {
		t.Errorf("the refused node says %s", line)
	}
	stranger.stop()
	stranger.start("SCRIBE_CLUSTER_TLS=off")
	stranger.awaitLine("it speaks TLS, we do not")
	stranger.stop()
	stranger.start(memberTLS(dir, fmt.Sprintf("node%d", stranger.id), "require")...)
	c.awaitReady(stranger)
}

// TestFoundOverTLS: a cluster that requires TLS from the beginning is founded over it.
func TestFoundOverTLS(t *testing.T) {
	dir := newCA(t)
	c := newCluster(t, clusterOptions{})
	for _, p := range c.nodes {
		name := fmt.Sprintf("node%d", p.id)
		issue(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		p.start(memberTLS(dir, name, "require")...)
	}
	c.awaitReady(c.nodes...)
	c.nodes[0].put("a", "b")
	joiner := c.joiner(c.nodes[0])
	issue(t, dir, "node", "node4", "127.0.0.1", "--ledger", "payments", "--node-id", "4")
	joiner.start(memberTLS(dir, "node4", "require")...)
	c.awaitReady(joiner)
	joiner.get("/v1/kv/a").want(200).wantBody("b")
}
