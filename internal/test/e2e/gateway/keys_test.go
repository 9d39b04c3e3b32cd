package gateway

import (
	"context"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	server "github.com/scribe-ledger/scribe/internal/server/gateway"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const addOne = `{"op":"add","key":"shop/n","amount":"1"}`

func TestSpacesAroundAnIdempotencyKey(t *testing.T) {
	t.Parallel()
	g := startLedger(t).startGateway("shop")
	for _, id := range []string{"order ", "order ", "order", " order"} {
		g.call("batch", batchOf(id, addOne), 200, "balances.0=1", "committed=true")
	}
}

// useKeyOf replaces the access key file of the gateway "shop", and gives its caller the same key.
func (g *gateway) useKeyOf(l *ledger, name string) {
	g.secret = l.Secret(name)
	if err := os.Rename(e2e.SaveText(l.T, l.File("next"), g.secret), l.File("shop")); err != nil {
		l.T.Error(err)
	}
}

// wantRestart checks that the gateway rejects writes, and is not ready.
func (g *gateway) wantRestart() {
	g.T.Helper()
	for route, body := range map[string]string{
		"batch":    batchOf("later", addOne),
		"transfer": transfersOf(payment("later-1", 1), payment("later-2", 1)),
	} {
		detail := g.call(route, body, 503, "code=restart_required", "outcome_unknown=").Get("detail").String()
		if !strings.Contains(detail, "restart") || !strings.Contains(detail, "nothing was written") {
			g.T.Errorf("%s: the detail is %q", route, detail)
		}
	}
	if status, text := g.send("GET", "/readyz", ""); status != 503 {
		g.T.Fatalf("/readyz: status %d: %s", status, text)
	}
	if line := g.AwaitLine("not ready"); !strings.Contains(line, `\"shop\"`) {
		g.T.Errorf("the log does not name the first access key: %s", line)
	}
}

func TestAccessKeyWithAnotherNameStopsWrites(t *testing.T) {
	t.Parallel()
	for name, hasWritten := range map[string]bool{"before the first write": false, "after a write": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := startLedger(t)
			g := l.startGateway("shop")
			if hasWritten {
				g.call("batch", batchOf("1", put("shop/k", "v")), 200)
			}
			e2e.SaveText(t, l.File("first"), g.secret)
			g.useKeyOf(l, "alice")
			g.wantRestart()
			g.call("get", `{"keys":["shop/n","shop/ann"]}`, 200, "values.0.found=false", "values.1.found=false")

			g.useKeyOf(l, "first")
			g.wantRestart()
			l.startGateway("alice").call("batch", batchOf("later", addOne), 200, "balances.0=1")
		})
	}
}

func TestRetryIsNotSentUnderAnotherName(t *testing.T) {
	t.Parallel()
	for name, isApplied := range map[string]bool{"after a rejection": false, "after a lost response": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := startLedger(t)
			g := l.startGateway("shop")
			first, second := g.secret, l.Secret("alice")
			var once sync.Once
			g.proxy.intercept.Store(new(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
				if r.URL.Path != "/v1/batch" || r.Header.Get("Authorization") != "Bearer "+first {
					forward.ServeHTTP(w, r)
					return
				}
				if isApplied {
					forward.ServeHTTP(discardedResponse{}, r)
				}
				once.Do(func() {
					g.useKeyOf(l, "alice")
					g.send("POST", "/verified/get", "{}") // The gateway rereads the file for this caller.
				})
				if isApplied {
					w.WriteHeader(http.StatusBadGateway)
					return
				}
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusServiceUnavailable)
				w.Write([]byte(`{"type":"urn:scribe:problem:no_leader","code":"no_leader"}`))
			}))
			want := "1"
			if isApplied {
				g.call("batch", batchOf("1", addOne), 504, "code=outcome_unknown")
				want = "2"
			} else {
				g.call("batch", batchOf("1", addOne), 503, "code=restart_required", "outcome_unknown=")
			}
			g.secret = second
			g.wantRestart()
			l.startGateway("alice").call("batch", batchOf("2", addOne), 200, "balances.0="+want)
		})
	}
}

type discardedResponse struct{}

func (discardedResponse) Header() http.Header         { return http.Header{} }
func (discardedResponse) Write(b []byte) (int, error) { return len(b), nil }
func (discardedResponse) WriteHeader(int)             {}

func TestRotationCostsOneRequest(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	g := l.startGateway("shop")
	var lookups atomic.Int32
	g.proxy.intercept.Store(new(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		if r.URL.Path == "/v1/whoami" {
			lookups.Add(1)
		}
		forward.ServeHTTP(w, r)
	}))
	for rotations, overlap := range []string{"0s", "1h"} {
		l.MustRun("key", "rotate", "shop", "--overlap", overlap, "--to", l.File("shop"))
		g.secret = l.Secret("shop")
		for _, id := range []string{"a", "b", "c"} {
			g.call("batch", batchOf(id+overlap, addOne), 200)
		}
		if status, text := g.send("GET", "/readyz", ""); status != 200 {
			t.Errorf("/readyz: status %d: %s", status, text)
		}
		if got := int(lookups.Load()); got != rotations+1 {
			t.Errorf("%d lookups of the name after %d rotations", got, rotations+1)
		}
	}
}

func TestServeWithoutOptionsPinsTheName(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	var secret atomic.Value
	secret.Store(l.Secret("shop"))
	c, err := client.New([]string{l.Nodes[0].URL("")}, client.Options{
		VerifierFiles: []string{l.verifier},
		Credentials:   client.CredentialSource{Key: func(bool) string { return secret.Load().(string) }},
	})
	testkit.NoError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	served := make(chan error)
	go func() { served <- server.Serve(ctx, listener, c, server.Options{}) }()

	g := &gateway{Process: &e2e.Process{T: t, Addr: listener.Addr().String()}, http: &http.Client{Transport: &http.Transport{}}}
	g.loadDocument()
	secret.Store(l.Secret("alice"))
	g.call("batch", batchOf("1", addOne), 503, "code=restart_required")
	stop()
	testkit.NoError(t, <-served)
}
