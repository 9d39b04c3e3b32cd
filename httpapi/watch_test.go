package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// liveRequest is a request whose response is read as it arrives.
type liveRequest struct {
	t      testing.TB
	conn   net.Conn
	header http.Header
	body   *bufio.Reader
}

func (r *testServer) open(request string, headers ...string) *liveRequest {
	r.t.Helper()
	conn := r.dial()
	r.t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "%s HTTP/1.1\r\n%s\r\n\r\n", request, strings.Join(append(headers, "Host: x"), "\r\n"))
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || resp.StatusCode != 200 {
		r.t.Fatalf("%s: %+v, %v", request, resp, err)
	}
	return &liveRequest{r.t, conn, resp.Header, bufio.NewReader(resp.Body)}
}

// expectLines reads one line for each pattern, skipping empty lines.
func (l *liveRequest) expectLines(patterns ...string) *liveRequest {
	l.t.Helper()
	for len(patterns) > 0 {
		line, err := l.body.ReadString('\n')
		if line == "\n" && patterns[0] != "^$" {
			continue
		}
		if err != nil || !regexp.MustCompile(patterns[0]).MatchString(strings.TrimSuffix(line, "\n")) {
			l.t.Fatalf("%.300q does not match %s: %v", line, patterns[0], err)
		}
		patterns = patterns[1:]
	}
	return l
}

func (l *liveRequest) expectEnd() {
	l.t.Helper()
	if rest, err := io.ReadAll(l.body); err != nil || len(rest) > 0 {
		l.t.Fatalf("data after the end: %.300q, %v", rest, err)
	}
}

const asLines = "Accept: " + mediaNDJSON

func TestWatch(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("a/1", "one\ntwo")
	r.model.put("b/1", "other")
	events := r.open("GET /v1/watch?from=0&prefix=a/").expectLines(`^id:start$`, `^$`,
		`^id: 0$`, `^event: entry$`, `^data: {"seq":0,.*"one\\ntwo".*}$`, `^$`, `^id:0-[0-9a-f]{16}$`, `^$`)
	resumed := r.open("GET /v1/watch?from=0&keys_only=1", asLines, "Last-Event-ID: 0").expectLines(`^{"seq":1,.*"b/1","size":5`)
	fresh, future := r.open("GET /v1/watch", asLines), r.open("GET /v1/watch?from=3", asLines)
	reply{header: events.header}.wantHeaders(t, "Content-Type", "text/event-stream", "X-Accel-Buffering", "no")
	reply{header: fresh.header}.wantHeaders(t, "Content-Type", mediaNDJSON, "X-Scribe-From", "2")
	r.model.put("b/2", strings.Repeat("x", 3*streamFlushSize))
	r.model.put("a/2", "live")
	events.expectLines(`^id: 3$`, `^event: entry$`, `"live"`, `^$`, `^id:3-[0-9a-f]{16}$`, `^$`)
	resumed.expectLines(`^{"seq":2,`, `^{"seq":3,`)
	fresh.expectLines(`^{"seq":2,.*xx","size":196608,.*}$`, `^{"seq":3,`)
	future.expectLines(`^{"seq":3,`)
	r.api.cancelClosing()
	events.expectLines(`^id:3-[0-9a-f]{16}$`, `^event: end$`, `^data: {"status":503,"code":"not_ready",.*"resume":4}$`, `^$`).expectEnd()
	fresh.expectLines(`"resume":4}$`).expectEnd()
	r.waitIdle()
}

func TestWatchRejected(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.MaxWatches = 1 })
	r.get("/v1/watch?from=x").wantProblem(t, 400, codeBadRequest)
	r.get("/v1/watch", "Last-Event-ID: x").wantProblem(t, 400, codeBadRequest)
	r.get("/v1/watch?to_time=2026-01-01T00:00:00Z").wantProblem(t, 400, codeBadRequest)
	first := r.open("GET /v1/watch")
	r.get("/v1/watch").wantProblem(t, 503, codeOverloaded)
	first.conn.Close()
	r.waitIdle()
	r.open("GET /v1/watch")
}

// TestWatchReauthorizes checks that a watch returns only what its access key allows, and nothing
// that is written after the key is revoked.
func TestWatchReauthorizes(t *testing.T) {
	r := newTestServer(t, nil)
	open := r.open("GET /v1/watch", asLines)
	ring := protectModel(t, r.model)
	own, auditor := r.open("GET /v1/watch", asLines, bearer(ring["reader-own"])), r.open("GET /v1/watch", asLines, bearer(ring["auditor"]))
	r.model.put("foreign/1", "secret")
	r.model.put("own/1", "mine")
	open.expectLines(`^{"status":401`).expectEnd()
	own.expectLines(`"own/1","value":"mine"`)
	auditor.expectLines(`"foreign/1","size"`)
	ring.revoke(t, r.model, "reader-own")
	r.model.put("own/2", "too late")
	own.expectLines(`^{"status":401`).expectEnd()
}

// partitionedBackend is a node that can be partitioned from the quorum.
type partitionedBackend struct {
	*model
	alone atomic.Bool
}

func (b *partitionedBackend) Barrier(context.Context) error {
	if b.alone.Load() {
		return &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "partitioned"}
	}
	return nil
}

func TestWatchOnPartitionedNode(t *testing.T) {
	b := &partitionedBackend{model: newModel()}
	r := newTestServer(t, func(o *Options) { o.Backend, o.Heartbeat = serving(b), time.Millisecond })
	confirmed, stale := r.open("GET /v1/watch", asLines).expectLines(`^$`), r.open("GET /v1/watch?consistency=stale", asLines)
	r.open("GET /v1/watch").expectLines(`^id:start$`, `^$`, `^:$`, `^:$`)
	b.alone.Store(true)
	confirmed.expectLines(`"no_leader".*"resume":0}`).expectEnd()
	b.put("a", "late")
	stale.expectLines(`"late"`)
}

// slowWriter simulates a client that is slow to read each chunk.
type slowWriter struct {
	*httptest.ResponseRecorder
	takes time.Duration
}

func (s slowWriter) Write(p []byte) (int, error) {
	<-time.After(s.takes)
	return s.ResponseRecorder.Write(p)
}

func TestSlowWatcherGetsResumePosition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		for range 1000 {
			m.put("a", "v")
		}
		client := slowWriter{httptest.NewRecorder(), 20 * time.Second}
		New(Options{Backend: serving(m)}).ServeHTTP(client, httptest.NewRequest("GET", "/v1/watch?from=0", nil))
		body := client.Body.String()
		sent := strings.Count(body, "event: entry")
		end := regexp.MustCompile(fmt.Sprintf(`too slowly","position":"%d-[0-9a-f]{16}","resume":%d}\n\n$`, sent-1, sent))
		if sent == 1000 || !end.MatchString(body) {
			t.Errorf("%d entries, and then %s", sent, body[len(body)-200:])
		}
	})
}

func TestStalledWatcherIsDropped(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.WriteTimeout = time.Second })
	for range 32 {
		r.model.put("a", strings.Repeat("x", 1<<20))
	}
	r.open("GET /v1/watch?from=0")
	r.waitIdle()
}
