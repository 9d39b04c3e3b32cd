package main

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/diag"
)

// buildMetric returns a gauge whose labels describe the build. Its value is always 1.
func buildMetric() prometheus.Collector {
	b := diag.ReadBuildInfo()
	metric := prometheus.NewGauge(prometheus.GaugeOpts{Name: "scribe_build_info",
		Help:        "Always 1. The labels give the version, commit and Go version of the binary.",
		ConstLabels: prometheus.Labels{"version": b.Version, "revision": b.Revision, "goversion": b.Go}})
	metric.Set(1)
	return metric
}
