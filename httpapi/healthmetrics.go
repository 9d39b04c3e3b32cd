package httpapi

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// healthMetrics exports the contents of /health and /cluster/status as gauges for alerting. Unlike
// the node's own metrics, they are also available while the process bootstraps, joins or rebuilds a
// node.
type healthMetrics struct {
	api                                          *API
	problem, damaged, hasLeader, leading, member *prometheus.Desc
}

func newHealthMetrics(a *API) *healthMetrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, nil)
	}
	return &healthMetrics{
		api:     a,
		problem: desc("scribe_health_problem", "1 while /health reports a problem with this part.", "part"),
		damaged: desc("scribe_health_damaged_copies",
			"Segment files and objects that /health lists as corrupt and not yet repaired."),
		hasLeader: desc("scribe_health_has_leader", "1 while this node knows of a leader. Not exported by an archive reader."),
		leading:   desc("scribe_health_leading", "1 while this node is the leader."),
		member: desc("scribe_health_member_healthy",
			"1 if the member is healthy, as in /cluster/members. Exported only by the leader.", "member"),
	}
}

// Describe implements prometheus.Collector.
func (m *healthMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.problem, m.damaged, m.hasLeader, m.leading, m.member} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m *healthMetrics) Collect(ch chan<- prometheus.Metric) {
	flag := func(d *prometheus.Desc, set bool, labels ...string) {
		value := 0.0
		if set {
			value = 1
		}
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	backend := m.api.opt.Backend()
	s := backend.Status()
	flag(m.problem, s.Fault != "" || !s.Ready, "serving")
	flag(m.problem, backend.TierStatus().Problem != "", "tier")
	signing := backend.SigningStatus()
	flag(m.problem, signing.Problem != "", "signing")
	flag(m.problem, signing.Holders.Problem != "", "key_holders")
	flag(m.problem, backend.Clock().Warning() != "", "clock")
	flag(m.problem, m.api.opt.Access().Audit != "", "audit_file")
	damaged := 0.0
	for _, d := range s.Damaged {
		if d.What != "upload" { // uploads also fail while the object store is unreachable
			damaged++
		}
	}
	ch <- prometheus.MustNewConstMetric(m.damaged, prometheus.GaugeValue, damaged)
	if s.NodeID == 0 {
		return // an archive reader is not a member
	}
	// A failed or removed node remembers a leader that may no longer exist.
	hasLeader := s.Leader != 0 && s.Fault == ""
	leading := hasLeader && s.Leader == s.NodeID
	flag(m.hasLeader, hasLeader)
	flag(m.leading, leading)
	if leading {
		for _, v := range s.Members {
			flag(m.member, v.Healthy, strconv.FormatUint(v.NodeID, 10))
		}
	}
}
