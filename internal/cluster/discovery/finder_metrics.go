package discovery

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

type metrics struct {
	metricset.Set
	received                                *prometheus.CounterVec
	sent, calls, failedCalls, failedLookups prometheus.Counter
}

func newMetrics(f *Finder) *metrics {
	m := &metrics{received: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_discovery_datagrams_received_total",
		Help: "Datagrams on the port of discovery, by what became of them."}, []string{"result"})}
	for _, v := range Verdicts() {
		m.received.WithLabelValues(string(v))
	}
	m.Add(m.received)
	m.sent = m.Counter("scribe_discovery_datagrams_sent_total", "Beacons that were sent, on each network.")
	m.calls = m.Counter("scribe_discovery_calls_total", "Calls to addresses that discovery has suggested.")
	m.failedCalls = m.Counter("scribe_discovery_call_failures_total", "Such calls that got no answer, or were refused.")
	m.failedLookups = m.Counter("scribe_discovery_lookup_failures_total", "DNS lookups that failed, or had an empty answer.")
	m.GaugeFunc("scribe_discovery_addresses", "Addresses that discovery calls; at most 256.", func() (n float64) {
		f.locked(func(time.Duration) { n = float64(f.core.Addresses()) })
		return n
	})
	m.GaugeFunc("scribe_discovery_other_ledgers", "Other ledgers with the cluster.name of this one that this member hears.",
		func() float64 { return float64(len(f.rivals())) })
	return m
}
