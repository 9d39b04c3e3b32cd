package security

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestKeyStaysWithNamedEndpoint runs the commands that query all members, given one follower of a
// protected cluster without TLS. They must report on every member, and must not send the access key
// to an address that an operator has put in the member list.
func TestKeyStaysWithNamedEndpoint(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	leader := c.Leader()
	k := e2e.Protect(t, e2e.ProcessesOf(append(c.Except(leader), leader))...)
	operator, maintainer := k.Add("olga", "--role", "operator"), k.Add("max", "--role", "maintainer")
	asMaintainer := []string{"SCRIBE_ENDPOINT=" + k.Nodes[0].URL(""), "SCRIBE_KEY=" + maintainer}
	e2e.Eventually(t, func() string {
		_, out, errs := e2e.Run(t, asMaintainer, "scribe", "status", "--json")
		var doc struct {
			NodeID  uint64 `json:"node_id"`
			Leader  uint64
			Members []struct {
				Healthy bool
				Status  string
				Applied uint64 `json:"applied_index"`
			}
		}
		if json.Unmarshal([]byte(out), &doc) != nil || errs != "" || doc.NodeID != doc.Leader || len(doc.Members) != 3 {
			return out + errs
		}
		for _, m := range doc.Members {
			if !m.Healthy || m.Status != "ok" || m.Applied == 0 {
				return out
			}
		}
		code, out, errs := e2e.Run(t, asMaintainer, "scribe", "doctor", "--json")
		if code != 0 || !strings.Contains(out, `"answered":3`) || strings.Contains(out, "public health") {
			return out + errs
		}
		return ""
	})
	bundle := e2e.UnpackDebug(t, k.MustRun("debug", "-", "--cpu-seconds", "1"))
	for _, p := range c.Nodes {
		for name, want := range map[string]string{"health.json": "tree_size", "status.json": fmt.Sprintf(`{"node_id":%d`, p.ID),
			"metrics.json": "uptime", "metrics.txt": "scribe_node_disk_free_bytes", "config.toml": p.Addr, "cpu.pprof": "nanoseconds"} {
			if got := bundle[fmt.Sprintf("node-%d/%s", p.ID, name)]; !strings.Contains(got, want) {
				t.Errorf("%s of node %d lacks %q: %.200s\n%s", name, p.ID, want, got, bundle["missing.txt"])
			}
		}
	}

	var requests atomic.Int64
	added := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1); r.Header["Authorization"] != nil {
			t.Errorf("%s was requested with an access key", r.URL)
		}
		fmt.Fprintf(w, `{"status":"ok","node_id":9,"role":"learner","leader":%d}`, leader.ID)
	}))
	defer added.Close()
	noRaft := httptest.NewServer(http.NotFoundHandler())
	defer noRaft.Close()
	join := fmt.Sprintf(`{"node_id":9,"raft_addr":%q,"http_addr":%q,"learner":true}`, noRaft.Listener.Addr(), added.Listener.Addr())
	for _, try := range []struct {
		key  string
		want int
	}{{maintainer, 403}, {operator, 200}} {
		if got := e2e.StatusWithKey(k.Nodes[0], try.key, "POST", "/cluster/join", join); got != try.want {
			t.Fatalf("join: status %d, want %d", got, try.want)
		}
	}
	k.MustRun("seal") // records the address in the data directory
	secret, err := os.ReadFile(k.File("alice"))
	if err != nil {
		t.Fatal(err)
	}
	named := []string{"SCRIBE_ENDPOINT=" + k.Nodes[0].URL(""), "SCRIBE_KEY=" + strings.TrimSpace(string(secret))}
	for command, want := range map[string]string{
		"status":    "Only the public health of node 9",
		"upgrade":   "Only the public health of node 9",
		"doctor":    "only the public health of some members",
		"reconcile": "add --send-key-to " + added.Listener.Addr().String(),
		"debug --cpu-seconds 0 " + filepath.Join(t.TempDir(), "bundle"): "node-9 (all but health.json)",
		"region failback --yes":                      "nothing to fail back",
		"doctor --json --data-dir " + k.Nodes[0].Dir: `"members":4,"answered":4`,
	} {
		env := named
		if strings.Contains(command, "--data-dir") {
			env = named[1:]
		}
		if _, out, errs := e2e.Run(t, env, "scribe", strings.Fields(command)...); !strings.Contains(out+errs, want) {
			t.Errorf("%s lacks %q:\n%s%s", command, want, out, errs)
		}
	}
	if requests.Load() == 0 {
		t.Error("no command contacted the added address")
	}
}
