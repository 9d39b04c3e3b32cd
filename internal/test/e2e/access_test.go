package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// keyring is the keys of a ledger under test, made by the command that users have. All of their secrets are known to it.
type keyring struct {
	t       *testing.T
	dir     string
	nodes   []*scribe
	secrets []string
	said    strings.Builder // all that commands have printed, but for what they handed out
}

// protect makes the first key, at the first of these nodes, and has the harness use it for all of them.
func protect(t *testing.T, nodes ...*scribe) *keyring {
	t.Helper()
	k := &keyring{t: t, dir: t.TempDir(), nodes: nodes}
	k.use(k.add("alice", "--role", "admin"))
	return k
}

// peersOf are the places of nodes, whatever process is in them.
func peersOf(nodes []*peer) (out []*scribe) {
	for _, p := range nodes {
		out = append(out, p.scribe)
	}
	return out
}

// use has the harness show a key to all nodes.
func (k *keyring) use(secret string) {
	for _, s := range k.nodes {
		s.key.Store(&secret)
	}
}

func (k *keyring) file(name string) string { return filepath.Join(k.dir, name+".key") }

// scribe runs a command at the first node, as alice once she is there.
func (k *keyring) scribe(args ...string) (out string, err error) {
	k.t.Helper()
	env := []string{"SCRIBE_ENDPOINT=" + k.nodes[0].url("")}
	if _, err := os.Stat(k.file("alice")); err == nil {
		env = append(env, "SCRIBE_KEY_FROM="+k.file("alice"))
	}
	code, out, errs := run(k.t, env, "scribe", args...)
	k.said.WriteString(out + errs)
	if code != 0 {
		return out, fmt.Errorf("scribe %v: exit status %d, %s", args, code, errs)
	}
	return out, nil
}

func (k *keyring) must(args ...string) string {
	k.t.Helper()
	out, err := k.scribe(args...)
	if err != nil {
		k.t.Fatal(err)
	}
	return out
}

// add makes a key and returns its secret.
func (k *keyring) add(name string, args ...string) string {
	k.t.Helper()
	k.must(append([]string{"key", "add", name, "--to", k.file(name)}, args...)...)
	return k.secret(name)
}

func (k *keyring) secret(name string) string {
	k.t.Helper()
	b, err := os.ReadFile(k.file(name))
	if err != nil {
		k.t.Fatal(err)
	}
	secret := strings.TrimSpace(string(b))
	if !slices.Contains(k.secrets, secret) {
		k.secrets = append(k.secrets, secret)
	}
	return secret
}

