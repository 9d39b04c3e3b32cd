package httpapi

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
)

// testServer is an API backed by a model and served by a real HTTP server.
type testServer struct {
	t           testing.TB
	model       *model
	api         *API
	addr        string
	dialContext func(ctx context.Context, network, addr string) (net.Conn, error)
	holdsBudget bool // the test itself holds part of the budget
}

func newUnstartedServer(t testing.TB, change func(*Options)) *testServer {
	registry := prometheus.NewRegistry()
	r := &testServer{t: t, model: newModel()}
	opt := Options{Backend: serving(r.model), Registerer: registry, Gatherer: registry, Version: "test"}
	if change != nil {
		change(&opt)
	}
	r.api = New(opt)
	return r
}

// newBubbleServer is like newTestServer, for a synctest bubble. Tests of timeouts use it, because the
// bubble's clock does not advance while the machine is stalled. Its connections are unbuffered.
func newBubbleServer(t testing.TB, change func(*Options)) *testServer {
	r := newUnstartedServer(t, change)
	t.Cleanup(func() { time.Sleep(time.Hour) }) // Closed connections linger, and must end within the bubble.
	r.dialContext = servertest.Serve(t, r.api.Port(httpserver.Options{})).DialContext
	return r
}

func newTestServer(t testing.TB, change func(*Options)) *testServer {
	t.Helper()
	r := newUnstartedServer(t, change)
	r.dialContext = new(net.Dialer).DialContext
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := r.api.Port(httpserver.Options{})
	stopped := make(chan error, 1)
	go func() { stopped <- server.Serve(listener) }()
	t.Cleanup(func() {
		server.Close()
		<-stopped
	})
	r.addr = listener.Addr().String()
	return r
}

// reply is a complete response.
type reply struct {
	status  int
	header  http.Header
	body    string
	readErr error // error from reading the body
	close   bool  // the server will not accept another request on the connection
}

// do sends a hand-written request, so that no client code can alter its target. Headers have the
// form "Name: value". Content-Length is added unless the headers specify how the body is framed.
func (r *testServer) do(method, target, body string, headers ...string) reply {
	r.t.Helper()
	conn := r.dial()
	defer conn.Close()
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nHost: x\r\nConnection: close\r\n", method, target)
	framed := body == "" && method != "PUT" && method != "POST"
	for _, h := range headers {
		framed = framed || strings.HasPrefix(h, "Content-Length:") || strings.HasPrefix(h, "Transfer-Encoding:")
		b.WriteString(h + "\r\n")
	}
	if !framed {
		fmt.Fprintf(&b, "Content-Length: %d\r\n", len(body))
	}
	b.WriteString("\r\n" + body)
	// The server may respond and close the connection before it has read a rejected body.
	go func() { _, _ = conn.Write(b.Bytes()) }()
	return r.readReply(conn, method)
}

func (r *testServer) dial() net.Conn {
	r.t.Helper()
	conn, err := r.dialContext(context.Background(), "tcp", r.addr)
	if err != nil {
		r.t.Fatal(err)
	}
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		r.t.Fatal(err)
	}
	return conn
}

