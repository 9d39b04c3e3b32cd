package membership

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Metrics exports the liveness and feature levels of the current members. Removed members have no
// series.
type Metrics struct {
	members  func() raft.Membership
	detector *Detector
	levels   Levels

	silent, level, waiting, unconfirmed *prometheus.Desc
}

// NewMetrics returns the collector. It calls members and levels during collection.
func NewMetrics(members func() raft.Membership, d *Detector, levels Levels) *Metrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, nil)
	}
	return &Metrics{members: members, detector: d, levels: levels,
		silent: desc("scribe_member_silent_seconds",
			"Time since this node, or any member that it can reach, had contact with that member.", "member"),
		level:       desc("scribe_cluster_level", "The cluster's feature level: the format version in use."),
		waiting:     desc("scribe_upgrade_waiting_members", "Members not known to run the version that the cluster is being upgraded to."),
		unconfirmed: desc("scribe_upgrade_unconfirmed", "1 while all members are upgraded and the upgrade is not confirmed."),
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.silent, m.level, m.waiting, m.unconfirmed} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	members := m.members()
	for _, x := range members.Members {
		l, _ := m.detector.Liveness(x.ID, time.Time{})
		gauge(m.silent, l.Silence.Seconds(), strconv.FormatUint(x.ID, 10))
	}
	u, unconfirmed := m.levels.Upgrade(members), 0.0
	if u.State == nodeapi.UpgradeUnconfirmed {
		unconfirmed = 1
	}
	gauge(m.level, float64(members.Level))
	gauge(m.waiting, float64(len(u.WaitsFor)))
	gauge(m.unconfirmed, unconfirmed)
}
