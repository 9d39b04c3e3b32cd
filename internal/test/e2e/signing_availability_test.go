package e2e

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// awaitSigningKey waits until each node holds the signing key.
func awaitSigningKey(t *testing.T, nodes ...*peer) {
	t.Helper()
	for _, p := range nodes {
		eventually(t, func() string {
			if !p.hasSigningKey() {
				return fmt.Sprintf("node %d lacks the signing key", p.id)
			}
			return ""
		})
	}
}

// proveNewWrite writes through p, which must then prove the write at the first attempt. It logs the
// time from the write's acknowledgment to its signed proof.
func (p *peer) proveNewWrite(when, verifier string) {
	p.t.Helper()
	client := newHTTPClient(p.t)
	eventually(p.t, func() string {
		if a, v, err := p.attempt(client, waitTimeout, "PUT", "/v1/kv/proven", []byte(when)); v != definite || a.status/100 != 2 {
			return fmt.Sprintf("write: %+v, %v", a, err)
		}
		return ""
	})
	written := time.Now()
	p.get("/v1/kv/proven?proof=1").wantStatus(200)
	p.t.Logf("%s: signed proof %v after the first write", when, time.Since(written).Round(100*time.Microsecond))
	p.cli(0, "verify", "proven", "--key", verifier)
}

// TestSigningSurvivesAnyNode kills and then replaces each node of a default cluster, leader first,
// until no initial member is left. The ledger must sign with its first key throughout.
func TestSigningSurvivesAnyNode(t *testing.T) {
	c := formCluster(t, clusterOptions{})
	first := c.leader()
	verifier := first.verifierKeys()[0]
	for _, p := range append([]*peer{first}, c.except(first)...) {
		awaitSigningKey(t, c.runningNodes()...)
		p.kill()
		survivor := c.runningNodes()[0]
		survivor.proveNewWrite(fmt.Sprintf("node %d killed", p.id), verifier)
		survivor.leave(p)
		successor := c.addJoiner(survivor)
		successor.start()
		c.awaitReady(successor)
		successor.proveNewWrite(fmt.Sprintf("node %d replaced", p.id), verifier)
		c.awaitMembers(c.runningNodes(), c.runningNodes()...)
	}

	// A rotated key spreads too, and no key is stored outside its file.
	c.runningNodes()[0].cli(0, "signing", "rotate", "--overlap", "0s")
	c.awaitAgreement(c.runningNodes()...)
	awaitSigningKey(t, c.runningNodes()...)
	for _, p := range c.runningNodes() {
		p.kill()
		err := filepath.WalkDir(p.dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || d.Name() == "signing-key" {
				return err
			}
			b, err := os.ReadFile(name)
			if bytes.Contains(b, []byte("PRIVATE+KEY")) {
				t.Errorf("%s has a private key", name)
			}
			return err
		})
		if err != nil || strings.Contains(p.log.String(), "PRIVATE+KEY") {
			t.Errorf("a private key may be in the log of node %d: %v", p.id, err)
		}
	}
}

// TestOneKeyHolder restricts the signing key to one node, and checks what operators and clients see
// before and after that node is lost.
func TestOneKeyHolder(t *testing.T) {
	c := formCluster(t, clusterOptions{env: []string{"SCRIBE_SIGNING_HOLDERS=1"}})
	holder, other := c.nodes[0], c.nodes[1]
	verifier := other.verifierKeys()[0]
	other.awaitHealthWith(`"code":"few_key_holders"`)
	if other.hasSigningKey() || other.mustMetric("scribe_signing_key_holders") != 1 {
		t.Errorf("%s", other.get("/health").body)
	}
	if _, out, _ := run(t, []string{"SCRIBE_ENDPOINT=" + other.url("")}, "scribe", "doctor"); !strings.Contains(out, "too few members hold the signing key") {
		t.Errorf("scribe doctor:\n%s", out)
	}
	other.cli(0, "transfer", "2")
	holder.kill()
	if why := other.cli(1, "leave", "1"); !strings.Contains(why, "--force") {
		t.Errorf("scribe leave: %s", why)
	}

	other.cli(0, "put", "a", "v")
	for _, command := range [][]string{{"get", "a"}, {"verify", "a"}, {"verify", "--latest", "a"}, {"history", "a"}, {"range"}, {"entries"}} {
		if why := other.cli(6, append(command, "--key", verifier, "--detailed-exit-codes")...); !strings.Contains(why, "no_signer") {
			t.Errorf("scribe %s: %s", command, why)
		}
	}
	other.cli(0, "leave", "1", "--force")
}
