package main

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/diag"
)

// buildMetric tells in its labels what this program was built from; its value is always 1.
func buildMetric() prometheus.Collector {
	b := diag.ReadBuildInfo()
	metric := prometheus.NewGauge(prometheus.GaugeOpts{Name: "scribe_build_info",
		Help:        "1, with the version, the commit and the Go version that this program was built from.",
		ConstLabels: prometheus.Labels{"version": b.Version, "revision": b.Revision, "goversion": b.Go}})
	metric.Set(1)
	return metric
}
