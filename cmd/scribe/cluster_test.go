package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/merkle"
)

// fakeMember is a node that reports its own status. All members share one view of the cluster.
type fakeMember struct {
	fakeCluster *fakeCluster
	id          uint64
	claims      uint64 // the node ID that it reports
	hidden      bool   // the other members do not know its HTTP address
	addr        string
	state       string
	applied     uint64
}

// fakeCluster has three members. The second is the leader, and the third does not respond.
type fakeCluster struct {
	t       *testing.T
	id      string
	members []*fakeMember

	mu       sync.Mutex
	requests []string // method, path and body of each request; guarded by mu
}

func newFakeCluster(t *testing.T) (*fakeCluster, *testCLI) {
	cl := &fakeCluster{t: t, id: "c0ffee"}
	for id := uint64(1); id <= 3; id++ {
		m := &fakeMember{fakeCluster: cl, id: id, claims: id, state: "ok", applied: 10 * id}
		server := httptest.NewServer(m)
		t.Cleanup(server.Close)
		if m.addr = strings.TrimPrefix(server.URL, "http://"); id == 3 {
			server.Close()
		}
		cl.members = append(cl.members, m)
	}
	return cl, &testCLI{t: t, env: map[string]string{endpointEnv: "http://" + cl.members[0].addr}}
}

func (m *fakeMember) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	m.fakeCluster.mu.Lock()
	m.fakeCluster.requests = append(m.fakeCluster.requests, strings.TrimSpace(fmt.Sprint(r.Method, " ", r.URL.Path, " ", string(body))))
	m.fakeCluster.mu.Unlock()
	var list []map[string]any
	for _, other := range m.fakeCluster.members {
		one := map[string]any{"node_id": other.id, "raft_addr": fmt.Sprint("r", other.id, ":1"), "http_addr": other.addr,
			"role": "follower", "voter": true, "healthy": false, "match_index": 0, "lag": 99}
		if other.id == 2 {
			one["role"] = "leader"
		}
		if other.hidden {
			one["http_addr"] = ""
		}
		if m.id == 2 { // only the leader knows these values
			one["healthy"], one["match_index"], one["lag"] = other.id != 3, 40+other.id, 3-other.id
		}
		list = append(list, one)
	}
	doc := map[string]any{"cluster_id": m.fakeCluster.id, "members": list}
	switch {
	case r.URL.Path == "/cluster/status":
		doc["node_id"], doc["leader"], doc["term"], doc["status"] = m.claims, 2, 7, m.state
		doc["applied_index"], doc["root"], doc["tree_size"] = m.applied, merkle.Hash{}.String(), 5
		if m.state != "ok" {
			doc["detail"] = "because"
		}
	case r.URL.Path == "/cluster/leave" && strings.Contains(string(body), "9"):
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusConflict)
		doc = map[string]any{"code": "conflict", "detail": "it is the last voter"}
	}
	if err := json.NewEncoder(w).Encode(doc); err != nil {
		m.fakeCluster.t.Error(err)
	}
}

// tableRow returns the columns of the table row that starts with a node ID.
func tableRow(t *testing.T, table string, id int) []string {
	t.Helper()
	for line := range strings.Lines(table) {
		if f := strings.Fields(line); len(f) > 0 && f[0] == fmt.Sprint(id) {
			return f
		}
	}
	t.Fatalf("no row for node %d in\n%s", id, table)
	return nil
}

