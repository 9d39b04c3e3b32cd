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

// live is a request whose answer is read while it comes.
type live struct {
	t      testing.TB
	conn   net.Conn
	header http.Header
	body   *bufio.Reader
}

func (r *rig) open(request string, headers ...string) *live {
	r.t.Helper()
	conn := r.dial()
	r.t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "%s HTTP/1.1\r\n%s\r\n\r\n", request, strings.Join(append(headers, "Host: x"), "\r\n"))
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || resp.StatusCode != 200 {
		r.t.Fatalf("%s: %+v, %v", request, resp, err)
	}
	return &live{r.t, conn, resp.Header, bufio.NewReader(resp.Body)}
}

// shows reads a line for each pattern, passing over empty ones.
func (l *live) shows(patterns ...string) *live {
	l.t.Helper()
	for len(patterns) > 0 {
		line, err := l.body.ReadString('\n')
		if line == "\n" && patterns[0] != "^$" {
			continue
		}
		if err != nil || !regexp.MustCompile(patterns[0]).MatchString(strings.TrimSuffix(line, "\n")) {
			l.t.Fatalf("%.300q is no %s: %v", line, patterns[0], err)
		}
		patterns = patterns[1:]
	}
	return l
}

func (l *live) ends() {
	l.t.Helper()
	if rest, err := io.ReadAll(l.body); err != nil || len(rest) > 0 {
		l.t.Fatalf("behind the end: %.300q, %v", rest, err)
	}
}

const asLines = "Accept: " + mediaNDJSON

func TestWatch(t *testing.T) {
	r := newRig(t, nil)
	r.model.put("a/1", "one\ntwo")
	r.model.put("b/1", "other")
	events := r.open("GET /v1/watch?from=0&prefix=a/").shows(`^id: 0$`, `^event: entry$`, `^data: {"seq":0,.*"one\\ntwo".*}$`, `^$`)
	resumed := r.open("GET /v1/watch?from=0&keys_only=1", asLines, "Last-Event-ID: 0").shows(`^{"seq":1,.*"b/1","size":5`)
	fresh, future := r.open("GET /v1/watch", asLines), r.open("GET /v1/watch?from=3", asLines)
	reply{header: events.header}.has(t, "Content-Type", "text/event-stream", "X-Accel-Buffering", "no")
	reply{header: fresh.header}.has(t, "Content-Type", mediaNDJSON, "X-Scribe-From", "2")
	r.model.put("b/2", strings.Repeat("x", 3*streamPiece))
	r.model.put("a/2", "live")
	events.shows(`^id: 3$`, `^event: entry$`, `"live"`, `^$`)
	resumed.shows(`^{"seq":2,`, `^{"seq":3,`)
	fresh.shows(`^{"seq":2,.*xx","size":196608,.*}$`, `^{"seq":3,`)
	future.shows(`^{"seq":3,`)
	r.api.close()
	events.shows(`^event: end$`, `^data: {"status":503,"code":"not_ready",.*"resume":4}$`, `^$`).ends()
	fresh.shows(`"resume":4}$`).ends()
	r.idle()
}

func TestWatchRefused(t *testing.T) {
	r := newRig(t, func(o *Options) { o.MaxWatches = 1 })
	r.get("/v1/watch?from=x").problem(t, 400, codeBadRequest)
	r.get("/v1/watch", "Last-Event-ID: x").problem(t, 400, codeBadRequest)
	r.get("/v1/watch?to_time=2026-01-01T00:00:00Z").problem(t, 400, codeBadRequest)
	first := r.open("GET /v1/watch")
	r.get("/v1/watch").problem(t, 503, codeOverloaded)
	first.conn.Close()
	r.idle()
	r.open("GET /v1/watch")
}

// TestWatchFollowsTheKeys: a watch shows what its key may see, and nothing that is written after the key's end.
func TestWatchFollowsTheKeys(t *testing.T) {
	r := newRig(t, nil)
	open := r.open("GET /v1/watch", asLines)
	ring := protect(t, r.model)
	own, auditor := r.open("GET /v1/watch", asLines, bearer(ring["reader-own"])), r.open("GET /v1/watch", asLines, bearer(ring["auditor"]))
	r.model.put("foreign/1", "secret")
	r.model.put("own/1", "mine")
	open.shows(`^{"status":401`).ends()
	own.shows(`"own/1","value":"mine"`)
	auditor.shows(`"foreign/1","size"`)
	ring.revoke(t, r.model, "reader-own")
	r.model.put("own/2", "too late")
	own.shows(`^{"status":401`).ends()
}

// cutOff is a node that may lose the others.
type cutOff struct {
	*model
	alone atomic.Bool
}

func (b *cutOff) Barrier(context.Context) error {
	if b.alone.Load() {
		return &nodeapi.Unavailable{Reason: nodeapi.NoLeader}
	}
	return nil
}

func TestWatchOfNodeThatIsCutOff(t *testing.T) {
	b := &cutOff{model: newModel()}
	r := newRig(t, func(o *Options) { o.Backend, o.Heartbeat = Always(b), time.Millisecond })
	confirmed, stale := r.open("GET /v1/watch", asLines).shows(`^$`), r.open("GET /v1/watch?consistency=stale", asLines)
	r.open("GET /v1/watch").shows(`^:$`, `^:$`)
	b.alone.Store(true)
	confirmed.shows(`"no_leader".*"resume":0}`).ends()
	b.put("a", "late")
	stale.shows(`"late"`)
}

// sluggish is a client that takes its time for each piece.
type sluggish struct {
	*httptest.ResponseRecorder
	takes time.Duration
}

func (s sluggish) Write(p []byte) (int, error) {
	<-time.After(s.takes)
	return s.ResponseRecorder.Write(p)
}

func TestSlowWatcherIsToldWhereToResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		for range 1000 {
			m.put("a", "v")
		}
		client := sluggish{httptest.NewRecorder(), 20 * time.Second}
		New(Options{Backend: Always(m)}).ServeHTTP(client, httptest.NewRequest("GET", "/v1/watch?from=0", nil))
		body := client.Body.String()
		if sent := strings.Count(body, "event: entry"); sent == 1000 || !strings.HasSuffix(body, fmt.Sprintf(`too slowly","resume":%d}`+"\n\n", sent)) {
			t.Errorf("%d entries, and then %s", sent, body[len(body)-200:])
		}
	})
}

func TestStalledWatcherIsDropped(t *testing.T) {
	r := newRig(t, func(o *Options) { o.WriteTimeout = time.Second })
	for range 32 {
		r.model.put("a", strings.Repeat("x", 1<<20))
	}
	r.open("GET /v1/watch?from=0")
	r.idle()
}
