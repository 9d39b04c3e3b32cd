package readonly

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
)

// metrics holds one Archive's metrics.
type metrics struct {
	metricset.Set
	polls *prometheus.CounterVec
}

func newMetrics(a *Archive, r prometheus.Registerer) *metrics {
	m := &metrics{polls: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_reader_looks_total",
		Help: "Polls for a newer publication, by result: ok or failed."}, []string{"result"})}
	for _, result := range []string{"ok", "failed"} {
		m.polls.WithLabelValues(result)
	}
	m.Add(m.polls)
	m.GaugeFunc("scribe_reader_published_entries", "Entries in the publication being served.",
		func() float64 { return float64(a.current.Load().Checkpoint.Size) })
	m.GaugeFunc("scribe_reader_published_version", "Version of the manifest being served.",
		func() float64 { return float64(a.current.Load().Version) })
	m.GaugeFunc("scribe_reader_behind_seconds",
		"Time for which polls for a newer publication have been failing; 0 if the last one succeeded.", func() float64 {
			if t := a.failure.Load(); t != nil {
				return a.opts.Now().Sub(t.since).Seconds()
			}
			return 0
		})
	m.GaugeFunc(clock.StalenessMetric.Name, clock.StalenessMetric.Help, func() float64 { return a.Staleness().Gauge() })
	m.MustRegister(r)
	return m
}

func (m *metrics) recordPoll(err error) {
	result := "ok"
	if err != nil {
		result = "failed"
	}
	m.polls.WithLabelValues(result).Inc()
}
