package security

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestAudit audits one ledger as a server, an archive and a data directory, across a compaction, a
// forged value, a signing key rotation, the first access key and a restore.
func TestAudit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	bucket, state := filepath.Join(dir, "bucket"), filepath.Join(dir, "state")
	o := e2e.Options{Dir: filepath.Join(dir, "data"), Env: append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+bucket)}
	n := e2e.Start(t, o)
	var login []string
	cli := func(code int, wantOutput string, args ...string) string {
		t.Helper()
		got, out, stderr := e2e.Run(t, append([]string{"SCRIBE_ENDPOINT=" + n.URL("")}, login...), "scribe", args...)
		if got != code || !strings.Contains(out+stderr, wantOutput) {
			t.Fatalf("%v: exit %d, want %d and %q\n%s%s", args, got, code, wantOutput, out, stderr)
		}
		return out
	}
	write := func(key, value string) {
		t.Helper()
		seq := n.Put(key, value).Seq
		e2e.Eventually(t, func() string {
			if c, _, _ := tlog.ParseCheckpoint(string(n.Get("/checkpoint").Body)); c.Size <= seq {
				return "no checkpoint covers " + key
			}
			return ""
		})
		n.Seal()
	}
	n.Put("large", string(e2e.Noise(70<<10, "audit")))
	n.Del("large")
	write("account/42", "balance 100 EUR")
	key := strings.TrimSpace(cli(0, "", "checkpoint", "--verifier-key"))
	server := []string{"audit", "--verifier-key", key, "--state", state}
	archived := []string{"audit", "--verifier-key", key, "--state", state + ".bucket", "--bucket", bucket}
	cli(0, "all holds", server...)
	cli(0, "key      account/42", "tamper-demo", "account/42")

	n.Stop()
	cli(0, "all holds", "audit", "--verifier-key", key, "--data-dir", o.Dir)
	undo := e2e.ForgeValue(t, o.Dir, "account/42")
	const place = "entry    2\n  key      account/42"
	cli(5, place, "audit", "--verifier-key", key, "--data-dir", o.Dir)
	undo()

	n = e2e.Start(t, o)
	n.Publish()
	cli(0, "all holds", archived...)
	cli(0, "", "signing", "rotate", "--overlap", "0s")
	write("empty", "")
	n.Compact()
	write("after", "the merge")
	n.Publish()
	n.Evict()
	cli(0, "new key", server...)
	cli(0, "new key", archived...)

	keys := e2e.Protect(t, n)
	keys.Add("eve", "--role", "auditor")
	keys.Add("part", "--role", "reader", "--prefix", "account/")
	login = []string{"SCRIBE_KEY_FROM=" + keys.File("alice")}
	n.Seal()
	n.Publish()
	write("lost", "by the restore")
	cli(1, "--no-values", "audit", "--access-key-file", keys.File("eve"))
	cli(0, "values were not checked", "audit", "--access-key-file", keys.File("eve"), "--no-values", "--state", state, "--all")
	cli(1, "requires an access key that covers the whole ledger", "audit", "--access-key-file", keys.File("part"))
	cli(1, "the source is lagging", "audit", "--state", state, "--bucket", bucket)
	n.Kill() // a clean stop would publish

	n = e2e.Start(t, e2e.Options{Env: o.Env, Args: []string{"--restore-from", "dir:" + bucket}})
	n.Key.Store(new(keys.Secret("alice")))
	write("after", "the restore")
	n.Publish()
	cli(1, "restored", server...)
	cli(1, "restored", archived...)
	server[2] = strings.TrimSpace(cli(0, "", "checkpoint", "--verifier-key"))
	archived[2] = server[2]
	cli(1, "scribe trust accept-loss", server...) // the auditor has seen entries that the restore lost
	if out := cli(0, "all holds", archived...); !strings.Contains(out, "after a restore") {
		t.Errorf("the report does not mention the restore:\n%s", out)
	}
}
