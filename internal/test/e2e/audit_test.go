package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestAudit audits one ledger as a server, an archive and a data directory, across a compaction, a
// forged value, a signing key rotation, the first access key and a restore.
func TestAudit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	bucket, state := filepath.Join(dir, "bucket"), filepath.Join(dir, "state")
	o := options{dir: filepath.Join(dir, "data"), env: append(noCompaction(), "SCRIBE_TIER_DIR="+bucket)}
	n := start(t, o)
	var login []string
	cli := func(code int, wantOutput string, args ...string) string {
		t.Helper()
		got, out, stderr := run(t, append([]string{"SCRIBE_ENDPOINT=" + n.url("")}, login...), "scribe", args...)
		if got != code || !strings.Contains(out+stderr, wantOutput) {
			t.Fatalf("%v: exit %d, want %d and %q\n%s%s", args, got, code, wantOutput, out, stderr)
		}
		return out
	}
	write := func(key, value string) {
		t.Helper()
		seq := n.put(key, value).Seq
		eventually(t, func() string {
			if c, _, _ := tlog.ParseCheckpoint(string(n.get("/checkpoint").body)); c.Size <= seq {
				return "no checkpoint covers " + key
			}
			return ""
		})
		n.seal()
	}
	n.put("large", string(noise(70<<10, "audit")))
	n.del("large")
	write("account/42", "balance 100 EUR")
	key := strings.TrimSpace(cli(0, "", "checkpoint", "--key"))
	server := []string{"audit", "--key", key, "--state", state}
	archived := []string{"audit", "--key", key, "--state", state + ".bucket", "--bucket", bucket}
	cli(0, "all holds", server...)
	cli(0, "key      account/42", "tamper-demo", "account/42")

	n.stop()
	cli(0, "all holds", "audit", "--key", key, "--data-dir", o.dir)
	undo := forgeValue(t, o.dir, "account/42")
	const place = "entry    2\n  key      account/42"
	cli(5, place, "audit", "--key", key, "--data-dir", o.dir)
	undo()

	n = start(t, o)
	n.publish()
	cli(0, "all holds", archived...)
	cli(0, "", "signing", "rotate", "--overlap", "0s")
	write("empty", "")
	n.compact()
	write("after", "the merge")
	n.publish()
	n.evict()
	cli(0, "new key", server...)
	cli(0, "new key", archived...)

	keys := protect(t, n)
	keys.add("eve", "--role", "auditor")
	keys.add("part", "--role", "reader", "--prefix", "account/")
	login = []string{"SCRIBE_KEY_FROM=" + keys.file("alice")}
	n.seal()
	n.publish()
	write("lost", "by the restore")
	cli(1, "--no-values", "audit", "--key-from", keys.file("eve"))
	cli(0, "values were not checked", "audit", "--key-from", keys.file("eve"), "--no-values", "--state", state, "--all")
	cli(1, "requires an access key that covers the whole ledger", "audit", "--key-from", keys.file("part"))
	cli(1, "the source is lagging", "audit", "--state", state, "--bucket", bucket)
	n.kill() // a clean stop would publish

	n = start(t, options{env: o.env, args: []string{"--restore-from", "dir:" + bucket}})
	n.key.Store(new(keys.secret("alice")))
	write("after", "the restore")
	n.publish()
	cli(5, "restore", server...)
	cli(5, "restore", archived...)
	server[2] = strings.TrimSpace(cli(0, "", "checkpoint", "--key"))
	archived[2] = server[2]
	cli(5, "DOES NOT HOLD  history", server...) // the auditor has seen entries that the restore lost
	cli(0, "all holds", archived...)
}

// forgeValue edits a value in the only segment of a data directory and keeps the checksums valid.
func forgeValue(t *testing.T, dir, key string) (undo func()) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	names, err := filepath.Glob(filepath.Join(dir, "segments", "*.seg"))
	if len(names) != 1 {
		t.Fatalf("segments: %v, %v", names, err)
	}
	was, err := os.ReadFile(names[0])
	must(err)
	forged := bytes.Clone(was)
	_, err = audit.Forge(forged, []byte(key))
	must(err)
	must(os.WriteFile(names[0], forged, 0o600))
	return func() { must(os.WriteFile(names[0], was, 0o600)) }
}
