package tracing

import (
	"bytes"
	"debug/buildinfo"
	"encoding/hex"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/tracing/collectortest"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestOnlyTheNodeLinksTheExporter(t *testing.T) {
	modulesOf := func(program string) (paths string) {
		info, err := buildinfo.ReadFile(filepath.Join(e2e.BinDir(), program))
		testkit.NoError(t, err)
		for _, module := range info.Deps {
			paths += module.Path + "\n"
		}
		return paths
	}
	if paths := modulesOf("scribe-node"); !strings.Contains(paths, "otlptracehttp") {
		t.Errorf("scribe-node links:\n%s", paths)
	}
	if paths := modulesOf("scribe"); strings.Contains(paths, "opentelemetry") || strings.Contains(paths, "grpc") {
		t.Errorf("scribe links:\n%s", paths)
	}
}

func TestSpansContainNothingOfTheCaller(t *testing.T) {
	t.Parallel()
	const mark = "marked"
	collector := collectortest.Start(t, nil)
	s := e2e.Start(t, e2e.Options{Env: append(exportingTo(collector), e2e.NewMasterKeyFile(t).Env())})
	secret := e2e.Protect(t, s).Add(mark+"-principal", "--role", "admin")
	s.Key.Store(&secret)

	var subjectID string
	for _, c := range []struct {
		request string
		status  int
		span    string
	}{
		{"PUT /v1/kv/marked-key marked-value", 201, "PUT /v1/kv/{key}"},
		{"GET /marked-key?_=marked", 200, "GET /v1/kv/{key}"},
		{"GET /v1/kv/marked-missing", 404, "GET /v1/kv/{key}"},
		{"GET /v1/range?prefix=marked&limit=marked", 400, "GET /v1/range"},
		{"GET /v1/index/marked?eq=marked", 404, "GET /v1/index/{name}"},
		{"GET /v1/admin/tenants/marked", 404, "GET /v1/admin/tenants/{name}"},
		{`POST /v1/batch {"marked":1}`, 400, "POST /v1/batch"},
		{`POST /v1/admin/subjects/erase {"subject":"marked-subject"}`, 200, "POST /v1/admin/subjects/erase"},
		{"GET /v1/kv/marked-key", 410, "GET /v1/kv/{key}"},
		{"GET /marked/route", 404, "GET"},
		{"marked /v1/kv/marked-key", 405, "HTTP"},
	} {
		parts := append(strings.SplitN(c.request, " ", 3), "")
		id, traceparent := newTrace()
		headers := []string{"Traceparent", traceparent, "Tracestate", "marked=marked", "Baggage", "marked=marked",
			"X-Request-Id", mark, "User-Agent", mark, "Content-Type", "application/json"}
		if parts[0] == http.MethodPut {
			headers = append(headers, "X-Scribe-Subject", "marked-subject", "Idempotency-Key", mark)
		}
		response := s.Do(parts[0], parts[1], []byte(parts[2]), headers...).WantStatus(c.status)
		subjectID = max(subjectID, response.Header.Get("X-Scribe-Subject-Id"))

		span, _ := collector.AwaitRequest(id)
		hasCode := span.Attributes["scribe.problem.code"] != ""
		if span.Name != c.span || span.Attributes["http.response.status_code"] != fmt.Sprint(c.status) || hasCode != (c.status >= 400) {
			t.Errorf("%s has the span %+v", c.request, span)
		}
	}

	rawSubjectID, err := hex.DecodeString(subjectID)
	testkit.NoError(t, err)
	for _, post := range collector.Posts() {
		for _, private := range []string{mark, "alice", secret, subjectID, string(rawSubjectID), "127.0.0.1"} {
			if bytes.Contains(post.Body, []byte(private)) {
				t.Errorf("%q was exported in %q", private, post.Body)
			}
		}
	}
}

