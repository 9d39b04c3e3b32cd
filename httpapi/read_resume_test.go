package httpapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// newHistory returns a ledger with one entry for each value.
func newHistory(values ...string) *model {
	m := newModel()
	for i, value := range values {
		m.put(fmt.Sprint("k", i%2), value)
	}
	return m
}

// TestResumeInAnotherHistory continues every kind of list after the ledger was replaced by one
// that shares only its first entry.
func TestResumeInAnotherHistory(t *testing.T) {
	var current atomic.Pointer[Backend]
	r := newTestServer(t, func(o *Options) { o.Backend = current.Load })
	original := newHistory("a", "b", "c", "d")
	cursorOf := func(target string) string {
		t.Helper()
		current.Store(backendOf(original))
		var page struct{ Next string }
		got := r.get(target)
		if err := json.Unmarshal([]byte(got.body), &page); err != nil || page.Next == "" {
			t.Fatalf("%s: %+v, %v", target, page, err)
		}
		return cmp.Or(got.header.Get("X-Scribe-Position"), page.Next)
	}
	for _, target := range []string{"/v1/range?limit=1", "/v1/entries?limit=3", "/v1/history/k1?limit=1"} {
		next := target + "&cursor=" + cursorOf(target)
		if got := r.get(next); got.status != 200 {
			t.Errorf("%s in the same history: %+v", next, got)
		}
		current.Store(backendOf(newHistory("a", "B", "C", "D", "E")))
		r.get(next).wantProblem(t, 409, codeHistoryChanged)
		current.Store(backendOf(newHistory("a")))
		r.get(next).wantProblem(t, 409, codeHistoryChanged)
		r.get(next+"&consistency=stale").wantProblem(t, 503, codeNotReady)
	}

	shared, lost := cursorOf("/v1/entries?limit=1"), cursorOf("/v1/entries?limit=2")
	current.Store(backendOf(newHistory("a", "B", "C")))
	r.open("GET /v1/watch?cursor="+shared, asLines).expectLines(`^{"seq":1,.*"B"`)
	r.open("GET /v1/watch?from=2", asLines, "Last-Event-ID: "+shared).expectLines(`^{"seq":1,.*"B"`)
	r.open("GET /v1/watch", asLines, "Last-Event-ID: 1").expectLines(`^{"seq":2,`)
	r.get("/v1/watch?cursor="+lost).wantProblem(t, 409, codeHistoryChanged)
	r.get("/v1/watch", "Last-Event-ID: "+lost, "Accept: "+mediaEventStream).wantProblem(t, 409, codeHistoryChanged)
	r.get("/v1/watch", "Last-Event-ID: 3").wantProblem(t, 409, codeHistoryChanged)
	r.get("/v1/entries?cursor=4").wantProblem(t, 409, codeHistoryChanged)
}

func TestStartBeyondEnd(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.Backend = serving(newHistory("a")) })
	r.get("/v1/entries?from=1").wantHeaders(t, "X-Scribe-Beyond-End", "")
	r.get("/v1/entries?from=2").wantHeaders(t, "X-Scribe-Beyond-End", "1")
	watch := r.open("GET /v1/watch?from=2").expectLines(`^event: notice$`, `^data: {"code":"beyond_end"`)
	reply{header: watch.header}.wantHeaders(t, "X-Scribe-Beyond-End", "1", "X-Scribe-Position", "")
}

// TestEventSourceAlwaysHasAnID checks the ids with which a browser would reconnect.
func TestEventSourceAlwaysHasAnID(t *testing.T) {
	m := newHistory()
	r := newTestServer(t, func(o *Options) { o.Backend = serving(m) })
	empty := r.open("GET /v1/watch?prefix=k0").expectLines(`^id:start$`, `^$`)
	m.put("k0", "a")
	empty.expectLines(`^id: 0$`, `^event: entry$`, `^data: `, `^$`, `^id:0-[0-9a-f]{16}$`, `^$`)
	m.put("k1", "b")
	late := r.open("GET /v1/watch")
	at := regexp.QuoteMeta(late.header.Get("X-Scribe-Position"))
	late.expectLines(`^id:`+at+`$`, `^$`)
	r.api.cancelClosing()
	late.expectLines(`^id:`+at+`$`, `^event: end$`, `"position":"`+at+`","resume":2}$`)
}

func TestEventSourceSurvivesLostQuorum(t *testing.T) {
	b := &partitionedBackend{model: newModel()}
	b.alone.Store(true)
	r := newTestServer(t, func(o *Options) { o.Backend = serving(b) })
	watch := r.open("GET /v1/watch", "Accept: "+mediaEventStream)
	reply{header: watch.header}.wantHeaders(t, "Content-Type", mediaEventStream)
	watch.expectLines(`^retry: 1000$`, `^event: end$`, `^data: {"status":503,"code":"no_leader"`, `^$`).expectEnd()
	r.get("/v1/watch", asLines).wantProblem(t, 503, string(nodeapi.NoLeader))
	r.get("/v1/watch").wantProblem(t, 503, string(nodeapi.NoLeader))
}
