package httpapi

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
)

func rawRequest(method, target, field, body string) string {
	return fmt.Sprintf("%s %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n%s\r\n\r\n%s", method, target, len(body), field, body)
}

// FuzzBothWays checks that the key and proof handlers return identical bytes through the port's fast path and
// through net/http.
func FuzzBothWays(f *testing.F) {
	for _, target := range []string{"/v1/kv/a", "/a", "/a?seq=0", "/a?seq=x&other", "/v1/kv/", "/v1/kv/%00/..", "/v1/kv/" + strings.Repeat("%01", 900),
		"/v1/erasable/a", "/verify/a", "/v1/proof/latest/a?tail=1&value=1", "/v1/proof/consistency?from=1",
		"/livez", "/checkpoint/key"} {
		for i, field := range []string{"Accept: */*", `If-None-Match: "0"`, `If-Match: "7"`, "Range: bytes=1-2", "Range: bytes=99999-",
			"Content-Type: text/html", "Content-Encoding: gzip", "Idempotency-Key: k", "X-Request-Id: mine", "Origin: https://a.example",
			"X-Scribe-Subject: ann", "X-Scribe-Subject:"} {
			f.Add(target, field, []uint16{0, 5, netBuffer, netBuffer + 1}[(i+len(target))%4])
		}
	}
	isCommonPath := New(Options{Backend: serving(newModel())}).isCommonPath
	f.Fuzz(func(t *testing.T, target, field string, size uint16) {
		if path, _, _ := strings.Cut(target, "?"); !isCommonPath(path) || strings.Contains(target+field, "\n") {
			return
		}
		sent := rawRequest("PUT", "/a", "Accept: */*", "first")
		for _, method := range []string{"GET", "PUT", "GET", "HEAD", "DELETE", "GET"} {
			sent += rawRequest(method, target, field, map[string]string{"PUT": strings.Repeat("v", int(size))}[method])
		}
		through := func(server func(*API) servertest.Server) (responses string) {
			synctest.Test(t, func(t *testing.T) {
				responses = servertest.Serve(t, server(New(Options{Backend: serving(newModel())}))).Exchange([]byte(sent), 1500)
			})
			return responses
		}
		got := through(func(a *API) servertest.Server { return a.Port(httpserver.Options{}) })
		if want := through(func(a *API) servertest.Server { return a.Server() }); got != want || !strings.HasPrefix(got, "HTTP/1.1 201") {
			t.Errorf(" got %q\nwant %q", got, want)
		}
	})
}

// TestConnectionLimit checks that a write on an excess connection is rejected with the setting to
// raise, and that probes are still served.
func TestConnectionLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		pipes := servertest.Serve(t, New(Options{Backend: serving(m)}).Port(httpserver.Options{MaxConns: 1}))
		_, _ = io.WriteString(pipes.Dial(), rawRequest("GET", "/a", "Never: read", ""))
		synctest.Wait()
		got := pipes.Exchange([]byte(rawRequest("PUT", "/a", "Accept: */*", "b")), 1500)
		if !strings.HasPrefix(got, "HTTP/1.1 503") || !strings.Contains(got, "limits.max_connections") || m.NextSeq() != 0 {
			t.Errorf("%d entries, response %q", m.NextSeq(), got)
		}
		if got := pipes.Exchange([]byte(rawRequest("GET", "/livez", "Accept: */*", "")), 1500); !strings.HasPrefix(got, "HTTP/1.1 200") {
			t.Errorf("the probe gets %q", got)
		}
	})
}

func TestMaxIdleTimeout(t *testing.T) {
	if got := New(Options{Backend: serving(newModel()), IdleTimeout: 24 * time.Hour}).Server().IdleTimeout; got != 24*time.Hour {
		t.Errorf("idle connections are kept for %v", got)
	}
}
