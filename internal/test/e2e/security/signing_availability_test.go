package security

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// proveNewWrite writes through p, which must then prove the write at the first attempt. It logs the
// time from the write's acknowledgment to its signed proof.
func proveNewWrite(p *e2e.Peer, when, verifier string) {
	p.T.Helper()
	client := e2e.NewHTTPClient(p.T)
	e2e.Eventually(p.T, func() string {
		if a, v, err := p.Attempt(client, e2e.WaitTimeout, "PUT", "/v1/kv/proven", []byte(when)); v != e2e.Definite || a.Status/100 != 2 {
			return fmt.Sprintf("write: %+v, %v", a, err)
		}
		return ""
	})
	written := time.Now()
	p.Get("/v1/kv/proven?proof=1").WantStatus(200)
	p.T.Logf("%s: signed proof %v after the first write", when, time.Since(written).Round(100*time.Microsecond))
	p.CLI(0, "verify", "proven", "--verifier-key", verifier)
}

// TestSigningSurvivesAnyNode kills and then replaces each node of a default cluster, leader first,
// until no initial member is left. The ledger must sign with its first key throughout.
func TestSigningSurvivesAnyNode(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	first := c.Leader()
	verifier := first.VerifierKeys()[0]
	for _, p := range append([]*e2e.Peer{first}, c.Except(first)...) {
		e2e.AwaitSigningKey(t, c.RunningNodes()...)
		p.Kill()
		survivor := c.RunningNodes()[0]
		proveNewWrite(survivor, fmt.Sprintf("node %d killed", p.ID), verifier)
		survivor.Leave(p)
		successor := c.AddJoiner(survivor)
		successor.Start()
		c.AwaitReady(successor)
		proveNewWrite(successor, fmt.Sprintf("node %d replaced", p.ID), verifier)
		c.AwaitMembers(c.RunningNodes(), c.RunningNodes()...)
	}

	// A rotated key spreads too, and no key is stored outside its file.
	c.RunningNodes()[0].CLI(0, "signing", "rotate", "--overlap", "0s")
	c.AwaitAgreement(c.RunningNodes()...)
	e2e.AwaitSigningKey(t, c.RunningNodes()...)
	for _, p := range c.RunningNodes() {
		p.Kill()
		err := filepath.WalkDir(p.Dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || d.Name() == "signing-key" {
				return err
			}
			b, err := os.ReadFile(name)
			if bytes.Contains(b, []byte("PRIVATE+KEY")) {
				t.Errorf("%s has a private key", name)
			}
			return err
		})
		if err != nil || strings.Contains(p.Log.String(), "PRIVATE+KEY") {
			t.Errorf("a private key may be in the log of node %d: %v", p.ID, err)
		}
	}
}

// TestOneKeyHolder restricts the signing key to one node, and checks what operators and clients see
// before and after that node is lost.
func TestOneKeyHolder(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_SIGNING_HOLDERS=1"}})
	holder, other := c.Nodes[0], c.Nodes[1]
	verifier := other.VerifierKeys()[0]
	other.AwaitHealthWith(`"code":"few_key_holders"`)
	if other.HasSigningKey() || other.MustMetric("scribe_signing_key_holders") != 1 {
		t.Errorf("%s", other.Get("/health").Body)
	}
	if _, out, _ := e2e.Run(t, []string{"SCRIBE_ENDPOINT=" + other.URL("")}, "scribe", "doctor"); !strings.Contains(out, "too few members hold the signing key") {
		t.Errorf("scribe doctor:\n%s", out)
	}
	other.CLI(0, "transfer", "2")
	holder.Kill()
	if why := other.CLI(1, "leave", "1"); !strings.Contains(why, "--force") {
		t.Errorf("scribe leave: %s", why)
	}

	other.CLI(0, "put", "a", "v")
	for _, command := range [][]string{{"get", "a"}, {"verify", "a"}, {"verify", "--latest", "a"}, {"history", "a"}, {"range"}, {"entries"}} {
		if why := other.CLI(6, append(command, "--verifier-key", verifier, "--detailed-exit-codes")...); !strings.Contains(why, "no_signer") {
			t.Errorf("scribe %s: %s", command, why)
		}
	}
	other.CLI(0, "leave", "1", "--force")
}
