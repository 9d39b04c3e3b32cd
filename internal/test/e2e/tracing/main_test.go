// Package tracing tests the traces that nodes export.
package tracing

import (
	"crypto/rand"
	"encoding/hex"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/tracing/collectortest"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// exportingTo returns the variables of a node that sends its spans promptly.
func exportingTo(collector *collectortest.Collector) []string {
	return []string{"SCRIBE_TRACING_ENABLED=true", "OTEL_EXPORTER_OTLP_ENDPOINT=" + collector.URL, "OTEL_BSP_SCHEDULE_DELAY=10"}
}

const callerSpanID = "b7ad6b7169203331"

// newTrace returns the ID of a new sampled trace, and its traceparent header.
func newTrace() (id, header string) {
	var random [16]byte
	rand.Read(random[:])
	id = hex.EncodeToString(random[:])
	return id, "00-" + id + "-" + callerSpanID + "-01"
}