func (r *testServer) readReply(conn io.Reader, method string) reply {
	r.t.Helper()
	res, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
	if err != nil {
		r.t.Fatalf("no response to %s: %v", method, err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return reply{status: res.StatusCode, header: res.Header, body: string(text), readErr: err, close: res.Close}
}

// eventually waits for a condition that becomes true after a response is sent.
func (r *testServer) eventually(what string, holds func() bool) {
	r.t.Helper()
	for deadline := time.Now().Add(10 * time.Second); !holds(); <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			r.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// waitIdle waits for all handlers to return, which happens after their responses, and checks that
// the budget has been released.
func (r *testServer) waitIdle() {
	r.t.Helper()
	r.eventually("all handlers end", func() bool { return r.api.inFlight.Load() == 0 })
	if held := r.api.budget.Held(); held != 0 && !r.holdsBudget {
		r.t.Errorf("%d bytes of the budget are still held", held)
	}
}

func (r *testServer) get(target string, headers ...string) reply {
	r.t.Helper()
	return r.do("GET", target, "", headers...)
}

func (r *testServer) put(target, body string, headers ...string) reply {
	r.t.Helper()
	return r.do("PUT", target, body, headers...)
}

// wantStatus fails the test unless the reply has the given status.
func (p reply) wantStatus(t testing.TB, status int) reply {
	t.Helper()
	if p.status != status {
		t.Fatalf("status %d, want %d; body %.300s", p.status, status, p.body)
	}
	return p
}

// wantProblem checks that the reply is a complete problem with the given status and code, and
// returns its body.
func (p reply) wantProblem(t testing.TB, status int, code string) map[string]any {
	t.Helper()
	p.wantStatus(t, status)
	if got := p.header.Get("Content-Type"); got != "application/problem+json" {
		t.Errorf("content type %q of a problem", got)
	}
	m := p.decodeJSON(t)
	if m["code"] != code || m["status"] != float64(status) || m["type"] != problemTypePrefix+code {
		t.Fatalf("problem %v, want code %s", m, code)
	}
	for _, name := range []string{"title", "detail", "request_id"} {
		if s, _ := m[name].(string); s == "" {
			t.Errorf("problem has no %s: %v", name, m)
		}
	}
	if m["request_id"] != p.header.Get("X-Request-Id") {
		t.Errorf("request id %v in the body, %q in the header", m["request_id"], p.header.Get("X-Request-Id"))
	}
	if (status == 429 || status == 503 || status == 507) != (p.header.Get("Retry-After") != "") && code != codeCold {
		t.Errorf("Retry-After %q with status %d", p.header.Get("Retry-After"), status)
	}
	return m
}

func (p reply) decodeJSON(t testing.TB) map[string]any {
	t.Helper()
	var m map[string]any
	if err := json.Unmarshal([]byte(p.body), &m); err != nil {
		t.Fatalf("%v in %.300s", err, p.body)
	}
	return m
}

// decodeInto strictly decodes the body into v.
func (p reply) decodeInto(t testing.TB, v any) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(p.body))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		t.Fatalf("%v in %.300s", err, p.body)
	}
}

// wantHeaders checks response headers, given as alternating names and values.
func (p reply) wantHeaders(t testing.TB, pairs ...string) reply {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := p.header.Get(pairs[i]); got != pairs[i+1] {
			t.Errorf("%s is %q, want %q", pairs[i], got, pairs[i+1])
		}
	}
	return p
}

// entryJSON is an entry in a list response.
type entryJSON struct {
	Seq         uint64  `json:"seq"`
	Time        string  `json:"time"`
	Op          string  `json:"op"`
	Key         *string `json:"key"`
	KeyB64      []byte  `json:"key_b64"`
	Value       *string `json:"value"`
	ValueB64    []byte  `json:"value_b64"`
	Size        uint64  `json:"size"`
	ContentType string  `json:"content_type"`
	Principal   string  `json:"principal"`
	LeafHash    string  `json:"leaf_hash"`
	Batch       struct {
		FirstSeq uint64 `json:"first_seq"`
		Count    uint64 `json:"count"`
	} `json:"batch,omitzero"`
}

func (e entryJSON) key() string {
	if e.Key != nil {
		return *e.Key
	}
	return string(e.KeyB64)
}

type listJSON struct {
	Entries []entryJSON `json:"entries"`
	Next    *string     `json:"next"`
}

func (p reply) decodeList(t testing.TB) listJSON {
	t.Helper()
	p.wantStatus(t, 200).wantHeaders(t, "Content-Type", "application/json")
	var l listJSON
	p.decodeInto(t, &l)
	if l.Entries == nil {
		t.Fatalf("entries is not a list: %s", p.body)
	}
	return l
}

func (p reply) decodeLines(t testing.TB) []entryJSON {
	t.Helper()
	p.wantStatus(t, 200).wantHeaders(t, "Content-Type", "application/x-ndjson")
	var out []entryJSON
	for line := range strings.Lines(p.body) {
		var e entryJSON
		reply{body: line}.decodeInto(t, &e)
		out = append(out, e)
	}
	return out
}

func keysOf(entries []entryJSON) string {
	var keys []string
	for _, e := range entries {
		keys = append(keys, e.key())
	}
	return strings.Join(keys, " ")
}

// claimBudget reserves n bytes of the budget.
func claimBudget(t *testing.T, api *API, n int64) *quota.Claim {
	t.Helper()
	c := api.budget.Claim()
	if !c.Grow(t.Context(), n) {
		t.Fatalf("cannot reserve %d bytes", n)
	}
	return &c
}