func TestFastPathContinuesEachRequestsOwnTrace(t *testing.T) {
	t.Parallel()
	collector := collectortest.Start(t, nil)
	s := e2e.Start(t, e2e.Options{Env: exportingTo(collector)})
	oneConnection := e2e.NewHTTPClient(t)
	put := func(traceparent string) {
		response, err := s.Try(oneConnection, "PUT", "/v1/kv/k", []byte("v"), "Traceparent", traceparent)
		testkit.NoError(t, err)
		response.WantStatus(201)
	}

	first, firstHeader := newTrace()
	last, lastHeader := newTrace()
	put(firstHeader)
	put(firstHeader[:50])
	put(strings.TrimSuffix(firstHeader, "1") + "0") // not sampled
	put(lastHeader)
	collector.AwaitRequest(last)

	spans := slices.DeleteFunc(collector.Spans(), func(s collectortest.Span) bool { return !s.IsServer })
	if len(spans) != 3 || spans[0].TraceID != first || spans[0].ParentID != callerSpanID ||
		spans[1].TraceID == first || spans[1].ParentID != "" {
		t.Errorf("got the spans %+v", spans)
	}
	if n := s.Metric("scribe_http_connections_general_total"); n != 1 {
		t.Errorf("%v connections have left the fast path, want only that of this scrape", n)
	}
}

// With these timeouts, a request or a shutdown that waited for the collector would not end in time.
var hourTimeouts = []string{"OTEL_EXPORTER_OTLP_TIMEOUT=3600000", "OTEL_BSP_EXPORT_TIMEOUT=3600000"}

func TestBrokenCollectorDelaysNeitherRequestsNorShutdown(t *testing.T) {
	for name, respond := range map[string]func(int, http.ResponseWriter, *http.Request){
		"stalled": collectortest.Stall,
		"down":    func(int, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"slow body": func(n int, w http.ResponseWriter, r *http.Request) {
			w.(http.Flusher).Flush()
			collectortest.Stall(n, w, r)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			collector := collectortest.Start(t, respond)
			s := e2e.Start(t, e2e.Options{Env: slices.Concat(exportingTo(collector), hourTimeouts,
				[]string{"OTEL_BSP_MAX_QUEUE_SIZE=8"})})
			for range 20 {
				s.Put("k", "v")
			}
			testkit.Await(t, "the collector has a request", func() bool { return len(collector.Posts()) > 0 })

			if n := s.Metric(`scribe_tracing_spans_total{outcome="dropped"}`); n == 0 {
				t.Error("no span is counted as dropped")
			}
			s.Stop()
		})
	}
}

func TestVariablesMatterOnlyIfTracingIsEnabled(t *testing.T) {
	t.Parallel()
	collector := collectortest.Start(t, nil)
	garbage := []string{"OTEL_EXPORTER_OTLP_ENDPOINT=" + collector.URL, "OTEL_EXPORTER_OTLP_HEADERS=Authorization: hunter2",
		"OTEL_TRACES_SAMPLER=?", "OTEL_RESOURCE_ATTRIBUTES=?", "OTEL_BSP_MAX_QUEUE_SIZE=?"}

	for _, args := range [][]string{nil, {"--check-config"}} {
		s := e2e.Launch(t, e2e.Options{Args: args, Env: append(garbage, "SCRIBE_TRACING_ENABLED=true")})
		code, log := s.Wait(), s.Log.String()
		if code != 2 || !strings.Contains(log, "OTEL_EXPORTER_OTLP_HEADERS: item 1") || strings.Contains(log, "hunter2") {
			t.Errorf("%v: exit status %d, %s", args, code, log)
		}
	}

	if code := e2e.Launch(t, e2e.Options{Args: []string{"--check-config"}, Env: garbage}).Wait(); code != 0 {
		t.Errorf("--check-config: exit status %d", code)
	}
	for warnings, env := range [][]string{garbage, append(garbage, "SCRIBE_TRACING_ENABLED=true", "OTEL_SDK_DISABLED=true")} {
		s := e2e.Start(t, e2e.Options{Env: env})
		s.Put("k", "v")
		s.Stop()
		if log := s.Log.String(); len(collector.Posts()) > 0 || strings.Count(log, "OTEL_SDK_DISABLED") != warnings {
			t.Errorf("%v: %d exports, and the log %s", env, len(collector.Posts()), log)
		}
	}
}
