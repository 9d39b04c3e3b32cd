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

// A keyring creates access keys with the CLI and remembers their secrets.
type keyring struct {
	t       *testing.T
	dir     string
	nodes   []*process
	secrets []string
	output  strings.Builder // output of all commands, which write new secrets only to files
}

// protect creates the first access key through nodes[0] and makes the harness use it for all nodes.
func protect(t *testing.T, nodes ...*process) *keyring {
	t.Helper()
	k := &keyring{t: t, dir: t.TempDir(), nodes: nodes}
	k.use(k.add("alice", "--role", "admin"))
	return k
}

// processesOf returns the process handles of nodes, which stay valid across restarts.
func processesOf(nodes []*peer) (out []*process) {
	for _, p := range nodes {
		out = append(out, p.process)
	}
	return out
}

// use makes the harness send secret with requests to all nodes.
func (k *keyring) use(secret string) {
	for _, s := range k.nodes {
		s.key.Store(&secret)
	}
}

func (k *keyring) file(name string) string { return filepath.Join(k.dir, name+".key") }

// scribe runs a CLI command against the first node, as alice once her key exists.
func (k *keyring) scribe(args ...string) (out string, err error) {
	k.t.Helper()
	env := []string{"SCRIBE_ENDPOINT=" + k.nodes[0].url("")}
	if _, err := os.Stat(k.file("alice")); err == nil {
		env = append(env, "SCRIBE_KEY_FROM="+k.file("alice"))
	}
	code, out, errs := run(k.t, env, "scribe", args...)
	k.output.WriteString(out + errs)
	if code != 0 {
		return out, fmt.Errorf("scribe %v: exit status %d, %s", args, code, errs)
	}
	return out, nil
}

func (k *keyring) mustRun(args ...string) string {
	k.t.Helper()
	out, err := k.scribe(args...)
	if err != nil {
		k.t.Fatal(err)
	}
	return out
}

