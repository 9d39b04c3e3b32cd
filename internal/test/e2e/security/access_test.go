package security

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// An anonymousWriter writes without an access key until it is rejected.
type anonymousWriter struct {
	at         *e2e.Peer
	seqs       []uint64 // of acknowledged writes
	lastStatus int      // status of its last request
}

func (w *anonymousWriter) write(c *http.Client, id int) {
	for n := 0; ; n++ {
		req, err := http.NewRequest("PUT", fmt.Sprintf("http://%s/v1/kv/open/%d-%d", w.at.Addr, id, n), strings.NewReader("x"))
		if err != nil {
			return
		}
		resp, err := c.Do(req)
		if err != nil {
			return
		}
		var r e2e.Receipt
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
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_TIER_DIR=" + t.TempDir()}})
	var writers []*anonymousWriter
	var writing sync.WaitGroup
	for i := range 6 {
		w := &anonymousWriter{at: c.Nodes[i%3]}
		writers = append(writers, w)
		client := e2e.NewHTTPClient(t)
		writing.Go(func() { w.write(client, i) })
	}
	e2e.Eventually(t, func() string {
		if st := c.Nodes[0].Status(); st.TreeSize < 50 {
			return fmt.Sprintf("%d entries", st.TreeSize)
		}
		return ""
	})
	follower := c.Except(c.Leader())[0]
	k := e2e.Protect(t, append([]*e2e.Process{follower.Process}, e2e.ProcessesOf(c.Except(follower))...)...)
	writing.Wait()
	first := uint64(0)
	for _, e := range follower.Replay() {
		if strings.HasPrefix(e.DecodedKey(t), "scribe/audit/keys/") {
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

	orders := k.Add("orders", "--role", "writer", "--prefix", "orders/")
	for _, p := range c.Nodes {
		e2e.Eventually(t, func() string {
			if got := e2e.StatusWithKey(p.Process, orders, "PUT", "/v1/kv/orders/1", "x"); got != 201 {
				return fmt.Sprintf("node %d: status %d for the new key", p.ID, got)
			}
			return ""
		})
		if got := e2e.StatusWithKey(p.Process, orders, "GET", "/v1/kv/open/0-0", ""); got != 403 {
			t.Errorf("node %d: status %d outside the key's prefix", p.ID, got)
		}
	}
	k.MustRun("key", "revoke", "orders")
	revoked := time.Now()
	for _, p := range c.Nodes {
		e2e.Eventually(t, func() string {
			if got := e2e.StatusWithKey(p.Process, orders, "GET", "/v1/kv/orders/1?consistency=stale", ""); got != 401 {
				return fmt.Sprintf("node %d: status %d for the revoked key", p.ID, got)
			}
			return ""
		})
	}
	e2e.WantWithin(t, "time until all nodes reject a revoked key", time.Since(revoked), time.Second)
	for _, args := range [][]string{{"status"}, {"members"}, {"verify", "open/0-0"}, {"tier", "status"}} {
		if out := k.MustRun(args...); args[0] == "status" && strings.Count(out, " ok\n") != 3 {
			t.Errorf("scribe status does not show all members as ok:\n%s", out)
		}
	}
}

// TestOfflineGrace checks that a node without leader contact keeps accepting the access keys it
// knows for the configured grace period, and then rejects all requests.
func TestOfflineGrace(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{Linked: true, Env: []string{"SCRIBE_ACCESS_OFFLINE_GRACE=3s"}})
	e2e.Protect(t, e2e.ProcessesOf(c.Nodes)...)
	c.Nodes[0].Put("a", "b")
	cut := c.Except(c.Leader())[0]
	stale := func() int {
		return e2e.StatusWithKey(cut.Process, *cut.Key.Load(), "GET", "/v1/kv/a?consistency=stale", "")
	}
	e2e.Eventually(t, func() string {
		if got := stale(); got != 200 {
			return fmt.Sprint(got)
		}
		return ""
	})
	began := time.Now()
	c.Links.SetBetween([]*e2e.Peer{cut}, c.Except(cut), e2e.Condition{Cut: true})
	if got := stale(); got != 200 {
		t.Errorf("status %d right after the partition", got)
	}
	e2e.Eventually(t, func() string {
		if got := stale(); got != 503 {
			return fmt.Sprintf("still responding with %d", got)
		}
		return ""
	})
	if lasted := time.Since(began); lasted < 2*time.Second {
		t.Errorf("the grace period ended after only %v", lasted)
	}
	if got := e2e.StatusWithKey(cut.Process, "", "GET", "/livez", ""); got != 200 {
		t.Errorf("/livez: %d", got)
	}
	c.Links.Heal()
	e2e.Eventually(t, func() string {
		if got := stale(); got != 200 {
			return fmt.Sprintf("status %d after healing", got)
		}
		return ""
	})
}

// TestCertificateAsAccessKey checks that a client certificate authenticates as the access key with
// the same name, and as no other.
func TestCertificateAsAccessKey(t *testing.T) {
	t.Parallel()
	dir := e2e.NewCA(t)
	e2e.IssueCert(t, dir, "node", "node", "127.0.0.1")
	admin := filepath.Join(t.TempDir(), "admin.key")
	if code, _, errs := e2e.Run(t, nil, "scribe", "key", "new", admin); code != 0 {
		t.Fatal(errs)
	}
	o := e2e.TLSOptions(dir, "node")
	o.Args = append(o.Args, "--tls-client-ca-file", filepath.Join(dir, "ca.pem"), "--admin-key-file", admin)
	s := e2e.StartTLS(t, o)
	s.AwaitLine("the ledger is protected")
	as := func(name string, args ...string) (int, string) {
		t.Helper()
		code, out, errs := e2e.Run(t, []string{"SCRIBE_ENDPOINT=https://" + s.Addr, "SCRIBE_CA_FILE=" + filepath.Join(dir, "ca.pem"),
			"SCRIBE_CERT_FILE=" + filepath.Join(dir, name+".pem"), "SCRIBE_KEY_FILE=" + filepath.Join(dir, name+"-key.pem")}, "scribe", args...)
		return code, out + errs
	}
	for _, name := range []string{"orders", "stranger"} {
		e2e.IssueCert(t, dir, "client", name)
	}
	if code, printed := as("orders", "put", "orders/1", "x"); code != 1 || !strings.Contains(printed, "unauthenticated") {
		t.Errorf("before there is a key: %d, %s", code, printed)
	}
	if code, printed := as("orders", "key", "add", "orders", "--role", "writer", "--prefix", "orders/", "--certificate", "--access-key-file", admin); code != 0 {
		t.Fatal(printed)
	}
	for name, want := range map[string]string{"orders orders/1": "", "orders other/1": "forbidden", "stranger orders/1": "unauthenticated"} {
		who, key, _ := strings.Cut(name, " ")
		if code, printed := as(who, "put", key, "x"); (code == 0) != (want == "") || !strings.Contains(printed, want) {
			t.Errorf("%s: %d, %s", name, code, printed)
		}
	}
}

// TestBannerFollowsFirstAccessKey checks that a program can use the configured admin key as soon as
// it sees the banner. The ledger already has its signing key, so nothing else delays the banner.
func TestBannerFollowsFirstAccessKey(t *testing.T) {
	file, secrets := newKeyFile(t)
	for range 10 {
		s := e2e.Start(t, e2e.Options{})
		s.Stop()
		s = e2e.Start(t, e2e.Options{Dir: s.Dir, Args: []string{"--admin-key-file", file}})
		s.Put("first", "x", "Authorization", "Bearer "+secrets["admin"])
		s.Stop()
	}
}
