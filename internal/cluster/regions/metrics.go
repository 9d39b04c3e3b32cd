package regions

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Metrics exports a Monitor's current view. Removed regions have no series.
type Metrics struct {
	region string
	view   func() *nodeapi.Regions
	all    []*prometheus.Desc

	info, members, voters, heard, leads, entries, bytes, seconds, checkpoint *prometheus.Desc
}

// NewMetrics returns the collector for a member in region. No label is named "region", because
// Prometheus often attaches that label itself.
func NewMetrics(region string, view func() *nodeapi.Regions) *Metrics {
	m := &Metrics{region: region, view: view}
	desc := func(name, help, label string) *prometheus.Desc {
		d := prometheus.NewDesc(name, help, []string{label}, nil)
		m.all = append(m.all, d)
		return d
	}
	m.info = desc("scribe_region_info", "Always 1. The label gives this node's region.", "node_region")
	m.members = desc("scribe_region_members", "Members in that region.", "peer_region")
	m.voters = desc("scribe_region_voters", "Voters in that region.", "peer_region")
	m.heard = desc("scribe_region_heard_members", "Members in that region that are in contact with any member that this node can reach.", "peer_region")
	m.leads = desc("scribe_region_leads", "1 while the leader is in that region.", "peer_region")
	m.entries = desc("scribe_region_lag_entries", "Committed log entries that no member in that region has acknowledged, as reported by the leader.", "peer_region")
	m.bytes = desc("scribe_region_lag_bytes", "Bytes of the committed log entries that no member in that region has acknowledged.", "peer_region")
	m.seconds = desc("scribe_region_lag_seconds", "Age of the oldest committed log entry that no member in that region has acknowledged.", "peer_region")
	m.checkpoint = desc("scribe_region_checkpoint_age_seconds", "Time since that region saw a new signed checkpoint. It grows while the ledger is idle.", "peer_region")
	return m
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(to chan<- *prometheus.Desc) {
	for _, d := range m.all {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, region string, v float64) {
		// fails if the name is not UTF-8
		if g, err := prometheus.NewConstMetric(d, prometheus.GaugeValue, v, region); err == nil {
			to <- g
		}
	}
	if m.region != "" {
		gauge(m.info, m.region, 1)
	}
	view := m.view()
	if view == nil {
		return
	}
	for _, r := range view.List {
		leads := 0.0
		if r.Leads {
			leads = 1
		}
		gauge(m.leads, r.Name, leads)
		gauge(m.members, r.Name, float64(r.Members))
		gauge(m.voters, r.Name, float64(r.Voters))
		gauge(m.heard, r.Name, float64(r.Heard))
		if r.Lag != nil {
			gauge(m.entries, r.Name, float64(r.Lag.Entries))
			gauge(m.bytes, r.Name, float64(r.Lag.Bytes))
			gauge(m.seconds, r.Name, r.Lag.Seconds)
		}
		if r.Checkpoint != nil {
			gauge(m.checkpoint, r.Name, r.Checkpoint.AgeSeconds)
		}
	}
}