func TestStatusQueriesEveryMember(t *testing.T) {
	cl, c := newFakeCluster(t)
	cl.members[0].state = "degraded"
	out := c.mustRun("status")
	if !strings.Contains(out, "cluster c0ffee  leader 2, term 7\n") || !strings.Contains(out, "5 entries") {
		t.Error(out)
	}
	addr := func(i int) string { return cl.members[i].addr }
	for id, want := range map[int]string{
		1: "1 follower yes 41 2 10 " + addr(0) + " r1:1 degraded: because",
		2: "2 leader yes 42 1 20 " + addr(1) + " r2:1 ok",
		3: "3 follower no 43 0 - " + addr(2) + " r3:1 no answer",
	} {
		if got := strings.Join(tableRow(t, out, id), " "); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	var doc struct {
		Leader  uint64
		Root    string
		Members []struct {
			NodeID  uint64 `json:"node_id"`
			Match   uint64 `json:"match_index"`
			Applied uint64 `json:"applied_index"`
			Healthy bool
			Answers bool   `json:"answered"`
			Status  string `json:"status"`
			Detail  string
		}
	}
	if err := json.Unmarshal([]byte(c.mustRun("status", "--json")), &doc); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(doc.Members) != "[{1 41 10 true true degraded because} {2 42 20 true true ok } {3 43 0 false false  }]" ||
		len(doc.Root) != 64 || doc.Leader != 2 {
		t.Errorf("%+v", doc)
	}
}

// A response from a member's address is attributed to the node ID that it reports, and only if it
// belongs to this cluster.
func TestStatusIgnoresForeignNodes(t *testing.T) {
	cl, c := newFakeCluster(t)
	foreignServer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"node_id":3,"cluster_id":"other","applied_index":77,"root":%q}`, merkle.Hash{})
	}))
	defer foreignServer.Close()
	c.env[endpointEnv] += "," + foreignServer.URL
	cl.members[1].claims = 3
	out := c.mustRun("status")
	if tableRow(t, out, 2)[5] != "-" || tableRow(t, out, 3)[5] != "20" ||
		!strings.Contains(out, "The leader did not answer: this is what node 1 knows.") {
		t.Error(out)
	}
	if got := tableRow(t, out, 1); got[2] != "no" {
		t.Errorf("%v", got)
	}
}

// A node that is not in a cluster yet reports why. If other nodes are in one, it is shown as a
// member of theirs.
func TestStatusExplainsMissingCluster(t *testing.T) {
	cl, c := newFakeCluster(t)
	loner := func(id int) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"node_id":%d,"cluster_id":"","role":"none","status":"not_ready","detail":"missing: node 2","root":%q}`, id,
				merkle.Hash{})
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	of := c.env[endpointEnv]
	c.env[endpointEnv] = loner(3) + "," + loner(1)
	out := c.mustRun("status")
	for id := 1; id <= 3; id += 2 {
		if got := strings.Join(tableRow(t, out, id), " "); got != fmt.Sprint(id, " none not_ready: missing: node 2") {
			t.Error(got)
		}
	}
	c.env[endpointEnv] = loner(3) + "," + of
	out = c.mustRun("status")
	if got := strings.Join(tableRow(t, out, 3), " "); got != "3 follower no 43 0 0 "+cl.members[2].addr+" r3:1 not_ready: missing: node 2" {
		t.Error(got)
	}
	if got := tableRow(t, out, 2); got[5] != "20" {
		t.Error(got)
	}
}

// A node that accepts the request and never responds does not delay the command for long.
func TestStatusSkipsUnresponsiveNode(t *testing.T) {
	_, c := newFakeCluster(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c.env[endpointEnv] = "http://" + silent.Addr().String() + "," + c.env[endpointEnv]
	began := time.Now()
	if out := c.mustRun("status"); !strings.Contains(out, "leader 2") || time.Since(began) > 4*memberTimeout {
		t.Errorf("after %v:\n%s", time.Since(began), out)
	}
}

// A member whose address the cluster does not know yet can be found among the endpoints.
func TestStatusQueriesEndpoints(t *testing.T) {
	cl, c := newFakeCluster(t)
	c.env[endpointEnv] += ", http://" + cl.members[1].addr
	cl.members[1].hidden = true
	if got := tableRow(t, c.mustRun("status"), 2); got[5] != "20" || got[6] != "-" {
		t.Errorf("%v", got)
	}
}

// TestStatusDoesNotLeakKey checks what status shows of a member that must not get the access key,
// in a cluster whose version cannot relay requests.
func TestStatusDoesNotLeakKey(t *testing.T) {
	cl, c := newFakeCluster(t)
	c.env[keyEnv] = client.DrawSecret()
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/health" || r.Header["Authorization"] != nil {
			t.Errorf("%s was requested with %v", r.URL, r.Header)
		}
		fmt.Fprint(w, `{"status":"degraded","node_id":2,"role":"leader","leader":2}`)
	}))
	defer member.Close()
	cl.members[1].addr = strings.TrimPrefix(member.URL, "http://")
	out := c.mustRun("status", "--key-in-clear")
	if got := tableRow(t, out, 2); got[5] != "-" || got[8] != "degraded" || !strings.Contains(out, "Only the public health of node 2") {
		t.Error(out)
	}
	if out := c.mustRun("status", "--json"); !strings.Contains(out, `"answered":true,"status":"degraded","applied_index":0,"public_only":true`) {
		t.Error(out)
	}
}

