package tracing

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/server/tracing/collectortest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	traceID, parentID = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"

	sampledParent   = "00-" + traceID + "-" + parentID + "-01"
	unsampledParent = "00-" + traceID + "-" + parentID + "-00"
)

type fixture struct {
	*Exporter
	t   *testing.T
	log testkit.Output
}

// startExporter returns an exporter that sends every two spans to endpoint. Each of more is a list for
// setVariables, and overrides those defaults.
func startExporter(t *testing.T, endpoint string, more ...string) *fixture {
	defaults := "EXPORTER_OTLP_ENDPOINT=" + endpoint + "|BSP_MAX_EXPORT_BATCH_SIZE=2|BSP_SCHEDULE_DELAY=3600000"
	setVariables(t, strings.Join(append([]string{defaults}, more...), "|"))
	settings, err := ReadSettings()
	testkit.NoError(t, err)

	f := &fixture{t: t}
	logger := slog.New(slog.NewTextHandler(&f.log, nil))
	f.Exporter = Start(settings, Options{Version: "v1.2.3", Logger: logger, Registerer: prometheus.NewRegistry()})
	t.Cleanup(f.Close)
	return f
}

// newRequest returns a request that has two spans.
func newRequest() timeline.Request {
	return timeline.Request{Method: "PUT", Route: "/v1/kv/{key}", Status: 201, Start: time.Unix(1, 0), End: time.Unix(4, 0),
		Waits: []timeline.Wait{{Stage: timeline.Commit, Start: time.Unix(2, 0), End: time.Unix(3, 0)}}}
}

func (f *fixture) recordRequest() { f.Sample(sampledParent)(newRequest()) }

// awaitOutcomes waits until the metric has the given counts of spans.
func (f *fixture) awaitOutcomes(exported, failed, dropped float64) {
	f.t.Helper()
	b := f.backlog
	testkit.Await(f.t, "the metric counts the spans", func() bool {
		return testutil.ToFloat64(b.exported) == exported && testutil.ToFloat64(b.failed) == failed &&
			testutil.ToFloat64(b.dropped) == dropped
	})
}

func TestSpansOfARequest(t *testing.T) {
	collector := collectortest.Start(t, nil)
	f := startExporter(t, collector.URL, "RESOURCE_ATTRIBUTES=service.name=a,site=New%20York,|SERVICE_NAME=ledger")
	f.SetNodeID(7)
	r := newRequest()
	r.Status, r.Code, r.OmittedWaits = 503, "overloaded", 5
	f.Sample(sampledParent)(r)

	span, children := collector.AwaitRequest(traceID)
	if span.Name != "PUT /v1/kv/{key}" || span.ParentID != parentID || !span.Start.Equal(r.Start) || !span.End.Equal(r.End) {
		t.Errorf("the request's span is %+v", span)
	}
	if !maps.Equal(span.Attributes, map[string]string{"http.request.method": "PUT", "http.route": "/v1/kv/{key}",
		"http.response.status_code": "503", "scribe.problem.code": "overloaded", "scribe.node.id": "7", "scribe.omitted_waits": "5"}) {
		t.Errorf("the attributes are %v", span.Attributes)
	}
	if res := span.Resource; res["service.name"] != "ledger" || res["service.version"] != "v1.2.3" || res["site"] != "New York" {
		t.Errorf("the resource is %v", res)
	}
	if len(children) != 1 || children[0].Name != "commit" || children[0].Start.Unix() != 2 || children[0].End.Unix() != 3 {
		t.Errorf("the children are %+v", children)
	}
}

func TestOnlyServerFailuresAreErrors(t *testing.T) {
	for _, c := range []struct {
		status             int
		isAborted, isError bool
	}{{200, false, false}, {499, false, false}, {500, false, true}, {200, true, true}} {
		collector := collectortest.Start(t, nil)
		r := newRequest()
		r.Status, r.IsAborted = c.status, c.isAborted
		startExporter(t, collector.URL).Sample(sampledParent)(r)
		if span, _ := collector.AwaitRequest(traceID); span.IsError != c.isError {
			t.Errorf("%+v: got %+v", c, span)
		}
	}
}

