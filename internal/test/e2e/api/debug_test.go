package api

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestDebugHasNoSecrets gives a node every kind of secret, makes it log each one, and searches the
// debug archive while the node runs, when it is down, and when its configuration is invalid. It
// also runs doctor over TLS with each kind of access key.
func TestDebugHasNoSecrets(t *testing.T) {
	dir, ports := t.TempDir(), e2e.FreePorts(t, 2)
	sh := func(line string) string {
		t.Helper()
		out, err := (&e2e.Process{T: t}).Shell(fmt.Sprintf("set -e; cd %s; export PATH=%s:$PATH SCRIBE_ENDPOINT=https://%s SCRIBE_CA_FILE=certs/ca.pem; %s",
			dir, e2e.BinDir(), ports[0], line))
		if err != nil {
			t.Fatalf("%s: %v, %s", line, err, out)
		}
		return out
	}
	sh("scribe certs ca; scribe certs node n 127.0.0.1; scribe key new admin.key; scribe signing keygen example.com/l signing.key")
	toml := strings.ReplaceAll(`node.data_dir = "DIR/data"
network.listen_addr = "`+ports[0]+`"
log = {level = "debug", file = "DIR/node.log"}
tls = {cert_file = "DIR/certs/n.pem", key_file = "DIR/certs/n-key.pem"}
access.admin_key_file = "DIR/admin.key"
signing.key_file = "DIR/signing.key"
cluster.secret = "planted-secret-of-the-members-0123456789"
tier.backend = "dir"
tier.dir = "DIR/store"
tier.s3 = {access_key_id = "planted-id", secret_access_key_file = "DIR/s3.secret"}
`, "DIR", dir)
	e2e.WriteFiles(t, dir, map[string]string{"scribe.toml": toml, "s3.secret": "planted-s3\n", "wrong.toml": `log.level = "planted-by-mistake"`})
	env := []string{"AWS_SESSION_TOKEN=planted-token", "OTHER=planted-variable"}
	s := e2e.Launch(t, e2e.Options{Dir: dir + "/data", Env: append(e2e.SmallFiles(), env...), Args: []string{"--config", dir + "/scribe.toml", "--listen", ports[0]}})
	s.AwaitLine("  API      https://")
	local := []string{"--config", dir + "/scribe.toml", "--ca-file", dir + "/certs/ca.pem"}
	with := func(key string) []string { return append([]string{"--access-key-file", dir + "/" + key}, local...) }
	e2e.AwaitDiagnosis(t, "", with("admin.key")...)
	sh(`export SCRIBE_KEY_FROM=admin.key; scribe key add op --role operator --to op.key; scribe key add r --role reader --to reader.key
		scribe put planted-name planted-value; scribe seal; scribe get planted-name
		for s in planted-id planted-s3 planted-token planted-secret-of-the-members-0123456789 \
			$(cat admin.key op.key reader.key; grep PRIVATE signing.key) "$(tr -d '\n' < certs/n-key.pem)"; do
			curl -sS --cacert certs/ca.pem -H "Traceparent: $s" $SCRIBE_ENDPOINT/v1/kv/k
		done`)
	for wantOutput, args := range map[string][]string{"role is insufficient": with("reader.key"), "no valid access key": local, "specify the CA": local[:2]} {
		if out := e2e.AwaitDiagnosis(t, "A node cannot be asked", args...); !strings.Contains(out, wantOutput) {
			t.Errorf("%q is not in %s", wantOutput, out)
		}
	}
	secrets := strings.Fields(sh("cat admin.key op.key reader.key; grep PRIVATE signing.key | tail -c 30; sed -n 2p certs/n-key.pem"))
	secrets = append(secrets, "planted", base64.StdEncoding.EncodeToString([]byte("planted-v")))
	search := func(want map[string]string, args ...string) {
		t.Helper()
		code, packed, stderr := e2e.Run(t, env, "scribe", append([]string{"debug", "-", "--cpu-seconds", "1"}, args...)...)
		if code != 0 {
			t.Fatalf("exit %d, %s", code, stderr)
		}
		got := e2e.UnpackDebug(t, packed)
		for name, text := range want {
			if !strings.Contains(got[name], text) {
				t.Errorf("%s lacks %q: %.500s\n%s", name, text, got[name], stderr)
			}
		}
		for name, text := range got {
			for _, secret := range secrets {
				if at := strings.Index(text, secret); at >= 0 {
					t.Errorf("%s has %.60q", name, text[at:])
				}
			}
		}
	}
	// Without the configuration, scribe does not know the secrets, so the node must redact them.
	search(map[string]string{"node-1/log.txt": "traceparent=[redacted]", "node-1/config.toml": `secret_access_key = "[redacted]"`,
		"node-1/metrics.txt": "scribe_debug_log_dropped_lines_total", "node-1/status.json": "leader", "node-1/goroutines.txt": "main.",
		"node-1/heap.pprof": "inuse_space", "node-1/cpu.pprof": "nanoseconds", "missing.txt": ports[1]},
		"--endpoint", ports[0]+","+ports[1], "--ca-file", local[3], "--access-key-file", dir+"/op.key")
	search(map[string]string{"missing.txt": "role is insufficient", "node-1/health.json": "ok"}, with("reader.key")...)
	s.Stop()
	if log, err := os.ReadFile(dir + "/node.log"); !bytes.Contains(log, []byte("planted-s3")) {
		t.Fatalf("the node logged no secret, so the search proves nothing: %v", err)
	}
	search(map[string]string{"local/log.txt": "stopped", "local/config.toml": "log.level", "doctor.txt": "is not running"}, local...)
	search(map[string]string{"doctor.txt": "log.level is invalid"}, "--config", dir+"/wrong.toml", "--endpoint", ports[0])
	sh("chmod 644 certs/n-key.pem")
	e2e.AwaitDiagnosis(t, "A node does not start", local...)
}
