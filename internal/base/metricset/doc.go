// Package metricset manages the Prometheus metrics of a component that can be closed and reopened
// within one process, such as a log, a ledger or a rebuilt node. The metrics are registered and
// unregistered together, so the next instance can register the same names.
//
// A Set must be used by one goroutine until it is registered. The metrics in it are safe for
// concurrent use.
//
// # Declare a metric
//
// docs/reference/metrics.md is generated from the source of all packages, whether or not they use a
// Set. A declaration must therefore spell out the metric's whole name, its help text and its label
// names as literals, in one of these forms:
//
//	f("scribe_x_total", "Help text.", "label")
//	f(prometheus.CounterOpts{Name: "scribe_x_total", Help: "Help text."}, []string{"label"})
//	prometheus.GaugeOpts{Name: "scribe_x", Help: "Help text.", ConstLabels: prometheus.Labels{"label": v}}
//
// The help text is plain text that ends with a period. A metric is listed as a histogram if the name
// of f contains Histogram, as a counter if its own name ends in _total, and otherwise as a gauge.
// UPDATE_DOCS=1 go test ./internal/test/repo -run MetricsPage regenerates the page.
package metricset
