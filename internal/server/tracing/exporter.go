package tracing

import (
	"context"
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
)

// flushTimeout is how long a shutdown may send the remaining spans.
const flushTimeout = 250 * time.Millisecond

// Options connects an Exporter to its process. All fields are required.
type Options struct {
	Version    string // of the node
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// An Exporter samples requests, and sends their spans to a collector in the background. It is safe for
// concurrent use.
type Exporter struct {
	sampler  sdktrace.Sampler
	provider *sdktrace.TracerProvider
	tracer   trace.Tracer
	backlog  *backlog
	client   *client
	nodeID   atomic.Uint64

	closeOnce sync.Once
	closed    chan struct{}
}

// Start returns a running Exporter, which the caller must close. It does not contact the collector.
// The SDK reads the variables that s lacks.
func Start(s *Settings, o Options) *Exporter {
	// The SDK would print values past the node's logger. ReadSettings and client report the same problems.
	otel.SetLogger(logr.Discard())
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(error) {}))

	// The backlog includes the batch that is being filled or sent.
	backlog := newBacklog(s.queueSize+s.batchSize, o.Registerer)
	client := newClient(s, backlog, o.Logger)

	defaults := resource.NewSchemaless(attribute.String("service.name", "scribe"), attribute.String("service.version", o.Version))
	service, _ := resource.Merge(defaults, resource.Environment()) // Only two schemas can conflict.
	provider := sdktrace.NewTracerProvider(
		sdktrace.WithSampler(sdktrace.AlwaysSample()), // Sample has decided already
		sdktrace.WithResource(service),
		sdktrace.WithBatcher(client,
			sdktrace.WithMaxQueueSize(backlog.limit), // so that the SDK never drops a span without a count
			sdktrace.WithMaxExportBatchSize(s.batchSize)))

	o.Logger.Info("exporting traces", "collector", s.collector, "sampler", s.sampler.Description())
	return &Exporter{sampler: s.sampler, provider: provider, tracer: provider.Tracer("github.com/scribe-ledger/scribe"),
		backlog: backlog, client: client, closed: make(chan struct{})}
}

// SetNodeID sets the node ID of later spans. It does nothing if e is nil.
func (e *Exporter) SetNodeID(id uint64) {
	if e != nil {
		e.nodeID.Store(id)
	}
}

// Sample implements httpapi.Options.Trace. A request without a valid traceparent starts a new trace, and
// allocates nothing here unless it is sampled.
func (e *Exporter) Sample(traceparent string) (record func(timeline.Request)) {
	ctx := context.Background()
	if traceparent != "" {
		// The carrier lacks tracestate, which the SDK would export.
		ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": traceparent})
	}
	parent := trace.SpanContextFromContext(ctx)
	if !parent.IsValid() {
		// With a parent that has no span ID, the SDK creates a root span in the parent's trace.
		parent = parent.WithTraceID(newTraceID())
	}

	result := e.sampler.ShouldSample(sdktrace.SamplingParameters{ParentContext: ctx, TraceID: parent.TraceID()})
	if result.Decision != sdktrace.RecordAndSample {
		return nil
	}
	return e.newRecorder(parent)
}

// newRecorder returns the function that exports a request as a child of parent.
func (e *Exporter) newRecorder(parent trace.SpanContext) func(timeline.Request) {
	return func(r timeline.Request) {
		if e.backlog.reserve(1 + len(r.Waits)) {
			emitSpans(e.tracer, parent, &r, e.nodeID.Load())
		}
	}
}

func newTraceID() (id trace.TraceID) {
	binary.BigEndian.PutUint64(id[:8], rand.Uint64())
	binary.BigEndian.PutUint64(id[8:], rand.Uint64())
	return id
}

// BeginClose starts to send the remaining spans. Later spans are lost. It does nothing if e is nil or
// is closing already.
func (e *Exporter) BeginClose() {
	if e != nil {
		e.closeOnce.Do(func() { go e.flush() })
	}
}

// Close calls BeginClose, and waits for at most flushTimeout after the first such call.
func (e *Exporter) Close() {
	if e != nil {
		e.BeginClose()
		<-e.closed
	}
}

func (e *Exporter) flush() {
	defer close(e.closed)
	defer e.client.abort()

	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	if e.provider.Shutdown(ctx) != nil {
		e.client.logger.Warn("dropped the last spans, because the trace collector is too slow", "collector", e.client.settings.collector)
	}
}
