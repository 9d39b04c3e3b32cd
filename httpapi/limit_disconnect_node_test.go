package httpapi_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// closedDetail is in the problem of a read whose client has closed its side of the connection.
const closedDetail = "the client has closed its side"

// A departure is how a client sends a request and then leaves. A route that is common uses the fast
// path with HTTP/1.1, unless isGeneral is set.
type departure struct {
	protocol    string
	isTLS       bool
	isGeneral   bool // a header moves the connection to net/http
	isPipelined bool // another request arrives while the first one waits
	isHalf      bool // the client closes only its sending side, and reads the response
}

func departures() map[string]departure {
	return map[string]departure{
		"close":                         {protocol: "HTTP/1.1"},
		"half-close":                    {protocol: "HTTP/1.1", isHalf: true},
		"pipelined":                     {protocol: "HTTP/1.1", isPipelined: true},
		"TLS pipelined half-close":      {protocol: "HTTP/1.1", isTLS: true, isPipelined: true, isHalf: true},
		"net/http pipelined half-close": {protocol: "HTTP/1.1", isGeneral: true, isPipelined: true, isHalf: true},
		"net/http TLS pipelined":        {protocol: "HTTP/1.1", isGeneral: true, isTLS: true, isPipelined: true},
		"HTTP/1.0 half-close":           {protocol: "HTTP/1.0", isHalf: true},
		"HTTP/1.0 TLS":                  {protocol: "HTTP/1.0", isTLS: true},
		"HTTP/2":                        {protocol: "HTTP/2"},
		"HTTP/2 TLS":                    {protocol: "HTTP/2", isTLS: true},
	}
}

// A departingClients is an API on a loopback port, and the clients that will leave it.
type departingClients struct {
	departure
	t         *testing.T
	api       *httpapi.API
	addr      string
	clientTLS *tls.Config // nil without TLS

	requests []*http.Request
	conns    []net.Conn     // one for each request
	pending  sync.WaitGroup // the calls of HTTP/2
}

func (d departure) listen(t *testing.T, backend *httpapi.Backend) *departingClients {
	// No timeout can end a request in its client's place.
	api := httpapi.New(httpapi.Options{Backend: httpapi.Always(backend), RequestTimeout: time.Hour, HeaderTimeout: time.Hour})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	c := &departingClients{departure: d, t: t, api: api, addr: listener.Addr().String()}

	var opt httpserver.Options
	if d.isTLS {
		issuer := httptest.NewTLSServer(nil)
		issuer.Close()
		opt.TLS = &tls.Config{Certificates: issuer.TLS.Certificates, NextProtos: []string{"h2"}}
		c.clientTLS = issuer.Client().Transport.(*http.Transport).TLSClientConfig
	}

	port := api.Port(opt)
	c.pending.Go(func() { _ = port.Serve(listener) })
	t.Cleanup(func() {
		_ = port.Close()
		c.pending.Wait()
	})
	return c
}

// send sends a request on a new connection.
func (c *departingClients) send(r *http.Request) {
	conn, err := net.Dial("tcp", c.addr)
	testkit.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	if c.isTLS {
		config := &tls.Config{RootCAs: c.clientTLS.RootCAs, ServerName: "127.0.0.1"}
		if c.protocol == "HTTP/2" {
			config.NextProtos = []string{"h2"}
		}
		conn = tls.Client(conn, config)
	}
	c.requests, c.conns = append(c.requests, r), append(c.conns, conn)

	if c.protocol == "HTTP/2" {
		c.pending.Go(func() { callOverHTTP2(conn, r) })
		return
	}
	if c.isGeneral {
		r.Header.Set("Pragma", "no-cache")
	}
	var text bytes.Buffer
	testkit.NoError(c.t, r.Write(&text))
	_, err = io.WriteString(conn, strings.Replace(text.String(), "HTTP/1.1", c.protocol, 1))
	testkit.NoError(c.t, err)
}

// callOverHTTP2 sends r on conn, and reads until conn is closed. TLS, if any, is part of conn.
func callOverHTTP2(conn net.Conn, r *http.Request) {
	transport := &http.Transport{Protocols: new(http.Protocols),
		DialContext: func(context.Context, string, string) (net.Conn, error) { return struct{ net.Conn }{conn}, nil }}
	transport.Protocols.SetUnencryptedHTTP2(true)
	if response, err := transport.RoundTrip(r); err == nil {
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
	}
}

