package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestPlaceholderResponses(t *testing.T) {
	s := newSlot(7)
	registry := prometheus.NewRegistry()
	handler := httpapi.New(httpapi.Options{Backend: s.backend, Registerer: registry, Gatherer: registry})
	bodies := map[string]string{"/cluster/join": `{"node_id":1,"raft_addr":"h:1"}`, "/cluster/leave": `{"node_id":1}`,
		"/cluster/promote": `{"node_id":1}`, "/cluster/transfer": `{"node_id":1}`}
	ask := func(method, target string) (int, map[string]any) {
		t.Helper()
		w := httptest.NewRecorder()
		r := httptest.NewRequest(method, target, strings.NewReader(bodies[target]))
		r.RequestURI = target
		handler.ServeHTTP(w, r)
		body, err := io.ReadAll(w.Result().Body)
		if err != nil {
			t.Fatal(err)
		}
		var doc map[string]any
		if err := json.Unmarshal(body, &doc); err != nil {
			t.Fatalf("%s %s: %q: %v", method, target, body, err)
		}
		return w.Code, doc
	}
	for _, failed := range []bool{false, true} {
		s.setPlaceholder(&placeholder{reason: "the reason", failed: failed})
		for _, target := range []string{"PUT /v1/kv/a", "GET /v1/kv/a", "GET /v1/kv/a?consistency=stale", "DELETE /v1/kv/a",
			"GET /v1/range", "GET /v1/range?consistency=stale", "GET /v1/entries", "GET /v1/entries?consistency=stale",
			"GET /v1/history/a", "GET /v1/history/a?consistency=stale", "GET /verify/a", "GET /verify/a?consistency=stale",
			"GET /v1/range?as_of_time=2026-11-22T10:00:00Z&consistency=stale", "POST /v1/admin/seal", "POST /v1/admin/tier",
			"POST /v1/admin/scrub", "POST /cluster/join",
			"POST /cluster/leave", "POST /cluster/promote", "POST /cluster/transfer"} {
			method, path, _ := strings.Cut(target, " ")
			if code, doc := ask(method, path); code != http.StatusServiceUnavailable || doc["code"] != "not_ready" ||
				doc["detail"] != "the reason" {
				t.Errorf("%s: %d %v", target, code, doc)
			}
		}
		want := "not_ready"
		if failed {
			want = "failed"
		}
		if code, doc := ask("GET", "/health"); code != 503 || doc["status"] != want || doc["detail"] != "the reason" ||
			doc["node_id"] != 7.0 {
			t.Errorf("/health: %d %v", code, doc)
		}
		if code, doc := ask("GET", "/readyz"); code != 503 || doc["detail"] != "the reason" {
			t.Errorf("/readyz: %d %v", code, doc)
		}
		for _, target := range []string{"/livez", "/metrics", "/cluster/status", "/cluster/members", "/v1/manifest", "/v1/segments"} {
			if code, doc := ask("GET", target); code != 200 {
				t.Errorf("%s: %d %v", target, code, doc)
			}
		}
	}
}

// A replacement node reports its status, but serves nothing until it is installed.
func TestSlotReplacesNode(t *testing.T) {
	c := config.Default()
	c.Node.DataDir = t.TempDir()
	c.Network.ListenAddr, c.Network.RaftAddr = "127.0.0.1:0", "127.0.0.1:0"
	a, err := listenAll(c)
	if err != nil {
		t.Fatal(err)
	}
	defer a.close()
	opts := nodeOptions(c, a, nil, prometheus.NewRegistry())
	opts.FS = vfs.NewMem()
	m, err := openConnected(opts, transport.Regions{}, a.raft, nil, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	<-m.Ready()
	s := newSlot(1)
	write := func() error {
		member, err := s.backend().RequireMember()
		if err != nil {
			return err
		}
		_, err = member.Writes.Write(context.Background(), &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("a")}}})
		return err
	}
	s.setPlaceholder(&placeholder{reason: "rebuilt", failed: true, next: m.Node})
	var unavailable *nodeapi.Unavailable
	if err := write(); !errors.As(err, &unavailable) || unavailable.Reason != nodeapi.NotReady {
		t.Errorf("write before the node is installed: %v", err)
	}
	if st := s.backend().Status.Status(); st.Fault != "rebuilt" || st.Ready || st.ClusterID == "" || st.Leader != 1 {
		t.Errorf("%+v", st)
	}
	s.setNode(servingNode{Node: m.Node}, nil)
	if err := write(); err != nil || s.backend().Reads.NextSeq() != 1 {
		t.Errorf("%v, %d entries", err, s.backend().Reads.NextSeq())
	}
	if st := s.backend().Status.Status(); st.Fault != "" || !st.Ready {
		t.Errorf("%+v", st)
	}
	if e, err := s.backend().Reads.Get([]byte("a"), ledger.Selector{}); err != nil || e.Seq != 0 {
		t.Errorf("%v, %v", e, err)
	}
	if _, _, _, err := s.backend().Tree.Consistency(0, 1); err != nil {
		t.Error(err)
	}
	if err := m.close(); err != nil {
		t.Error(err)
	}
	if a.relistenRaft() != nil {
		t.Error("the raft port is not free")
	}
}

