package security

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestAccessKeysSurviveNodeLoss checks that restarted, replaced and restored members know the
// access keys. It then searches all output and files for the secrets that were used.
func TestAccessKeysSurviveNodeLoss(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	env := append(e2e.SmallFiles(), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0", "SCRIBE_STORAGE_COMPRESSION=none", "SCRIBE_LOG_LEVEL=trace")
	admin := filepath.Join(t.TempDir(), "admin.key")
	if code, _, errs := e2e.Run(t, nil, "scribe", "key", "new", admin); code != 0 {
		t.Fatal(errs)
	}
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: append(env, "SCRIBE_ACCESS_ADMIN_KEY_FILE="+admin)})
	audit := t.TempDir()
	for _, p := range c.Nodes {
		p.Start("SCRIBE_ACCESS_AUDIT_FILE=" + filepath.Join(audit, p.LogFile))
	}
	c.AwaitReady(c.Nodes...)
	k := &e2e.Keyring{T: t, Dir: filepath.Dir(admin), Nodes: e2e.ProcessesOf(c.Nodes)}
	if err := os.Link(admin, k.File("alice")); err != nil {
		t.Fatal(err)
	}
	k.Use(k.Secret("admin"))
	e2e.Eventually(t, func() string { // an empty ledger rejects all requests until its first access key exists
		switch got := e2e.StatusWithKey(c.Nodes[1].Process, "", "PUT", "/v1/kv/a", "x"); got {
		case 401:
			return ""
		case 503:
			return "not protected yet"
		default:
			t.Fatalf("unauthenticated request: status %d", got)
			return ""
		}
	})
	reader := k.Add("reports", "--role", "reader")
	rotated := k.Add("orders", "--role", "writer", "--prefix", "orders/")
	k.MustRun("key", "rotate", "orders", "--overlap", "0s", "--to", k.File("orders"))
	writer := k.Secret("orders")
	knows := func(s *e2e.Process, who string) {
		t.Helper()
		e2e.Eventually(t, func() string {
			for _, ask := range []struct {
				key, method string
				want        int
			}{{reader, "GET", 200}, {reader, "PUT", 403}, {writer, "PUT", 201}, {rotated, "PUT", 401}, {"", "GET", 401}} {
				if got := e2e.StatusWithKey(s, ask.key, ask.method, "/v1/kv/orders/1", "x"); got != ask.want {
					return fmt.Sprintf("%s node: %s returned %d, want %d", who, ask.method, got, ask.want)
				}
			}
			return ""
		})
	}
	if got := e2e.StatusWithKey(c.Nodes[0].Process, writer, "PUT", "/v1/kv/orders/1", "x"); got != 201 {
		t.Fatalf("write: status %d", got)
	}
	c.Nodes[0].Fill("one")
	c.Nodes[0].Seal()
	for _, p := range c.Nodes {
		knows(p.Process, "initial")
	}

	again := c.Except(c.Leader())[0]
	again.Kill()
	again.Start()
	c.AwaitReady(again)
	knows(again.Process, "restarted")

	k.Nodes = e2e.ProcessesOf(c.Except(again))
	k.MustRun("leave", fmt.Sprint(again.ID))
	again.Kill()
	fresh := c.AddJoiner(c.Except(again)[0])
	fresh.Start()
	if line := fresh.AwaitLine("rejected the request to join as node"); !strings.Contains(line, "--join-key-file") {
		t.Errorf("joining without an access key: %s", line)
	}
	fresh.Wait()
	fresh.Args = append(fresh.Args, "--join-key-file", admin)
	fresh.Start()
	c.AwaitReady(fresh)
	knows(fresh.Process, "replaced")

	k.MustRun("tier")
	restored := e2e.Start(t, e2e.Options{Env: append(e2e.SmallFiles(), "SCRIBE_LOG_LEVEL=trace"), Args: []string{"--restore-from", store}})
	k.MustRun("disaster", "done", "access", "--endpoint", restored.Addr)
	knows(restored, "restored")
	k.Use(k.Secret("admin"))
	restored.Key.Store(fresh.Key.Load())

	if b, err := os.ReadFile(filepath.Join(audit, c.Nodes[0].LogFile)); err != nil || !strings.Contains(string(b), "unauthenticated") {
		t.Errorf("the audit file has no rejected request: %v, %s", err, b)
	}
	checkNoLeaks(k, []string{store, audit}, append(e2e.ProcessesOf(c.Nodes), restored)...)
}

// checkNoLeaks searches for the secrets in dirs, in the files, logs and responses of nodes, and in
// the output of commands.
func checkNoLeaks(k *e2e.Keyring, dirs []string, nodes ...*e2e.Process) {
	k.T.Helper()
	found := 0
	holds := func(where, text string) {
		for _, secret := range k.Secrets {
			// Ignore the common prefix and the case, to catch altered copies too.
			if strings.Contains(strings.ToLower(text), secret[len("scribe_"):]) {
				found++
				if !strings.HasPrefix(where, k.Dir) {
					k.T.Errorf("%s leaks a secret", where)
				}
			}
		}
	}
	dirs = append(dirs, k.Dir) // the key files are a positive control for the search
	holds("a command", k.Output.String())
	for _, s := range nodes {
		dirs = append(dirs, s.Dir)
		holds("the log of "+s.Dir, s.Log.String())
		if s.Key.Load() == nil {
			continue
		}
		for _, path := range []string{"/health", "/metrics", "/metrics/prometheus", "/cluster/status", "/v1/admin/keys", "/v1/entries?limit=10000", "/v1/manifest"} {
			a, err := s.Try(e2e.QuickClient, "GET", path, nil)
			if err != nil {
				continue // the node is stopped
			}
			holds(path, string(a.Body)+fmt.Sprint(a.Header))
		}
		for _, path := range []string{"/v1/nothing", "/v1/kv/", "/v1/range?limit=x"} { // error responses
			if a, err := s.Try(e2e.QuickClient, "POST", path, nil); err == nil {
				holds(path, string(a.Body)+fmt.Sprint(a.Header))
			}
		}
	}
	for _, dir := range dirs {
		_, out, errs := e2e.Run(k.T, nil, "scribe", "inspect", dir)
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
			k.T.Error(err)
		}
	}
	if found == 0 {
		k.T.Error("the search did not find the secrets in the key files")
	}
}
