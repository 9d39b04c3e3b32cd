// Package collectortest receives OTLP over HTTP on a loopback port, and decodes it with OpenTelemetry's
// protobufs. It is for tests.
package collectortest