func TestMalformedTraceparentStartsATrace(t *testing.T) {
	collector := collectortest.Start(t, nil)
	f := startExporter(t, collector.URL)
	headers := []string{"", "x", sampledParent[:54], sampledParent + "-more", strings.ToUpper(sampledParent), "ff" + sampledParent[2:],
		"00-" + strings.Repeat("0", 32) + "-" + parentID + "-01", "00-" + traceID + "-" + strings.Repeat("0", 16) + "-01"}
	for _, header := range headers {
		f.Sample(header)(newRequest())
	}
	f.awaitOutcomes(float64(2*len(headers)), 0, 0)

	seen := []string{traceID}
	for _, span := range collector.Spans() {
		if !span.IsServer {
			continue
		}
		if span.ParentID != "" || slices.Contains(seen, span.TraceID) {
			t.Errorf("%+v is not the root of a new trace", span)
		}
		seen = append(seen, span.TraceID)
	}
}

func TestSamplers(t *testing.T) {
	collector := collectortest.Start(t, nil)
	for sampler, want := range map[string][3]bool{ // without a parent, with a sampled one, and with an unsampled one
		"":                       {true, true, false},
		"parentbased_always_off": {false, true, false},
		"ALWAYS_ON":              {true, true, true},
		"always_off":             {false, false, false},

		"traceidratio|TRACES_SAMPLER_ARG=0":             {false, false, false},
		"traceidratio|TRACES_SAMPLER_ARG=1":             {true, true, true},
		"parentbased_traceidratio|TRACES_SAMPLER_ARG=0": {false, true, false},
	} {
		f := startExporter(t, collector.URL, "TRACES_SAMPLER="+sampler)
		if got := [3]bool{f.Sample("") != nil, f.Sample(sampledParent) != nil, f.Sample(unsampledParent) != nil}; got != want {
			t.Errorf("%q: got %v, want %v", sampler, got, want)
		}
	}
}

func TestRatioAppliesToNewTraces(t *testing.T) {
	f := startExporter(t, collectortest.Start(t, nil).URL, "TRACES_SAMPLER=parentbased_traceidratio|TRACES_SAMPLER_ARG=0.01")
	sampled := 0
	allocations := testing.AllocsPerRun(100_000, func() {
		if f.Sample("") != nil {
			sampled++
		}
	})
	// The bounds are nine standard deviations from the mean. AllocsPerRun rounds down.
	if sampled < 700 || sampled > 1300 || allocations != 0 {
		t.Errorf("%d of 100,000 requests are sampled, with %v allocations each", sampled, allocations)
	}
}

func TestStalledCollectorBlocksNeitherRequestsNorClose(t *testing.T) {
	collector := collectortest.Start(t, collectortest.Stall)
	f := startExporter(t, collector.URL, "BSP_MAX_QUEUE_SIZE=4|EXPORTER_OTLP_TIMEOUT=3600000|BSP_EXPORT_TIMEOUT=3600000")
	for range 10 {
		f.recordRequest()
	}
	collector.AwaitRequest(traceID)
	f.awaitOutcomes(0, 0, 14) // A batch and a full queue remain.

	f.Close()
	f.awaitOutcomes(0, 6, 14)
	if !strings.Contains(f.log.String(), "dropped the last spans") {
		t.Errorf("the log is %s", f.log.String())
	}
}

func TestQueueHasSpaceAgainAfterAnExport(t *testing.T) {
	f := startExporter(t, collectortest.Start(t, nil).URL, "BSP_MAX_QUEUE_SIZE=2")
	for n := range 5 {
		f.recordRequest()
		f.awaitOutcomes(float64(2*n+2), 0, 0)
	}
}

func TestCloseSendsTheLastSpans(t *testing.T) {
	collector := collectortest.Start(t, nil)
	// A busy machine can miss flushTimeout, so one success is enough.
	testkit.Await(t, "Close sends an incomplete batch", func() bool {
		f := startExporter(t, collector.URL, "BSP_MAX_EXPORT_BATCH_SIZE=100")
		f.recordRequest()
		f.Close()
		return testutil.ToFloat64(f.backlog.exported) == 2
	})
}
