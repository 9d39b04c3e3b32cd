package readonly

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
)

// metrics of one Archive.
type metrics struct {
	metricset.Set
	looks *prometheus.CounterVec
}

func newMetrics(a *Archive, r prometheus.Registerer) *metrics {
	m := &metrics{looks: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_reader_looks_total",
		Help: "Looks for a newer publication, by what came of them."}, []string{"result"})}
	for _, result := range []string{"ok", "failed"} {
		m.looks.WithLabelValues(result)
	}
	m.Add(m.looks)
	m.GaugeFunc("scribe_reader_published_entries", "Entries of the publication that is served.",
		func() float64 { return float64(a.current.Load().Checkpoint.Size) })
	m.GaugeFunc("scribe_reader_published_version", "Version of the manifest that is served.",
		func() float64 { return float64(a.current.Load().Version) })
	m.GaugeFunc("scribe_reader_behind_seconds",
		"For how long looks for a newer publication have failed; 0 while they do not.", func() float64 {
			if t := a.trouble.Load(); t != nil {
				return a.opts.Now().Sub(t.since).Seconds()
			}
			return 0
		})
	m.GaugeFunc(clock.StalenessMetricName, clock.StalenessMetricHelp, func() float64 { return a.Staleness().Gauge() })
	m.MustRegister(r)
	return m
}

func (m *metrics) looked(err error) {
	result := "ok"
	if err != nil {
		result = "failed"
	}
	m.looks.WithLabelValues(result).Inc()
}
