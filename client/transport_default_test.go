package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/httppool"
)

// startServer starts s, with or without TLS, and returns the TLS settings that a client needs.
func startServer(t *testing.T, s *httptest.Server, isTLS bool) *tls.Config {
	t.Cleanup(s.Close)
	if !isTLS {
		s.Start()
		return nil
	}
	s.StartTLS()
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	// With a session cache, the server sends tickets that no request has asked for.
	return &tls.Config{RootCAs: roots, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
}

// newTestClient returns a client whose connections and probes end with the test.
func newTestClient(t *testing.T, endpoints []string, o Options) *Client {
	t.Helper()
	c, err := New(endpoints, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

func respondWithReceipt(w http.ResponseWriter) {
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, receiptJSON)
}

// A fickleServer records the writes that it receives, and closes each idle connection at a random moment.
type fickleServer struct {
	mu       sync.Mutex
	random   *rand.Rand
	received map[string]int // by idempotency key
	closed   atomic.Int32
}

func (s *fickleServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return
	}
	s.mu.Lock()
	s.received[r.Header.Get("Idempotency-Key")]++
	s.mu.Unlock()
	respondWithReceipt(w)
}

func (s *fickleServer) randomDelay() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Duration(s.random.IntN(2000)) * time.Microsecond
}

// closeIdle is an http.Server.ConnState. The next request may have begun when the connection closes.
func (s *fickleServer) closeIdle(conn net.Conn, state http.ConnState) {
	if state == http.StateIdle {
		time.AfterFunc(s.randomDelay(), func() {
			if conn.Close() == nil {
				s.closed.Add(1)
			}
		})
	}
}

// Without retries, a write reaches the server at most once, and one that has reached it either succeeds or
// has an unknown outcome. With retries, every write succeeds.
func TestServerClosesIdleConnections(t *testing.T) {
	for _, isTLS := range []bool{false, true} {
		fickle := &fickleServer{random: rand.New(rand.NewPCG(1, 2)), received: map[string]int{}}
		s := httptest.NewUnstartedServer(fickle)
		s.Config.ConnState = fickle.closeIdle
		config := startServer(t, s, isTLS)
		once := newTestClient(t, []string{s.URL}, Options{TLS: config, NoSharing: true, Rounds: 1})
		retrying := newTestClient(t, []string{s.URL}, Options{TLS: config, NoSharing: true, Rounds: 50, MaxBackoff: 1, MinBackoff: 1})
		var callers sync.WaitGroup
		for caller := range 4 {
			callers.Go(func() {
				for i := range 40 {
					key := fmt.Sprint(caller, "-", i)
					time.Sleep(fickle.randomDelay())
					_, err := once.Put(t.Context(), "a", []byte("v"), PutOptions{IdempotencyKey: key})
					fickle.mu.Lock()
					received := fickle.received[key]
					fickle.mu.Unlock()
					mayBeApplied := err == nil || errors.As(err, new(*OutcomeUnknownError))
					if received > 1 || (received == 1 && !mayBeApplied) || (received == 0 && err == nil) {
						t.Errorf("TLS %v: the write %s was received %d times, and returned %v", isTLS, key, received, err)
					}
					if _, err := retrying.Put(t.Context(), "a", []byte("v"), PutOptions{}); err != nil {
						t.Errorf("TLS %v: with retries: %v", isTLS, err)
					}
				}
			})
		}
		callers.Wait()
		if fickle.closed.Load() == 0 {
			t.Errorf("TLS %v: the server closed no connection", isTLS)
		}
	}
}

func TestWrittenRequestHasUnknownOutcome(t *testing.T) {
	for _, isTLS := range []bool{false, true} {
		for _, size := range []int{0, httppool.MaxBodyBytes, httppool.MaxBodyBytes + 1} {
			var received atomic.Int32
			s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if body, err := io.ReadAll(r.Body); err != nil || len(body) != size {
					t.Errorf("received %d of %d bytes: %v", len(body), size, err)
				}
				if received.Add(1) == 2 {
					panic(http.ErrAbortHandler)
				}
				respondWithReceipt(w)
			}))
			config := startServer(t, s, isTLS)
			c := newTestClient(t, []string{s.URL}, Options{TLS: config, Rounds: 1})
			if _, err := c.Put(t.Context(), "a", make([]byte, size), PutOptions{}); err != nil {
				t.Fatal(err)
			}
			_, err := c.Put(t.Context(), "a", make([]byte, size), PutOptions{})
			if !errors.As(err, new(*OutcomeUnknownError)) || received.Load() != 2 {
				t.Errorf("TLS %v, %d bytes: %v, after %d requests", isTLS, size, err, received.Load())
			}
		}
	}
}

func TestOnlySmallRequestsUseThePool(t *testing.T) {
	c := newTestClient(t, nil, Options{})
	traced := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{})
	for name, tc := range map[string]struct {
		client *Client
		ctx    context.Context
		call   call
		want   bool
	}{
		"a small request":    {c, t.Context(), call{body: make([]byte, httppool.MaxBodyBytes)}, true},
		"a large request":    {c, t.Context(), call{body: make([]byte, httppool.MaxBodyBytes+1)}, false},
		"a download":         {c, t.Context(), call{unread: true}, false},
		"an upload":          {c, t.Context(), call{upload: &upload{}}, false},
		"a caller's trace":   {c, traced, call{}, false},
		"a custom transport": {newTestClient(t, nil, Options{HTTPClient: &http.Client{}}), t.Context(), call{}, false},
		"HTTP/2":             {newTestClient(t, nil, Options{TLS: &tls.Config{NextProtos: []string{"h2"}}}), t.Context(), call{}, false},
	} {
		req := httptest.NewRequestWithContext(tc.ctx, http.MethodPut, DefaultEndpoint, strings.NewReader(string(tc.call.body)))
		if len(tc.call.body) == 0 {
			req.Body = nil
		}
		want := tc.want && usesPool
		if got := tc.client.poolFor(req, &tc.call) != nil; got != want {
			t.Errorf("%s: uses the pool: %v, want %v", name, got, want)
		}
	}
}

func TestInvalidHeaderIsNotSent(t *testing.T) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("received a request with %v", r.Header)
	}))
	startServer(t, s, false)
	for _, header := range []http.Header{{"X-A": {"b\r\nX-C: d"}}, {"X A": {"b"}}} {
		c := newTestClient(t, []string{s.URL}, Options{Header: header, Rounds: 1})
		if err := c.Ping(t.Context()); err == nil || !strings.Contains(err.Error(), "invalid header") {
			t.Errorf("%v: %v", header, err)
		}
	}
}
