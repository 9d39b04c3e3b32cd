package httpapi_test

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A traceLog keeps the traced requests by their traceparent headers.
type traceLog struct{ requests sync.Map }

func (l *traceLog) sample(traceparent string) func(timeline.Request) {
	return func(r timeline.Request) { l.requests.Store(traceparent, r) }
}

// wantStages waits for a traced request, and checks which of its stages are there.
func (l *traceLog) wantStages(t *testing.T, traceparent, present, absent string) {
	t.Helper()
	var found any
	testkit.Await(t, "the request is traced", func() (ok bool) {
		found, ok = l.requests.LoadAndDelete(traceparent)
		return ok
	})
	r := found.(timeline.Request)

	var stages []string
	for _, w := range r.Waits {
		stages = append(stages, w.Stage.String())
		if w.Start.Before(r.Start) || w.End.Before(w.Start) || r.End.Before(w.End) {
			t.Errorf("%s: %v is not within %v and %v", traceparent, w, r.Start, r.End)
		}
	}
	for stage := range strings.SplitSeq(present, ",") {
		if !slices.Contains(stages, stage) {
			t.Errorf("%s: %q is not among %q", traceparent, stage, stages)
		}
	}
	for stage := range strings.SplitSeq(absent, ",") {
		if slices.Contains(stages, stage) {
			t.Errorf("%s: %q is among %q", traceparent, stage, stages)
		}
	}
}

func TestTraceShowsKeyStoreAndCheckpoint(t *testing.T) {
	var log traceLog
	c := startNode(t, func(o *node.Options, api *httpapi.Options) { api.Trace, o.Signing.Unpaced = log.sample, false })

	c.want(201, "PUT /v1/kv/k v", "Traceparent: plain")
	log.wantStages(t, "plain", "admission,prepare,commit", "lookup,key store,object store,queue,backpressure")
	c.want(201, "PUT /v1/kv/k v", "Traceparent: new subject", of("ann"))
	log.wantStages(t, "new subject", "key store,commit", "")
	c.want(200, "GET /v1/kv/k", "Traceparent: cached key")
	log.wantStages(t, "cached key", "admission", "key store,commit")

	c.node.Subjects().ForgetAll()
	c.want(200, "GET /v1/kv/k", "Traceparent: stored key")
	log.wantStages(t, "stored key", "key store", "commit")

	// The node can sign by itself between the two requests, so one wait is enough.
	testkit.Await(t, "a read waits for a checkpoint", func() bool {
		c.want(201, "PUT /v1/kv/k v")
		c.want(200, "GET /checkpoint?current=1", "Traceparent: proof")
		r, ok := log.requests.Load("proof")
		return ok && slices.ContainsFunc(r.(timeline.Request).Waits, func(w timeline.Wait) bool { return w.Stage.String() == "checkpoint" })
	})
}

func TestTraceShowsColdReadsAndTheirQueue(t *testing.T) {
	f := startColdFixture(t, -1, false)
	var log traceLog
	backend := withBusyStore(wiring.NewBackend(f.root.node), &f.admissions)
	api := httpapi.New(httpapi.Options{Backend: httpapi.Always(backend), Trace: log.sample})
	f.root.serve(api)

	f.root.want(200, "GET /v1/kv/t/recent/0", "Traceparent: local")
	log.wantStages(t, "local", "admission", "object store,queue")
	f.root.want(200, "GET /v1/kv/t/old/100", "Traceparent: cold")
	log.wantStages(t, "cold", "object store", "queue")
	f.root.want(412, "PUT /v1/kv/t/old/200 v", "Traceparent: condition", "If-None-Match: *")
	log.wantStages(t, "condition", "lookup,object store", "queue")

	release := api.TakeColdShare("root")
	var reader sync.WaitGroup
	reader.Go(func() { f.root.want(200, "GET /v1/kv/t/old/010", "Traceparent: queued") })
	testkit.Await(t, "the read waits", func() bool { return api.IsWaitingForColdShare("root") })
	release()
	reader.Wait()
	log.wantStages(t, "queued", "queue,object store", "")
}

func TestUntracedRequests(t *testing.T) {
	var log traceLog
	anonymous := startNode(t, func(_ *node.Options, api *httpapi.Options) { api.Trace = log.sample })
	root := anonymous.as("root", "admin", "")

	for _, path := range []string{"/health", "/readyz", "/livez", "/checkpoint/key", "/metrics", "/v1/watch?from=0&until=1"} {
		root.want(200, "GET "+path, "Traceparent: untraced")
	}
	anonymous.want(401, "GET /v1/kv/first", "Traceparent: untraced")
	root.want(200, "GET /v1/kv/first", "Traceparent: traced")
	log.wantStages(t, "traced", "admission", "")

	r, err := http.NewRequestWithContext(t.Context(), "GET", root.url+"/v1/kv/first", nil)
	testkit.NoError(t, err)
	r.Header = http.Header{"Authorization": {"Bearer " + root.secret}, "Traceparent": {"untraced", "untraced"}}
	response, err := root.http.Do(r)
	testkit.NoError(t, err)
	response.Body.Close()

	root.running.Stop()
	if r, ok := log.requests.Load("untraced"); ok {
		t.Errorf("%+v is traced", r)
	}
}