func (c *departingClients) awaitInFlight(n int) {
	c.t.Helper()
	testkit.Await(c.t, "the expected requests are being served", func() bool { return c.api.InFlight() == n })
}

// leave closes the connections once all requests are being served, and checks that those end.
func (c *departingClients) leave() {
	c.awaitInFlight(len(c.conns))
	for _, conn := range c.conns {
		if c.isPipelined {
			_, err := io.WriteString(conn, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
			testkit.NoError(c.t, err)
		}
		if c.isHalf {
			testkit.NoError(c.t, conn.(interface{ CloseWrite() error }).CloseWrite())
		} else {
			_ = conn.Close() // TLS cannot announce it if the server was faster.
		}
	}
	c.awaitInFlight(0)

	for i, conn := range c.conns {
		if c.isHalf {
			c.expectStatus(c.requests[i], bufio.NewReader(conn))
		}
	}
}

// expectStatus checks that a half-closed client is told why its read has stopped.
func (c *departingClients) expectStatus(r *http.Request, from *bufio.Reader) {
	response, err := http.ReadResponse(from, r)
	if err != nil {
		c.t.Errorf("%s %s has no response: %v", r.Method, r.URL, err)
		return
	}
	body, err := io.ReadAll(response.Body)
	// A watch has sent its status before it reads, and reports the reason in its last event.
	hasStatus := response.StatusCode == 503 || (r.URL.Path == "/v1/watch" && bytes.Contains(body, []byte(`"status":503`)))
	hasReason := r.Method == http.MethodHead || bytes.Contains(body, []byte(closedDetail))
	if err != nil || !hasStatus || !hasReason {
		c.t.Errorf("%s %s: status %d, %v: %.300s", r.Method, r.URL, response.StatusCode, err, body)
	}

	if !c.isPipelined {
		return
	}
	if next, err := http.ReadResponse(from, nil); err != nil || next.StatusCode != 200 {
		c.t.Errorf("the request after %s %s: %v, %v", r.Method, r.URL, next, err)
	}
}

// forAllDepartures runs check concurrently, because the server takes a moment to notice each
// departure.
func forAllDepartures(t *testing.T, backend *httpapi.Backend, check func(*departingClients)) {
	var running sync.WaitGroup
	for name, d := range departures() {
		running.Go(func() {
			t.Run(name, func(t *testing.T) { check(d.listen(t, backend)) })
		})
	}
	running.Wait()
}

// spellings returns r, and the same read as a HEAD and with the short form of its key.
func (r coldRequest) spellings() []coldRequest {
	all := []coldRequest{r}
	add := func(text string) {
		r.text = text
		all = append(all, r)
	}
	target, isGet := strings.CutPrefix(r.text, "GET ")
	// A HEAD of a watch or of a large value reads no entry or value.
	if isGet && !strings.HasPrefix(target, "/v1/watch") && !strings.HasSuffix(target, "large") {
		add("HEAD " + target)
	}
	if key, isKey := strings.CutPrefix(target, "/v1/kv/"); isKey {
		add("GET /" + strings.ReplaceAll(key, "/", "%2F"))
	}
	return all
}

// checkConnections checks, with every protocol, that the requests that pick selects stop when their
// clients leave. They wait for their callers' shares, and so must never reach the store.
func (f *coldFixture) checkConnections(t *testing.T, backend *httpapi.Backend, pick func(routeReads) []string) {
	f.store.reads.Store(0)
	forAllDepartures(t, backend, func(c *departingClients) {
		defer c.api.TakeColdShare("root")()
		defer c.api.TakeColdShare("app")()
		for _, r := range f.requests(c.t, c.api, pick) {
			for _, spelling := range r.spellings() {
				c.send(spelling.build())
			}
		}
		c.leave()
	})
	if reads := f.store.reads.Load(); reads > 0 {
		t.Errorf("%d reads for clients that left while they waited", reads)
	}
}

// A hangingStore holds reads until they are canceled, while isHanging is set.
type hangingStore struct {
	objstore.Store
	isHanging atomic.Bool
}

func (s *hangingStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if s.isHanging.Load() && key != objstore.OwnerName {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.Store.Get(ctx, key, off, n)
}

func TestReadOfTheKeyStoreStopsWithItsClient(t *testing.T) {
	keyStore := new(hangingStore)
	n := startNode(t, func(o *node.Options, _ *httpapi.Options) {
		keyStore.Store, o.KeyStore.Objects = o.KeyStore.Objects, keyStore
	})
	root := n.as("root", "admin", "")
	root.put("ann", "v", "ann")
	n.node.Subjects().ForgetAll()
	keyStore.isHanging.Store(true)

	forAllDepartures(t, wiring.NewBackend(n.node), func(c *departingClients) {
		for _, text := range []string{"GET /v1/kv/ann", "GET /v1/range?prefix=ann", `POST /v1/get {"keys":["ann"]}`} {
			c.send(nodetest.NewServerRequest(c.t, "http://localhost", root.secret, text))
		}
		c.leave()
	})
}

// TestHalfClosedClientGetsTheRestOfAValue closes the sending side after the status, when it is too
// late for another one.
func TestHalfClosedClientGetsTheRestOfAValue(t *testing.T) {
	f := startColdFixture(t, -1, false)
	api := httpapi.New(httpapi.Options{Backend: httpapi.Always(wiring.NewBackend(f.root.node))})
	ctx, closeSendingSide := context.WithCancel(t.Context())
	defer closeSendingSide()

	response := httptest.NewRecorder()
	request := nodetest.NewServerRequest(t, "http://localhost", f.root.secret, "GET /v1/kv/t/old/large")
	api.ServeHTTP(notifyingRecorder{response, closeSendingSide}, request.WithContext(ctx))
	if response.Code != 200 || response.Body.Len() < 600<<10 {
		t.Errorf("status %d, with %d bytes", response.Code, response.Body.Len())
	}
}

func TestAbandonedReadCountsAsAborted(t *testing.T) {
	f := startColdFixture(t, -1, false)
	registry := prometheus.NewRegistry()
	api := httpapi.New(httpapi.Options{Backend: httpapi.Always(wiring.NewBackend(f.root.node)), Registerer: registry, Gatherer: registry})
	closed, closeSendingSide := context.WithCancel(t.Context())
	closeSendingSide()

	read := nodetest.NewServerRequest(t, "http://localhost", f.root.secret, "GET /v1/kv/t/old/large")
	api.ServeHTTP(httptest.NewRecorder(), read.WithContext(closed))

	metrics := httptest.NewRecorder()
	api.ServeHTTP(metrics, nodetest.NewServerRequest(t, "http://localhost", f.root.secret, "GET /metrics/prometheus"))
	if !regexp.MustCompile(`code="aborted",method="GET".* 1\n`).Match(metrics.Body.Bytes()) {
		t.Errorf("no request was counted as aborted:\n%s", metrics.Body)
	}
}

// failingReads fails every Peek and Get.
type failingReads struct {
	httpapi.EntryReader
	err error
}

func (r failingReads) Get([]byte, ledger.Selector) (*ledger.Entry, error)  { return nil, r.err }
func (r failingReads) Peek([]byte, ledger.Selector) (*ledger.Entry, error) { return nil, r.err }

// The node ends a canceled wait as if it had timed out.
func TestWaitInTheNodeIsBlamedOnlyOnAClientThatHasLeft(t *testing.T) {
	n := startNode(t)
	root := n.as("root", "admin", "")
	closed, closeSendingSide := context.WithCancel(t.Context())
	closeSendingSide()

	for _, c := range []struct {
		client context.Context
		cause  nodeapi.Condition
		want   string
	}{{closed, "", closedDetail}, {t.Context(), "", "the node's reason"}, {closed, condition.Corrupt, "the node's reason"}} {
		failure := &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "the node's reason", Cause: c.cause}
		backend := wrapReads(wiring.NewBackend(n.node), func(r httpapi.EntryReader) httpapi.EntryReader { return failingReads{r, failure} })

		response := httptest.NewRecorder()
		read := nodetest.NewServerRequest(t, "http://localhost", root.secret, "GET /v1/kv/a?consistency=stale")
		httpapi.New(httpapi.Options{Backend: httpapi.Always(backend)}).ServeHTTP(response, read.WithContext(c.client))
		if response.Code != 503 || !strings.Contains(response.Body.String(), c.want) {
			t.Errorf("status %d: %s, want %q", response.Code, response.Body, c.want)
		}
	}
}

type notifyingRecorder struct {
	*httptest.ResponseRecorder
	onStatus func()
}

func (r notifyingRecorder) WriteHeader(status int) {
	r.ResponseRecorder.WriteHeader(status)
	r.onStatus()
}

// TestEveryReadRouteAnswersAHalfClosedClient includes the routes that do not read evicted segments.
func TestEveryReadRouteAnswersAHalfClosedClient(t *testing.T) {
	n := startNode(t)
	root := n.as("root", "admin", "")
	root.put("ann", "v", "ann")
	api := httpapi.New(httpapi.Options{Backend: httpapi.Always(wiring.NewBackend(n.node))})
	closed, closeSendingSide := context.WithCancel(t.Context())
	closeSendingSide()

	for _, pattern := range slices.DeleteFunc(httpapi.ReadRoutes(), func(p string) bool { return p == "*" }) {
		t.Run(pattern, func(t *testing.T) {
			response := httptest.NewRecorder()
			defer func() {
				fault, _ := recover().(error)
				isEmpty := response.Body.Len() == 0 && response.Code != http.StatusNoContent
				if isEmpty || errors.Is(fault, http.ErrAbortHandler) {
					t.Errorf("status %d, with %d bytes: %v", response.Code, response.Body.Len(), fault)
				}
			}()
			request := nodetest.NewServerRequest(t, "http://localhost", root.secret, pattern)
			api.ServeHTTP(response, request.WithContext(closed))
		})
	}
}

// A closingRecorder is the response to a client that closes its side once it has the status.
type closingRecorder struct {
	notifyingRecorder
	hasGone bool // the connection is reset by the first flush
	isReset bool
}

func (r *closingRecorder) FlushError() error {
	if r.isReset {
		return net.ErrClosed
	}
	r.isReset = r.hasGone
	return nil
}

func TestClientClosesAfterTheStatus(t *testing.T) {
	const entries, list = 40, "GET /v1/entries"
	root := startColdFixture(t, -1, false).root
	api := httpapi.New(httpapi.Options{Backend: httpapi.Always(wiring.NewBackend(root.node))})
	for i := range entries {
		put := fmt.Sprintf("PUT /v1/kv/long/%d %s", i, strings.Repeat("v", 8<<10))
		api.ServeHTTP(httptest.NewRecorder(), nodetest.NewServerRequest(t, "http://localhost", root.secret, put))
	}

	for name, c := range map[string]struct {
		request                    string
		hasGone, isHTTP2, isCutOff bool
	}{
		"half-closed list":          {request: list},
		"half-closed range":         {request: "GET /v1/range"},
		"half-closed backup":        {request: "POST /v1/admin/backup"},
		"half-closed filtered list": {request: list + "?prefix=long/", isCutOff: true},
		"closed list":               {request: list, hasGone: true, isCutOff: true},
		"canceled HTTP/2 list":      {request: list, isHTTP2: true, isCutOff: true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, closeSendingSide := context.WithCancel(t.Context())
			defer closeSendingSide()
			request := nodetest.NewServerRequest(t, "http://localhost", root.secret, c.request).WithContext(ctx)
			request.Header.Set("Accept", "application/x-ndjson")
			if c.isHTTP2 {
				request.ProtoMajor = 2
			}
			response := &closingRecorder{notifyingRecorder: notifyingRecorder{httptest.NewRecorder(), closeSendingSide}, hasGone: c.hasGone}

			defer func() {
				fault := recover()
				isAborted := fault == http.ErrAbortHandler
				body := response.Body.String()
				hasTarEnd := strings.HasSuffix(body, strings.Repeat("\x00", 1024))
				// A backup has an error file in place of each segment that could not be read.
				hasAllSegments := hasTarEnd && !strings.Contains(body, context.Canceled.Error())
				isComplete := hasAllSegments || strings.Count(body, `"long/`) == entries
				if response.Code != 200 || isAborted != c.isCutOff || isComplete == c.isCutOff {
					t.Errorf("status %d, with %d bytes: %v: %.300q", response.Code, len(body), fault, body)
				}
			}()
			api.ServeHTTP(response, request)
		})
	}
}
