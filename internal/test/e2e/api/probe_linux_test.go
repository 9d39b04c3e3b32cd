package api

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestProbesSurviveBadFiles replaces a running node's files with invalid ones, one after another.
// The node continues with what it had, so a failing probe would only cause an outage.
func TestProbesSurviveBadFiles(t *testing.T) {
	t.Parallel()
	dir := e2e.NewCA(t)
	e2e.IssueCert(t, dir, "node", "node", "127.0.0.1")
	file := func(name string) string { return filepath.Join(dir, name) }
	write := func(name, text string) { testkit.NoError(t, os.WriteFile(file(name), []byte(text), 0o600)) }
	write("id", "id")
	write("scribe.toml", fmt.Sprintf("[tls]\ncert_file = %q\nkey_file = %q\nclient_ca_file = %q\n"+
		"[tier.s3]\naccess_key_id_file = %q\nsecret_access_key_file = %[4]q\n",
		file("node.pem"), file("node-key.pem"), file("ca.pem"), file("id")))
	addr := e2e.FreePorts(t, 1)[0]
	e2e.StartTLS(t, e2e.Options{Args: []string{"--config", file("scribe.toml"), "--listen", addr}})
	for _, broken := range []string{"id", "node-key.pem", "scribe.toml"} {
		write(broken, map[string]string{"scribe.toml": "[["}[broken])
		for _, probe := range []string{"live", "ready"} {
			code, _, errs := e2e.Run(t, nil, "scribe-node", "health", probe, "--config", file("scribe.toml"), "--listen", addr)
			if code != 0 || !strings.Contains(errs, "could not be restarted") {
				t.Errorf("health %s with a broken %s: exit status %d, %q", probe, broken, code, errs)
			}
		}
	}
	if code, _, errs := e2e.Run(t, nil, "scribe-node", "health", "--config", file("scribe.toml"), "--listen", e2e.FreePorts(t, 1)[0]); code != 2 {
		t.Errorf("without a node: exit status %d, %q", code, errs)
	}
}
