//go:build sdk

package sdk

import (
	"bytes"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A gateway is an HTTP server in front of a node, for clients in other processes. It passes one
// request at a time to its transport, and closes the connection if that fails.
type gateway struct {
	url       string
	mu        sync.Mutex // held during a round trip
	transport http.RoundTripper
	// jsonOnly, if set before the first request, makes the gateway decline state proofs like an
	// archive. Clients then use the JSON proofs.
	jsonOnly bool
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func startGateway(t *testing.T, node *e2e.Process) *gateway {
	g := &gateway{transport: http.DefaultTransport}
	server := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "http", node.Addr, ""
			r.Out.Header.Set("Accept-Encoding", "identity")
		},
		Transport: testkit.ProxyTransport{Next: roundTripFunc(func(r *http.Request) (*http.Response, error) {
			if r.Body == nil {
				r.Body = http.NoBody
			}
			g.mu.Lock()
			defer g.mu.Unlock()
			if g.jsonOnly && (r.URL.Path == "/v1/proof/state" || r.Method == http.MethodGet && r.URL.Query().Has("view")) {
				return &http.Response{StatusCode: http.StatusConflict, Header: http.Header{}, Body: http.NoBody}, nil
			}
			return g.transport.RoundTrip(r)
		})},
		FlushInterval: -1,
		ErrorHandler:  func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
		ErrorLog:      log.New(io.Discard, "", 0),
	})
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	g.url = server.URL
	return g
}

func (g *gateway) use(transport http.RoundTripper) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.transport = transport
}

var errLost = errors.New("the gateway lost the response")

// isWrite reports whether r is a request that appends entries.
func isWrite(r *http.Request) bool {
	return r.Method == http.MethodPut || r.Method == http.MethodDelete || r.URL.Path == "/v1/batch" || r.URL.Path == "/v1/stream"
}

// loseResponses forwards all requests, but loses the responses to the first n writes. If midway is
// set, the first half of each body arrives.
func loseResponses(n int, midway bool) roundTripFunc {
	return func(r *http.Request) (*http.Response, error) {
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err != nil || !isWrite(r) || n == 0 {
			return resp, err
		}
		n--
		body, _ := io.ReadAll(resp.Body) // The response is lost either way.
		if resp.Body.Close(); !midway {
			return nil, errLost
		}
		resp.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body[:len(body)/2]), iotest.ErrReader(errLost)))
		return resp, nil
	}
}
