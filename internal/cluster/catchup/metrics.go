package catchup

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

// metrics count what is copied between members.
type metrics struct {
	set             metricset.Set
	installed       prometheus.Counter
	fetchedBytes    prometheus.Counter
	fetchedSegments prometheus.Counter
	farBytes        prometheus.Counter
	storeBytes      prometheus.Counter
	storeSegments   prometheus.Counter
	refetches       prometheus.Counter
	timeouts        prometheus.Counter
	dropped         *prometheus.CounterVec // by reason
	servedBytes     prometheus.Counter
	unsent          prometheus.Counter
}

func newMetrics(s *Copier) *metrics {
	m := new(metrics)
	counter := m.set.Counter
	m.installed = counter("scribe_node_snapshots_installed_total", "Snapshots of other members that were installed here.")
	m.fetchedBytes = counter("scribe_node_snapshot_fetched_bytes_total",
		"Bytes of manifests and segments that came from other members.")
	m.fetchedSegments = counter("scribe_node_snapshot_fetched_segments_total",
		"Segments that came from other members and were verified.")
	m.farBytes = counter("scribe_node_snapshot_far_bytes_total", "Bytes of segments that came from members in other regions.")
	m.storeBytes = counter("scribe_node_snapshot_store_bytes_total",
		"Bytes of segments that came from the object store, for a snapshot or in the place of damaged files.")
	m.storeSegments = counter("scribe_node_snapshot_store_segments_total",
		"Segments that came from the object store whole and were verified, for a snapshot or in the place of damaged files.")
	m.refetches = counter("scribe_node_snapshot_refetches_total", "Segments that came damaged.")
	m.timeouts = counter("scribe_node_snapshot_timeouts_total", "Requests for parts of a snapshot that were not answered.")
	m.dropped = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_node_bulk_dropped_total",
		Help: "Bulk frames of other members that were dropped."}, []string{"reason"})
	m.set.Add(m.dropped)
	m.servedBytes = counter("scribe_node_snapshot_served_bytes_total",
		"Bytes of manifests and segments that other members copied from here.")
	m.unsent = counter("scribe_node_snapshot_unsent_total", "Answers that the network had no room for.")
	m.set.GaugeFunc("scribe_node_snapshot_fetching", "1 while this node fetches a snapshot.", func() float64 {
		if s.Progress() != "" {
			return 1
		}
		return 0
	})
	m.set.MustRegister(s.opts.Registerer)
	return m
}
