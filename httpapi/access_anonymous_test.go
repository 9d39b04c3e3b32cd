package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// newHTTP2Client returns a client with its own HTTP/2 connection.
func newHTTP2Client(t *testing.T, pipes *servertest.Pipes) *http.Client {
	transport := &http.Transport{Protocols: new(http.Protocols),
		DialContext: pipes.DialContext}
	transport.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// withheldBodies returns requests that announce a body and end without it.
func withheldBodies(lines ...string) (requests []string) {
	for _, line := range lines {
		for _, framing := range []string{"Content-Length: 10", "Transfer-Encoding: chunked", "Content-Length: 10\r\nExpect: 100-continue"} {
			requests = append(requests, line+" HTTP/1.1\r\nHost: x\r\n"+framing+"\r\n\r\n")
		}
	}
	return requests
}

func TestWithheldBodyTimesOut(t *testing.T) {
	for _, protected := range []bool{false, true} {
		for _, request := range withheldBodies("GET /livez", "GET /health", "POST /v1/batch", "PUT /a", "DELETE /a", "GET /no/route", "OPTIONS *",
			"GET /v1/range", "GET /metrics/prometheus", "POST /v1/admin/seal", "POST /v1/stream", "GET /v1/admin/debug/log") {
			synctest.Test(t, func(t *testing.T) {
				m := newModel()
				if protected {
					protectModel(t, m)
				}
				conn := servertest.Serve(t, New(Options{Backend: serving(m)}).Port(httpserver.Options{})).Dial()
				_, _ = io.WriteString(conn, request)
				_ = conn.SetDeadline(time.Now().Add(25 * time.Second))
				if got, err := io.ReadAll(conn); err != nil {
					t.Errorf("protected %v: %q keeps its connection after %.40q", protected, request, got)
				}
				time.Sleep(time.Second) // net/http lingers
			})
		}
	}
}

// http2Get is a connection preface that gives streams no flow control window, followed by a request
// for / that announces a body.
const http2Get = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + "\x00\x00\x06\x04\x00\x00\x00\x00\x00" + "\x00\x04\x00\x00\x00\x00" +
	"\x00\x00\x06\x01\x04\x00\x00\x00\x01" + "\x82\x86\x84\x01\x01x"

// TestAnonymousCallersCannotHoldSlots checks that a client with an access key gets a slot long
// before the requests that occupy all of them time out.
func TestAnonymousCallersCannotHoldSlots(t *testing.T) {
	for _, request := range append(withheldBodies("GET /livez", "POST /v1/batch", "PUT /a", "GET /no/route"), "", "GET /", http2Get,
		"GET /a HTTP/1.1\r\nHost: x\r\n\r\n", "GET /health HTTP/1.1\r\nHost: x\r\n\r\n") {
		for _, reads := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				m := newModel()
				ring := protectModel(t, m)
				pipes := servertest.Serve(t, New(Options{Backend: serving(m)}).Port(httpserver.Options{MaxConns: 4}))
				for range 4 {
					conn := pipes.Dial()
					go io.WriteString(conn, request)
					if reads {
						go io.Copy(io.Discard, conn)
					}
					synctest.Wait()
				}
				time.Sleep(time.Second)
				if got := pipes.Exchange([]byte(rawRequest("PUT", "/a", bearer(ring["writer"]), "v")), 1500); !strings.HasPrefix(got, "HTTP/1.1 201") {
					t.Errorf("after %q (reads: %v), a client gets %.40q", request, reads, got)
				}
				time.Sleep(time.Second) // net/http lingers
			})
		}
	}
}

func TestUnreadHTTP2ConnectionTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := servertest.Serve(t, New(Options{Backend: serving(newModel())}).Port(httpserver.Options{})).Dial()
		_, _ = io.WriteString(conn, http2Get)
		time.Sleep(time.Minute)
		if n, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the connection is open: %d, %v", n, err)
		}
	})
}

// keylessBackend does not know the access keys.
type keylessBackend struct{ *model }

func (keylessBackend) Access() (*access.Table, error) {
	return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "no leader"}
}

func TestRejectionsDoNotFloodLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		api := New(Options{Backend: serving(keylessBackend{newModel()}),
			Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
		for range 2000 {
			doRequest(api, "GET /v1/kv/a", "", "Traceparent: "+strings.Repeat("0", 8000)).wantStatus(t, 503)
		}
		api.logs.reportSuppressed()
		lines := strings.Count(log.String(), "\n")
		if want := fmt.Sprintf(`source="anonymous requests" count=%d`, 2*2000-(lines-1)); lines > 250 || log.Len() > 100_000 || !strings.Contains(log.String(), want) {
			t.Errorf("%d lines, %d bytes, want a line with %s", lines, log.Len(), want)
		}
	})
}

func TestRejectedBodyKeepsHTTP2Connection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := New(Options{Backend: serving(newModel()), MaxValueBytes: 10})
		client := newHTTP2Client(t, servertest.Serve(t, api.Port(httpserver.Options{})))
		connections := 0
		ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
			if !info.Reused {
				connections++
			}
		}})
		for range 3 {
			req, _ := http.NewRequestWithContext(ctx, http.MethodPut, "http://localhost/v1/kv/a", strings.NewReader("eleven bytes"))
			resp, err := client.Do(req)
			if err != nil || resp.StatusCode != http.StatusRequestEntityTooLarge {
				t.Fatal(resp, err)
			}
			resp.Body.Close()
			synctest.Wait()
		}
		if connections != 1 {
			t.Errorf("%d connections", connections)
		}
	})
}
