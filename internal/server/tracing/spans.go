package tracing

import (
	"cmp"
	"context"
	"net/http"
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
)

// emitSpans creates and ends a span for r, with a child for each of its waits.
func emitSpans(tracer trace.Tracer, parent trace.SpanContext, r *timeline.Request, nodeID uint64) {
	name := cmp.Or(r.Method, "HTTP")
	if r.Route != "" {
		name += " " + r.Route
	}
	ctx, span := tracer.Start(trace.ContextWithSpanContext(context.Background(), parent), name,
		trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(r.Start), trace.WithAttributes(attributesOf(r, nodeID)...))

	for _, w := range r.Waits {
		_, child := tracer.Start(ctx, w.Stage.String(), trace.WithTimestamp(w.Start))
		child.End(trace.WithTimestamp(w.End))
	}

	// By OpenTelemetry's conventions, a 4xx is the client's error and not the server's.
	switch {
	case r.IsAborted:
		span.SetStatus(codes.Error, "the response was aborted")
	case r.Status >= http.StatusInternalServerError:
		span.SetStatus(codes.Error, "")
	}
	span.End(trace.WithTimestamp(r.End))
}

// attributesOf returns all attributes of a request's span. Its children have none.
func attributesOf(r *timeline.Request, nodeID uint64) []attribute.KeyValue {
	attrs := make([]attribute.KeyValue, 0, 6)
	attrs = append(attrs, attribute.String("http.request.method", cmp.Or(r.Method, "_OTHER")))
	if r.Route != "" {
		attrs = append(attrs, attribute.String("http.route", r.Route))
	}
	if r.Status != 0 {
		attrs = append(attrs, attribute.Int("http.response.status_code", r.Status))
	}
	if r.Code != "" {
		attrs = append(attrs, attribute.String("scribe.problem.code", r.Code))
	}
	if nodeID != 0 {
		// An ID is text, because it need not fit a signed integer.
		attrs = append(attrs, attribute.String("scribe.node.id", strconv.FormatUint(nodeID, 10)))
	}
	if r.OmittedWaits > 0 {
		attrs = append(attrs, attribute.Int("scribe.omitted_waits", r.OmittedWaits))
	}
	return attrs
}
