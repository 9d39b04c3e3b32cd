// Package tracing exports a node's requests as OpenTelemetry spans, over OTLP/HTTP.
//
// [Exporter.Sample] decides before a request whether to trace it. A sampled request records its waits
// in package timeline, and its spans are created from that record when it has ended. Wrapping the
// handler in otelhttp instead would export URLs, which contain keys.
//
// The SDK batches the spans and converts them to protobufs. The HTTP client is this package's, because
// the SDK's links gRPC, which would add 19 MB to the node. For the same reason, never import
// go.opentelemetry.io/proto/otlp/collector.
//
// # Invariants
//
//   - A span contains nothing that a caller has sent, except for the IDs in its traceparent header.
//   - No request waits for the collector. If the queue is full, all spans of a request are dropped.
//   - A shutdown waits for the collector for at most flushTimeout.
//   - No error or log line contains a header, or more of the endpoint than its scheme and host.
package tracing
