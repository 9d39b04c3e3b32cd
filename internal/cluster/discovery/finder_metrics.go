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
		Help: "Datagrams received on the discovery port, by result."}, []string{"result"})}
	for _, v := range Verdicts() {
		m.received.WithLabelValues(string(v))
	}
	m.Add(m.received)
	m.sent = m.Counter("scribe_discovery_datagrams_sent_total",
		"Datagrams sent to announce this node, counted once per network.")
	m.calls = m.Counter("scribe_discovery_calls_total", "Calls to addresses suggested by discovery.")
	m.failedCalls = m.Counter("scribe_discovery_call_failures_total", "Discovery calls that got no response or were rejected.")
	m.failedLookups = m.Counter("scribe_discovery_lookup_failures_total", "DNS lookups that failed or returned no records.")
	m.GaugeFunc("scribe_discovery_addresses", "Addresses that discovery calls; at most 256.", func() (n float64) {
		f.withLock(func(time.Duration) { n = float64(f.core.Addresses()) })
		return n
	})
	m.GaugeFunc("scribe_discovery_other_ledgers", "Other ledgers with the same cluster.name that this member can reach.",
		func() float64 { return float64(len(f.rivalClusters())) })
	return m
}
