package catchup

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

// metrics counts snapshot and segment transfers.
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
	m.installed = counter("scribe_node_snapshots_installed_total", "Snapshots from other members installed on this node.")
	m.fetchedBytes = counter("scribe_node_snapshot_fetched_bytes_total",
		"Bytes of manifests and segments received from other members.")
	m.fetchedSegments = counter("scribe_node_snapshot_fetched_segments_total",
		"Segments received from other members and verified.")
	m.farBytes = counter("scribe_node_snapshot_far_bytes_total", "Bytes of segments received from members in other regions.")
	m.storeBytes = counter("scribe_node_snapshot_store_bytes_total",
		"Bytes of segments downloaded from the object store for snapshots or repairs.")
	m.storeSegments = counter("scribe_node_snapshot_store_segments_total",
		"Segments downloaded from the object store and verified, for snapshots or repairs.")
	m.refetches = counter("scribe_node_snapshot_refetches_total", "Segments that arrived corrupt.")
	m.timeouts = counter("scribe_node_snapshot_timeouts_total", "Snapshot chunk requests that timed out.")
	m.dropped = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_node_bulk_dropped_total",
		Help: "Bulk frames from other members that were dropped."}, []string{"reason"})
	m.set.Add(m.dropped)
	m.servedBytes = counter("scribe_node_snapshot_served_bytes_total",
		"Bytes of manifests and segments served to other members.")
	m.unsent = counter("scribe_node_snapshot_unsent_total",
		"Responses to other members' snapshot requests, dropped because the send queue was full.")
	m.set.GaugeFunc("scribe_node_snapshot_fetching", "1 while this node is fetching a snapshot.", func() float64 {
		if s.Progress() != "" {
			return 1
		}
		return 0
	})
	m.set.MustRegister(s.opts.Registerer)
	return m
}