// fixedKeys are the access keys of a ledger.
type fixedKeys struct{ keys *access.Table }

func (*fixedKeys) AwaitLeader(context.Context) {}

func (k *fixedKeys) Access() (*access.Table, error) { return k.keys, nil }

func (k *fixedKeys) LastAccess() *access.Table { return k.keys }

// protectedBackend returns a backend whose ledger has access keys.
func protectedBackend(keys *access.Table) *httpapi.Backend {
	return &httpapi.Backend{Keys: &fixedKeys{keys}}
}

// The placeholder's status requires an access key if the previous node's did.
func TestPlaceholderStaysProtected(t *testing.T) {
	s := newSlot(1)
	keys := (*access.Table)(nil).With(access.DefaultPrefix, 0, []byte(access.DefaultPrefix+"keys/a"), []byte("{}"))
	s.setBackend(protectedBackend(keys))
	for range 2 { // each placeholder passes the keys on to the next
		s.setPlaceholder(&placeholder{reason: "the reason", failed: true})
	}
	handler := httpapi.New(httpapi.Options{Backend: s.backend})
	for target, want := range map[string]int{"/metrics": 401, "/cluster/status": 401, "/v1/kv/a": 503, "/health": 503, "/livez": 200} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest("GET", target, nil))
		if w.Code != want || strings.Contains(w.Body.String(), "the reason") {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
		}
	}
}

// A starting node of a protected ledger serves no one, whichever placeholder is installed.
func TestStartingNodeIsProtected(t *testing.T) {
	s := newSlot(1)
	s.awaitKeys(nil)
	handler := httpapi.New(httpapi.Options{Backend: s.backend})
	for range 2 {
		for target, want := range map[string]int{"/metrics": 503, "/cluster/status": 503, "/": 503, "/health": 503, "/livez": 200} {
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, httptest.NewRequest("GET", target, nil))
			if w.Code != want || strings.Contains(w.Body.String(), "the reason") {
				t.Errorf("%s: %d %s", target, w.Code, w.Body)
			}
		}
		s.setPlaceholder(&placeholder{reason: "the reason"})
	}
}

// singleKeyBackend is a backend that holds one entry or none.
type singleKeyBackend struct {
	httpapi.EntryReader
	httpapi.Replica
	has     bool
	barrier func()
}

func (b *singleKeyBackend) Barrier(context.Context) error {
	b.barrier()
	return nil
}

func (b *singleKeyBackend) parts() *httpapi.Backend {
	return &httpapi.Backend{Status: new(placeholder), Keys: new(fixedKeys), View: httpapi.View{Reads: b}, Replica: b,
		Member: new(httpapi.Member)}
}

func (b *singleKeyBackend) Peek(key []byte, _ ledger.Selector) (*ledger.Entry, error) {
	if !b.has {
		return nil, &ledger.NotFoundError{}
	}
	return &ledger.Entry{Record: tlog.Record{Op: tlog.OpPut, Key: key}}, nil
}

// A request that passed one node's read barrier must not read from a replacement node, which may be
// behind.
func TestBarrierAndReadUseSameNode(t *testing.T) {
	s := newSlot(1)
	after := &singleKeyBackend{}
	before := &singleKeyBackend{has: true, barrier: func() { s.setBackend(after.parts()) }}
	s.setBackend(before.parts())
	w := httptest.NewRecorder()
	r := httptest.NewRequest("GET", "/v1/kv/a", nil)
	httpapi.New(httpapi.Options{Backend: s.backend}).ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		t.Errorf("a key that was there at the barrier: %d %s", w.Code, w.Body)
	}
}
