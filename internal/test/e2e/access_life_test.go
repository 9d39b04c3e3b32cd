package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestKeysOutliveNodes: members that were restarted, replaced or restored know the keys. Then everything that the ledger has said or
// written is searched for every secret that was used.
func TestKeysOutliveNodes(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	env := append(small(), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0", "SCRIBE_STORAGE_COMPRESSION=none", "SCRIBE_LOG_LEVEL=trace")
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
	k := &keyring{t: t, dir: filepath.Dir(admin), nodes: peersOf(c.nodes)}
	if err := os.Link(admin, k.file("alice")); err != nil {
		t.Fatal(err)
	}
	k.use(k.secret("admin"))
	eventually(t, func() string { // an empty ledger serves nobody before its first key
		switch got := with(c.nodes[1].scribe, "", "PUT", "/v1/kv/a", "x"); got {
		case 401:
			return ""
		case 503:
			return "not protected yet"
		default:
			t.Fatalf("a stranger is answered %d", got)
			return ""
		}
	})
	reader := k.add("reports", "--role", "reader")
	rotated := k.add("orders", "--role", "writer", "--prefix", "orders/")
	k.must("key", "rotate", "orders", "--overlap", "0s", "--to", k.file("orders"))
	writer := k.secret("orders")
	knows := func(s *scribe, who string) {
		t.Helper()
		eventually(t, func() string {
			for _, ask := range []struct {
				key, method string
				want        int
			}{{reader, "GET", 200}, {reader, "PUT", 403}, {writer, "PUT", 201}, {rotated, "PUT", 401}, {"", "GET", 401}} {
				if got := with(s, ask.key, ask.method, "/v1/kv/orders/1", "x"); got != ask.want {
					return fmt.Sprintf("the %s node answers %s with %d, not %d", who, ask.method, got, ask.want)
				}
			}
			return ""
		})
	}
	if got := with(c.nodes[0].scribe, writer, "PUT", "/v1/kv/orders/1", "x"); got != 201 {
		t.Fatalf("a write is answered %d", got)
	}
	c.nodes[0].fill("one")
	c.nodes[0].seal()
	for _, p := range c.nodes {
		knows(p.scribe, "founding")
	}

	again := c.except(c.leader())[0]
	again.kill()
	again.start()
	c.awaitReady(again)
	knows(again.scribe, "restarted")

	k.nodes = peersOf(c.except(again))
	k.must("leave", fmt.Sprint(again.id))
	again.kill()
	fresh := c.joiner(c.except(again)[0])
	fresh.start()
	if line := fresh.awaitLine("refuses to let this node join"); !strings.Contains(line, "--join-key-file") {
		t.Errorf("without a key a node is told %s", line)
	}
	fresh.wait()
	fresh.args = append(fresh.args, "--join-key-file", admin)
	fresh.start()
	c.awaitReady(fresh)
	knows(fresh.scribe, "replaced")

	k.must("tier")
	restored := start(t, options{env: append(small(), "SCRIBE_LOG_LEVEL=trace"), args: []string{"--restore-from", store}})
	knows(restored, "restored")
	k.use(k.secret("admin"))
	restored.key.Store(fresh.key.Load())

	if b, err := os.ReadFile(filepath.Join(audit, c.nodes[0].logFile)); err != nil || !strings.Contains(string(b), "unauthenticated") {
		t.Errorf("the audit file has no refused request: %v, %s", err, b)
	}
	k.search([]string{store, audit}, append(peersOf(c.nodes), restored)...)
}

// search looks for the secrets in these directories, in the files and logs of nodes, and in what nodes and commands say.
func (k *keyring) search(dirs []string, nodes ...*scribe) {
	k.t.Helper()
	found := 0
	holds := func(where, text string) {
		for _, secret := range k.secrets {
			// Neither whole, nor without what every key begins with, nor in capitals.
			if strings.Contains(strings.ToLower(text), secret[len("scribe_"):]) {
				found++
				if !strings.HasPrefix(where, k.dir) {
					k.t.Errorf("%s shows a secret", where)
				}
			}
		}
	}
	dirs = append(dirs, k.dir) // where they are, so that the search is seen to find them
	holds("a command", k.said.String())
	for _, s := range nodes {
		dirs = append(dirs, s.dir)
		holds("the log of "+s.dir, s.log.String())
		if s.key.Load() == nil {
			continue
		}
		for _, path := range []string{"/health", "/metrics", "/metrics/prometheus", "/cluster/status", "/v1/admin/keys", "/v1/entries?limit=10000", "/v1/manifest"} {
			a, err := s.try(quick, "GET", path, nil)
			if err != nil {
				continue // this one is stopped
			}
			holds(path, string(a.body)+fmt.Sprint(a.header))
		}
		for _, path := range []string{"/v1/nothing", "/v1/kv/", "/v1/range?limit=x"} { // errors
			if a, err := s.try(quick, "POST", path, nil); err == nil {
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
		k.t.Error("no secret is found where they are")
	}
}