// with asks a node with another key than the harness's; none is without.
func with(s *scribe, key, method, path, body string) (status int) {
	s.t.Helper()
	req, err := http.NewRequest(method, s.url(path), strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := quick.Do(req)
	if err != nil {
		return 0 // nobody there, or too late
	}
	resp.Body.Close()
	return resp.StatusCode
}

// outsider writes without a key until it is refused.
type outsider struct {
	at    *peer
	seqs  []uint64 // of what it was told is written
	after int      // status of its last request
}

func (w *outsider) write(c *http.Client, id int) {
	for n := 0; ; n++ {
		req, err := http.NewRequest("PUT", fmt.Sprintf("http://%s/v1/kv/open/%d-%d", w.at.addr, id, n), strings.NewReader("x"))
		if err != nil {
			return
		}
		resp, err := c.Do(req)
		if err != nil {
			return
		}
		var r receipt
		err = json.NewDecoder(resp.Body).Decode(&r)
		resp.Body.Close()
		switch w.after = resp.StatusCode; {
		case w.after == 201 && err == nil:
			w.seqs = append(w.seqs, r.Seq)
		case w.after == 503: // the leader is busy
		default:
			return
		}
	}
}

// TestProtectionBeginsEverywhere: while strangers write at all three nodes, the first key is made. Nothing of theirs is behind it in the
// ledger, whichever node took it, and all of them are refused. A key that is revoked is refused by every node within a second.
func TestProtectionBeginsEverywhere(t *testing.T) {
	c := formCluster(t, clusterOptions{env: []string{"SCRIBE_TIER_DIR=" + t.TempDir()}})
	var strangers []*outsider
	var writing sync.WaitGroup
	for i := range 6 {
		w := &outsider{at: c.nodes[i%3]}
		strangers = append(strangers, w)
		client := clientOf(t)
		writing.Go(func() { w.write(client, i) })
	}
	eventually(t, func() string {
		if st := c.nodes[0].status(); st.TreeSize < 50 {
			return fmt.Sprintf("%d entries", st.TreeSize)
		}
		return ""
	})
	follower := c.except(c.leader())[0]
	k := protect(t, append([]*scribe{follower.scribe}, peersOf(c.except(follower))...)...)
	writing.Wait()
	first := uint64(0)
	for _, e := range follower.replay() {
		if strings.HasPrefix(e.key(t), "scribe/audit/keys/") {
			first = e.Seq
			break
		}
	}
	if first == 0 {
		t.Fatal("the ledger has no entry of the first key")
	}
	for i, w := range strangers {
		if len(w.seqs) == 0 || w.after != 401 {
			t.Errorf("stranger %d wrote %d entries, and was answered %d at last", i, len(w.seqs), w.after)
		}
		for _, seq := range w.seqs {
			if seq > first {
				t.Errorf("entry %d was written without a key, behind the first key at %d", seq, first)
			}
		}
	}

	orders := k.add("orders", "--role", "writer", "--prefix", "orders/")
	for _, p := range c.nodes {
		eventually(t, func() string {
			if got := with(p.scribe, orders, "PUT", "/v1/kv/orders/1", "x"); got != 201 {
				return fmt.Sprintf("node %d answers the new key with %d", p.id, got)
			}
			return ""
		})
		if got := with(p.scribe, orders, "GET", "/v1/kv/open/0-0", ""); got != 403 {
			t.Errorf("node %d answers %d for what is outside of the prefix", p.id, got)
		}
	}
	k.must("key", "revoke", "orders")
	revoked := time.Now()
	for _, p := range c.nodes {
		eventually(t, func() string {
			if got := with(p.scribe, orders, "GET", "/v1/kv/orders/1?consistency=stale", ""); got != 401 {
				return fmt.Sprintf("node %d answers the revoked key with %d", p.id, got)
			}
			return ""
		})
	}
	within(t, "a revoked key is refused by all", time.Since(revoked), time.Second)
	for _, args := range [][]string{{"status"}, {"members"}, {"verify", "open/0-0"}, {"tier", "status"}} {
		if out := k.must(args...); args[0] == "status" && strings.Count(out, " ok\n") != 3 {
			t.Errorf("scribe status does not hear all members:\n%s", out)
		}
	}
}

// TestCutOffNode: a node that hears no leader goes on with the keys that it knows for as long as it is told, and then serves nobody.
func TestCutOffNode(t *testing.T) {
	c := formCluster(t, clusterOptions{linked: true, env: []string{"SCRIBE_ACCESS_OFFLINE_GRACE=3s"}})
	protect(t, peersOf(c.nodes)...)
	c.nodes[0].put("a", "b")
	cut := c.except(c.leader())[0]
	stale := func() int { return with(cut.scribe, *cut.key.Load(), "GET", "/v1/kv/a?consistency=stale", "") }
	eventually(t, func() string {
		if got := stale(); got != 200 {
			return fmt.Sprint(got)
		}
		return ""
	})
	began := time.Now()
	c.links.between([]*peer{cut}, c.except(cut), condition{cut: true})
	if got := stale(); got != 200 {
		t.Errorf("just cut off, it answers %d", got)
	}
	eventually(t, func() string {
		if got := stale(); got != 503 {
			return fmt.Sprintf("it still answers %d", got)
		}
		return ""
	})
	if lasted := time.Since(began); lasted < 2*time.Second {
		t.Errorf("it gave up after %v", lasted)
	}
	if got := with(cut.scribe, "", "GET", "/livez", ""); got != 200 {
		t.Errorf("/livez: %d", got)
	}
	c.links.heal()
	eventually(t, func() string {
		if got := stale(); got != 200 {
			return fmt.Sprintf("healed, it answers %d", got)
		}
		return ""
	})
}

// TestCertificateForKey: a client certificate stands for the key of its name, and for no other.
func TestCertificateForKey(t *testing.T) {
	dir := newCA(t)
	issue(t, dir, "node", "node", "127.0.0.1")
	admin := filepath.Join(t.TempDir(), "admin.key")
	if code, _, errs := run(t, nil, "scribe", "key", "new", admin); code != 0 {
		t.Fatal(errs)
	}
	o := secured(dir, "node")
	o.args = append(o.args, "--tls-client-ca-file", filepath.Join(dir, "ca.pem"), "--admin-key-file", admin)
	s := startTLS(t, o)
	s.awaitLine("the ledger is protected")
	as := func(name string, args ...string) (int, string) {
		t.Helper()
		code, out, errs := run(t, []string{"SCRIBE_ENDPOINT=https://" + s.addr, "SCRIBE_CA_FILE=" + filepath.Join(dir, "ca.pem"),
			"SCRIBE_CERT_FILE=" + filepath.Join(dir, name+".pem"), "SCRIBE_KEY_FILE=" + filepath.Join(dir, name+"-key.pem")}, "scribe", args...)
		return code, out + errs
	}
	for _, name := range []string{"orders", "stranger"} {
		issue(t, dir, "client", name)
	}
	if code, said := as("orders", "put", "orders/1", "x"); code != 1 || !strings.Contains(said, "unauthenticated") {
		t.Errorf("before there is a key: %d, %s", code, said)
	}
	if code, said := as("orders", "key", "add", "orders", "--role", "writer", "--prefix", "orders/", "--certificate", "--key-from", admin); code != 0 {
		t.Fatal(said)
	}
	for name, want := range map[string]string{"orders orders/1": "", "orders other/1": "forbidden", "stranger orders/1": "unauthenticated"} {
		who, key, _ := strings.Cut(name, " ")
		if code, said := as(who, "put", key, "x"); (code == 0) != (want == "") || !strings.Contains(said, want) {
			t.Errorf("%s: %d, %s", name, code, said)
		}
	}
}
