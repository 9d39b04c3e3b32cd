package wal

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

type metrics struct {
	metricset.Set
	appends  prometheus.Counter
	bytes    prometheus.Counter
	sync     prometheus.Histogram
	files    prometheus.Gauge
	recycled prometheus.Counter
}

func newMetrics() *metrics {
	m := &metrics{
		sync: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_wal_sync_seconds",
			Help: "Time to sync a written batch.", Buckets: prometheus.ExponentialBuckets(50e-6, 2, 16)}),
		files: prometheus.NewGauge(prometheus.GaugeOpts{Name: "scribe_wal_files",
			Help: "Log files in use, excluding spares."}),
	}
	m.appends = m.Counter("scribe_wal_appends_total", "Batches made durable.")
	m.bytes = m.Counter("scribe_wal_bytes_total", "Bytes written to log files, headers and padding included.")
	m.recycled = m.Counter("scribe_wal_recycled_total", "Log files recycled from spares instead of newly created.")
	m.Add(m.sync, m.files)
	return m
}
