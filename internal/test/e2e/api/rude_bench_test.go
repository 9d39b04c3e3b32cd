package api

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// BenchmarkRudeClients measures the effect of abusive clients on 1,000 writes per second and on the
// node's memory. The baseline is a second node on the same processors, which receives only the
// writes while the first is under attack.
func BenchmarkRudeClients(b *testing.B) {
	s, calm := e2e.Start(b, e2e.Options{Env: []string{"SCRIBE_HTTP_BODY_TIMEOUT=3s"}}), e2e.Start(b, e2e.Options{})
	b.Run("neighbour", func(b *testing.B) { compareTurns(b, calm, 1000, s.StartRudeClients) })
	b.Run("same", func(b *testing.B) {
		compareTurns(b, s, 1000, s.StartRudeClients)
		b.ReportMetric(float64(s.RSS("VmHWM")-calm.RSS("VmHWM"))/(1<<20), "MiB-more")
	})
}