// add creates an access key and returns its secret.
func (k *keyring) add(name string, args ...string) string {
	k.t.Helper()
	k.mustRun(append([]string{"key", "add", name, "--to", k.file(name)}, args...)...)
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

// statusWithKey sends a request with the given access key, or none if key is empty, and returns the
// status.
func statusWithKey(s *process, key, method, path, body string) (status int) {
	s.t.Helper()
	req, err := http.NewRequest(method, s.url(path), strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := quickClient.Do(req)
	if err != nil {
		return 0 // unreachable or timed out
	}
	resp.Body.Close()
	return resp.StatusCode
}

// An anonymousWriter writes without an access key until it is rejected.
type anonymousWriter struct {
	at         *peer
	seqs       []uint64 // of acknowledged writes
	lastStatus int      // status of its last request
}

func (w *anonymousWriter) write(c *http.Client, id int) {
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
		switch w.lastStatus = resp.StatusCode; {
		case w.lastStatus == 201 && err == nil:
			w.seqs = append(w.seqs, r.Seq)
		case w.lastStatus == 503: // the leader is busy
		default:
			return
		}
	}
}

// TestProtectionAppliesToAllNodes creates the first access key while anonymous clients write to all
// three nodes. No anonymous write may follow the key in the ledger, whichever node received it, and
// every client must be rejected. Every node must also reject a revoked key within a second.
func TestProtectionAppliesToAllNodes(t *testing.T) {
	c := formCluster(t, clusterOptions{env: []string{"SCRIBE_TIER_DIR=" + t.TempDir()}})
	var writers []*anonymousWriter
	var writing sync.WaitGroup
	for i := range 6 {
		w := &anonymousWriter{at: c.nodes[i%3]}
		writers = append(writers, w)
		client := newHTTPClient(t)
		writing.Go(func() { w.write(client, i) })
	}
	eventually(t, func() string {
		if st := c.nodes[0].status(); st.TreeSize < 50 {
			return fmt.Sprintf("%d entries", st.TreeSize)
		}
		return ""
	})
	follower := c.except(c.leader())[0]
	k := protect(t, append([]*process{follower.process}, processesOf(c.except(follower))...)...)
	writing.Wait()
	first := uint64(0)
	for _, e := range follower.replay() {
		if strings.HasPrefix(e.key(t), "scribe/audit/keys/") {
			first = e.Seq
			break
		}
	}
	if first == 0 {
		t.Fatal("the ledger has no entry for the first access key")
	}
	for i, w := range writers {
		if len(w.seqs) == 0 || w.lastStatus != 401 {
			t.Errorf("anonymous writer %d wrote %d entries; last status %d", i, len(w.seqs), w.lastStatus)
		}
		for _, seq := range w.seqs {
			if seq > first {
				t.Errorf("anonymous entry %d follows the first access key at %d", seq, first)
			}
		}
	}

	orders := k.add("orders", "--role", "writer", "--prefix", "orders/")
	for _, p := range c.nodes {
		eventually(t, func() string {
			if got := statusWithKey(p.process, orders, "PUT", "/v1/kv/orders/1", "x"); got != 201 {
				return fmt.Sprintf("node %d: status %d for the new key", p.id, got)
			}
			return ""
		})
		if got := statusWithKey(p.process, orders, "GET", "/v1/kv/open/0-0", ""); got != 403 {
			t.Errorf("node %d: status %d outside the key's prefix", p.id, got)
		}
	}
	k.mustRun("key", "revoke", "orders")
	revoked := time.Now()
	for _, p := range c.nodes {
		eventually(t, func() string {
			if got := statusWithKey(p.process, orders, "GET", "/v1/kv/orders/1?consistency=stale", ""); got != 401 {
				return fmt.Sprintf("node %d: status %d for the revoked key", p.id, got)
			}
			return ""
		})
	}
	wantWithin(t, "time until all nodes reject a revoked key", time.Since(revoked), time.Second)
	for _, args := range [][]string{{"status"}, {"members"}, {"verify", "open/0-0"}, {"tier", "status"}} {
		if out := k.mustRun(args...); args[0] == "status" && strings.Count(out, " ok\n") != 3 {
			t.Errorf("scribe status does not show all members as ok:\n%s", out)
		}
	}
}

// TestOfflineGrace checks that a node without leader contact keeps accepting the access keys it
// knows for the configured grace period, and then rejects all requests.
func TestOfflineGrace(t *testing.T) {
	c := formCluster(t, clusterOptions{linked: true, env: []string{"SCRIBE_ACCESS_OFFLINE_GRACE=3s"}})
	protect(t, processesOf(c.nodes)...)
	c.nodes[0].put("a", "b")
	cut := c.except(c.leader())[0]
	stale := func() int {
		return statusWithKey(cut.process, *cut.key.Load(), "GET", "/v1/kv/a?consistency=stale", "")
	}
	eventually(t, func() string {
		if got := stale(); got != 200 {
			return fmt.Sprint(got)
		}
		return ""
	})
	began := time.Now()
	c.links.setBetween([]*peer{cut}, c.except(cut), condition{cut: true})
	if got := stale(); got != 200 {
		t.Errorf("status %d right after the partition", got)
	}
	eventually(t, func() string {
		if got := stale(); got != 503 {
			return fmt.Sprintf("still responding with %d", got)
		}
		return ""
	})
	if lasted := time.Since(began); lasted < 2*time.Second {
		t.Errorf("the grace period ended after only %v", lasted)
	}
	if got := statusWithKey(cut.process, "", "GET", "/livez", ""); got != 200 {
		t.Errorf("/livez: %d", got)
	}
	c.links.heal()
	eventually(t, func() string {
		if got := stale(); got != 200 {
			return fmt.Sprintf("status %d after healing", got)
		}
		return ""
	})
}

// TestCertificateAsAccessKey checks that a client certificate authenticates as the access key with
// the same name, and as no other.
func TestCertificateAsAccessKey(t *testing.T) {
	dir := newCA(t)
	issueCert(t, dir, "node", "node", "127.0.0.1")
	admin := filepath.Join(t.TempDir(), "admin.key")
	if code, _, errs := run(t, nil, "scribe", "key", "new", admin); code != 0 {
		t.Fatal(errs)
	}
	o := tlsOptions(dir, "node")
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
		issueCert(t, dir, "client", name)
	}
	if code, printed := as("orders", "put", "orders/1", "x"); code != 1 || !strings.Contains(printed, "unauthenticated") {
		t.Errorf("before there is a key: %d, %s", code, printed)
	}
	if code, printed := as("orders", "key", "add", "orders", "--role", "writer", "--prefix", "orders/", "--certificate", "--key-from", admin); code != 0 {
		t.Fatal(printed)
	}
	for name, want := range map[string]string{"orders orders/1": "", "orders other/1": "forbidden", "stranger orders/1": "unauthenticated"} {
		who, key, _ := strings.Cut(name, " ")
		if code, printed := as(who, "put", key, "x"); (code == 0) != (want == "") || !strings.Contains(printed, want) {
			t.Errorf("%s: %d, %s", name, code, printed)
		}
	}
}