func TestCanSendKey(t *testing.T) {
	named := []string{"https://A:1/", " http://b:1"}
	for _, tc := range []struct {
		target target
		url    string
		want   bool
	}{
		{target{endpoints: named}, "https://a:1", true},
		{target{endpoints: named}, "http://b:1", true},
		{target{endpoints: named}, "http://a:1", false},
		{target{endpoints: named}, "https://a:2", false}, // only the system's CAs would verify it
		{target{endpoints: named}, "https://a:1@c:1", false},
		{target{saved: savedLogin{Endpoints: named}}, "http://b:1", true},
		{target{saved: savedLogin{CA: "ca"}}, "https://c:1", true},
		{target{files: certs.Files{CA: "ca"}}, "https://c:1", true},
		{target{files: certs.Files{CA: "ca"}}, "http://c:1", false},
		{target{files: certs.Files{Cert: "cert", Key: "key"}}, "https://c:1", false},
	} {
		if got := tc.target.canSendKey(tc.url); got != tc.want {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}

func TestMemberCommands(t *testing.T) {
	cl, c := newFakeCluster(t)
	if out := c.mustRun("members"); strings.Join(tableRow(t, out, 3), " ") != "3 follower yes "+cl.members[2].addr+" r3:1 -" {
		t.Error(out)
	}
	for _, tc := range []struct{ args, requests, wantOutput string }{
		{"join 4 --raft-addr h:1 --http-addr h:2",
			`POST /cluster/join {"node_id":4,"raft_addr":"h:1","http_addr":"h:2","learner":false}`, "node 4 is a member\n"},
		{"join 4 --raft-addr h:1 --learner",
			`POST /cluster/join {"node_id":4,"raft_addr":"h:1","http_addr":"","learner":true}`, "node 4 is a member\n"},
		{"leave 3", `POST /cluster/leave {"node_id":3}`, "node 3 is no member\n"},
		{"promote 4", `POST /cluster/promote {"node_id":4}`, "node 4 has a vote\n"},
		{"transfer 2", `POST /cluster/transfer {"node_id":2}`, "node 2 leads\n"},
		{"transfer", `POST /cluster/transfer {"node_id":0}`, "the leadership has moved\n"},
	} {
		out := c.mustRun(strings.Fields(tc.args)...)
		if got := cl.requests[len(cl.requests)-1]; got != tc.requests || !strings.HasPrefix(out, tc.wantOutput) || tableRow(t, out, 2)[1] != "leader" {
			t.Errorf("%s sent %s and printed\n%s", tc.args, got, out)
		}
	}
	if out := c.mustRun("leave", "3", "--json"); !json.Valid([]byte(out)) || !strings.Contains(out, `"members":[{"node_id":1`) {
		t.Error(out)
	}
	for _, tc := range []struct {
		args string
		code int
		want string
	}{
		{"leave 9", exitFailure, "409 conflict: it is the last voter"},
		{"leave", exitUsage, "see scribe leave --help"},
		{"leave x", exitUsage, `a node ID must be an integer of at least 1, not "x"`},
		{"promote 0", exitUsage, "a node ID must be"},
		{"transfer 1 2", exitUsage, "see scribe transfer --help"},
		{"transfer ann shop 70", exitUsage, "scribe pay moves money"},
		{"transfer ann", exitUsage, "scribe pay moves money"},
		{"transfer --amount 70", exitUsage, "scribe pay moves money"},
		{"join 4", exitUsage, "join requires --raft-addr"},
		{"members 4", exitUsage, "see scribe members --help"},
	} {
		code, out, stderr := c.run(strings.Fields(tc.args)...)
		if code != tc.code || !strings.Contains(stderr, tc.want) || out != "" {
			t.Errorf("%s: exit %d, want %d; %q lacks %q; printed %q", tc.args, code, tc.code, stderr, tc.want, out)
		}
	}
}

// Only commands that write give an idempotency key to retry with.
func TestHintWithoutLeader(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprint(w, `{"type":"urn:scribe:problem:no_leader","code":"no_leader"}`)
	}))
	defer server.Close()
	c := &testCLI{t: t, env: map[string]string{endpointEnv: server.URL}}
	for args, wantOutput := range map[string]string{
		"put a b --idempotency-key k": ", it is safe to retry with --idempotency-key k\n",
		"del a --idempotency-key k":   ", it is safe to retry with --idempotency-key k\n",
		"add a 1 --idempotency-key k": ", it is safe to retry with --idempotency-key k\n",
		"get a":                       "; try again, or see scribe status\n",
		"leave 3":                     "; try again, or see scribe status\n",
	} {
		if code, _, stderr := c.run(strings.Fields(args)...); code != exitFailure || !strings.HasSuffix(stderr, wantOutput) {
			t.Errorf("%s: exit %d, %s", args, code, stderr)
		}
	}
}

func TestMembersPrintsOneLineEach(t *testing.T) {
	c := tierServer(t, map[string]string{"GET /cluster/members": `{"members":[{"node_id":1,"liveness":"silent"}]}`}, 500, "")
	if _, out, stderr := c.run("members"); strings.Count(out, "\n") != 2 {
		t.Errorf("%q, %q", out, stderr)
	}
}
