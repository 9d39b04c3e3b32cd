// Package tracing exports a node's requests as OpenTelemetry spans, over OTLP/HTTP.
//
// [Exporter.Sample] decides before a request whether to trace it. A sampled request records its waits
// in package timeline, and its spans are created from that record when it has ended. Wrapping the
// handler in otelhttp instead would export URLs, which contain keys.
//
// The SDK batches the spans, and otlptracehttp sends them. Both read their own OTEL_* variables, after
// [ReadSettings] has rejected malformed ones. The exporter links gRPC, so only scribe-node may import
// this package.
//
// # Invariants
//
//   - A span contains nothing that a caller has sent, except for the IDs in its traceparent header.
//   - No request waits for the collector. If the queue is full, all spans of a request are dropped.
//   - A shutdown waits for the collector for at most flushTimeout.
//   - No error or log line contains a header, or more of the endpoint than its scheme and host.
package tracing
