package logflow

import "github.com/prometheus/client_golang/prometheus"

// NewDroppedMetric returns the metric of a program's lost log lines, which dropped counts.
func NewDroppedMetric(dropped func() uint64) prometheus.Collector {
	opts := prometheus.CounterOpts{
		Name: "scribe_log_dropped_lines_total",
		Help: "Log lines lost because standard error or the log file stalled or failed.",
	}
	return prometheus.NewCounterFunc(opts, func() float64 { return float64(dropped()) })
}
