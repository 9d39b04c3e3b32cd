package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestAccessKeysSurviveNodeLoss checks that restarted, replaced and restored members know the
// access keys. It then searches all output and files for the secrets that were used.
func TestAccessKeysSurviveNodeLoss(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	env := append(smallFiles(), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0", "SCRIBE_STORAGE_COMPRESSION=none", "SCRIBE_LOG_LEVEL=trace")
	admin := filepath.Join(t.TempDir(), "admin.key")
	if code, _, errs := run(t, nil, "scribe", "key", "new", admin); code != 0 {
		t.Fatal(errs)
	}
	c := newCluster(t, clusterOptions{env: append(env, "SCRIBE_ACCESS_ADMIN_KEY_FILE="+admin)})
	audit := t.TempDir()
	for _, p := range c.nodes {
		p.start("SCRIBE_ACCESS_AUDIT_FILE=" + filepath.Join(audit, p.logFile))
	}
	c.awaitReady(c.nodes...)
	k := &keyring{t: t, dir: filepath.Dir(admin), nodes: processesOf(c.nodes)}
	if err := os.Link(admin, k.file("alice")); err != nil {
		t.Fatal(err)
	}
	k.use(k.secret("admin"))
	eventually(t, func() string { // an empty ledger rejects all requests until its first access key exists
		switch got := statusWithKey(c.nodes[1].process, "", "PUT", "/v1/kv/a", "x"); got {
		case 401:
			return ""
		case 503:
			return "not protected yet"
		default:
			t.Fatalf("unauthenticated request: status %d", got)
			return ""
		}
	})
	reader := k.add("reports", "--role", "reader")
	rotated := k.add("orders", "--role", "writer", "--prefix", "orders/")
	k.mustRun("key", "rotate", "orders", "--overlap", "0s", "--to", k.file("orders"))
	writer := k.secret("orders")
	knows := func(s *process, who string) {
		t.Helper()
		eventually(t, func() string {
			for _, ask := range []struct {
				key, method string
				want        int
			}{{reader, "GET", 200}, {reader, "PUT", 403}, {writer, "PUT", 201}, {rotated, "PUT", 401}, {"", "GET", 401}} {
				if got := statusWithKey(s, ask.key, ask.method, "/v1/kv/orders/1", "x"); got != ask.want {
					return fmt.Sprintf("%s node: %s returned %d, want %d", who, ask.method, got, ask.want)
				}
			}
			return ""
		})
	}
	if got := statusWithKey(c.nodes[0].process, writer, "PUT", "/v1/kv/orders/1", "x"); got != 201 {
		t.Fatalf("write: status %d", got)
	}
	c.nodes[0].fill("one")
	c.nodes[0].seal()
	for _, p := range c.nodes {
		knows(p.process, "initial")
	}

	again := c.except(c.leader())[0]
	again.kill()
	again.start()
	c.awaitReady(again)
	knows(again.process, "restarted")

	k.nodes = processesOf(c.except(again))
	k.mustRun("leave", fmt.Sprint(again.id))
	again.kill()
	fresh := c.addJoiner(c.except(again)[0])
	fresh.start()
	if line := fresh.awaitLine("rejected the request to join as node"); !strings.Contains(line, "--join-key-file") {
		t.Errorf("joining without an access key: %s", line)
	}
	fresh.wait()
	fresh.args = append(fresh.args, "--join-key-file", admin)
	fresh.start()
	c.awaitReady(fresh)
	knows(fresh.process, "replaced")

	k.mustRun("tier")
	restored := start(t, options{env: append(smallFiles(), "SCRIBE_LOG_LEVEL=trace"), args: []string{"--restore-from", store}})
	knows(restored, "restored")
	k.use(k.secret("admin"))
	restored.key.Store(fresh.key.Load())

	if b, err := os.ReadFile(filepath.Join(audit, c.nodes[0].logFile)); err != nil || !strings.Contains(string(b), "unauthenticated") {
		t.Errorf("the audit file has no rejected request: %v, %s", err, b)
	}
	k.checkNoLeaks([]string{store, audit}, append(processesOf(c.nodes), restored)...)
}

// checkNoLeaks searches for the secrets in dirs, in the files, logs and responses of nodes, and in
// the output of commands.
func (k *keyring) checkNoLeaks(dirs []string, nodes ...*process) {
	k.t.Helper()
	found := 0
	holds := func(where, text string) {
		for _, secret := range k.secrets {
			// Ignore the common prefix and the case, to catch altered copies too.
			if strings.Contains(strings.ToLower(text), secret[len("scribe_"):]) {
				found++
				if !strings.HasPrefix(where, k.dir) {
					k.t.Errorf("%s leaks a secret", where)
				}
			}
		}
	}
	dirs = append(dirs, k.dir) // the key files are a positive control for the search
	holds("a command", k.output.String())
	for _, s := range nodes {
		dirs = append(dirs, s.dir)
		holds("the log of "+s.dir, s.log.String())
		if s.key.Load() == nil {
			continue
		}
		for _, path := range []string{"/health", "/metrics", "/metrics/prometheus", "/cluster/status", "/v1/admin/keys", "/v1/entries?limit=10000", "/v1/manifest"} {
			a, err := s.try(quickClient, "GET", path, nil)
			if err != nil {
				continue // the node is stopped
			}
			holds(path, string(a.body)+fmt.Sprint(a.header))
		}
		for _, path := range []string{"/v1/nothing", "/v1/kv/", "/v1/range?limit=x"} { // error responses
			if a, err := s.try(quickClient, "POST", path, nil); err == nil {
				holds(path, string(a.body)+fmt.Sprint(a.header))
			}
		}
	}
	for _, dir := range dirs {
		_, out, errs := run(k.t, nil, "scribe", "inspect", dir)
		holds("scribe inspect "+dir, out+errs)
		err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			b, err := os.ReadFile(name)
			holds(name, string(b))
			return err
		})
		if err != nil {
			k.t.Error(err)
		}
	}
	if found == 0 {
		k.t.Error("the search did not find the secrets in the key files")
	}
}
