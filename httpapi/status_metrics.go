package httpapi

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
)

// metrics holds the HTTP metrics. Labels are the route class, method and status class, and never a
// key, ID or path.
type metrics struct {
	api       *API
	started   time.Time
	requests  *prometheus.CounterVec
	limited   *prometheus.CounterVec
	latencies [numClasses]metricset.Latency
	duration  *prometheus.Desc
	inFlight  *prometheus.Desc
	bytes     *prometheus.Desc
	rejected  *prometheus.Desc
	text      http.Handler
}

// routeMetrics caches the counters of one route.
type routeMetrics struct {
	latency *metricset.Latency
	codes   [codeClasses]prometheus.Counter
}

// codeClasses is the number of status classes: aborted (no status was sent), and 1xx to 5xx.
const codeClasses = 6

func newMetrics(a *API) *metrics {
	m := &metrics{
		api:     a,
		started: time.Now(),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "scribe_http_requests_total",
			Help: "Requests by route class, method and status class (1xx to 5xx, or aborted).",
		}, []string{"route", "method", "code"}),
		limited: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "scribe_http_rate_limited_total",
			Help: "Requests rejected with 429, by scope (address or caller) and limit (requests, bytes, open or wrong_keys).",
		}, []string{"by", "limit"}),
		duration: metricset.NewHistogramDesc("scribe_http_request_duration_seconds",
			"Time from receiving a request's headers to sending the last chunk of its response, by route class.",
			"route"),
		inFlight: prometheus.NewDesc("scribe_http_requests_in_flight", "Requests being handled.", nil, nil),
		bytes: prometheus.NewDesc("scribe_http_in_flight_bytes",
			"Memory reserved for request bodies, pages and large values, in bytes.", nil, nil),
		rejected: prometheus.NewDesc("scribe_http_in_flight_refusals_total",
			"Requests that timed out waiting for memory (limits.max_inflight_bytes). Also counts "+
				"uploads aborted to free memory for earlier ones.", nil, nil),
		text: promhttp.HandlerFor(a.opt.Gatherer, promhttp.HandlerOpts{}),
	}
	if a.opt.Registerer != nil {
		a.opt.Registerer.MustRegister(m.requests, m.limited, m, newHealthMetrics(a))
	}
	return m
}

// registerRoute creates the counters for rt.
func (m *metrics) registerRoute(rt *route) {
	method := rt.method
	if method == "" {
		method = "other"
	}
	rm := &routeMetrics{latency: &m.latencies[rt.class]}
	for i, code := range [codeClasses]string{"aborted", "1xx", "2xx", "3xx", "4xx", "5xx"} {
		rm.codes[i] = m.requests.WithLabelValues(rt.class.String(), method, code)
	}
	rt.metrics = rm
}

func (rm *routeMetrics) observe(status int, elapsed time.Duration) {
	rm.latency.Observe(elapsed)
	i := status / 100
	if i >= codeClasses {
		i = 0
	}
	rm.codes[i].Inc()
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.duration
	ch <- m.inFlight
	ch <- m.bytes
	ch <- m.rejected
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	for cl := range numClasses {
		h, err := m.latencies[cl].Histogram(m.duration, cl.String())
		if err != nil {
			h = prometheus.NewInvalidMetric(m.duration, err)
		}
		ch <- h
	}
	ch <- prometheus.MustNewConstMetric(m.inFlight, prometheus.GaugeValue, float64(m.api.inFlight.Load()))
	ch <- prometheus.MustNewConstMetric(m.bytes, prometheus.GaugeValue, float64(m.api.budget.Held()))
	ch <- prometheus.MustNewConstMetric(m.rejected, prometheus.CounterValue, float64(m.api.budget.Rejected()))
}

// latencyJSON summarizes one route class. Latencies are in milliseconds, cover the time since
// startup, and are accurate to about 6%.
type latencyJSON struct {
	Count uint64  `json:"count"`
	P50   float64 `json:"p50_ms"`
	P95   float64 `json:"p95_ms"`
	P99   float64 `json:"p99_ms"`
	// Buckets holds pairs of an upper bound and a count. The difference between two responses gives
	// the latencies of the time between them.
	Buckets [][2]float64 `json:"buckets"`
}

// diskJSON describes the file system of the data directory.
type diskJSON struct {
	Free    uint64 `json:"free_bytes"`
	Reserve uint64 `json:"reserve_bytes"` // writes are rejected below this
}

// getMetricsSummary serves /metrics. It returns a JSON summary, or the Prometheus text format if
// the Accept header requests it.
func (h healthHandler) getMetricsSummary(c *call) error {
	if c.resp.negotiate("text/plain", "application/openmetrics-text", "application/vnd.google.protobuf") {
		return h.getMetricsText(c)
	}
	routes := make(map[string]latencyJSON)
	for cl := range numClasses {
		count, at := h.metrics.latencies[cl].Quantiles(0.5, 0.95, 0.99)
		if count == 0 {
			continue
		}
		var buckets [][2]float64
		for bound, n := range h.metrics.latencies[cl].Buckets() {
			buckets = append(buckets, [2]float64{toMillis(bound), float64(n)})
		}
		routes[cl.String()] = latencyJSON{count, toMillis(at[0]), toMillis(at[1]), toMillis(at[2]), buckets}
	}
	s := h.backend.Status.Status()
	return c.resp.encodeJSON(http.StatusOK, struct {
		NodeID        uint64                 `json:"node_id"`
		Role          string                 `json:"role"`
		UptimeSeconds float64                `json:"uptime_seconds"`
		Term          uint64                 `json:"term"`
		CommitIndex   uint64                 `json:"commit_index"`
		AppliedIndex  uint64                 `json:"applied_index"`
		TreeSize      uint64                 `json:"tree_size"`
		InFlight      int64                  `json:"requests_in_flight"`
		InFlightBytes int64                  `json:"in_flight_bytes"`
		Routes        map[string]latencyJSON `json:"routes"`
		Disk          diskJSON               `json:"disk,omitzero"`
		Tier          *tierStatusJSON        `json:"tier,omitempty"`
		Signing       *signingJSON           `json:"signing,omitempty"`
	}{s.NodeID, s.Role, time.Since(h.metrics.started).Seconds(), s.Term, s.CommitIndex, s.AppliedIndex, s.TreeSize,
		h.inFlight.Load(), h.budget.Held(), routes, diskJSON{s.FreeBytes, s.ReserveBytes},
		tierSummary(h.backend.Status.TierStatus()), signingOf(h.backend.Status.SigningStatus())})
}

func toMillis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// getMetricsText serves /metrics/prometheus. It always uses the text format.
func (h healthHandler) getMetricsText(c *call) error {
	r := c.req.Clone(c.req.Request.Context()) // the lease monitor reads the original headers
	r.Header.Del("Accept")                    // otherwise promhttp may respond with protocol buffers
	c.resp.head.add("Cache-Control", "no-store")
	c.resp.head.moveTo(c.resp.w)
	c.resp.setStatus(http.StatusOK)
	c.resp.extendWriteDeadline()
	h.metrics.text.ServeHTTP(c.resp.w, r)
	return nil
}

// healthMetrics exports the contents of /health and /cluster/status as gauges for alerting. Unlike
// the node's own metrics, they are also available while the process bootstraps, joins or rebuilds a
// node.
type healthMetrics struct {
	api                                                                *API
	condition, problem, damaged, hasLeader, leading, member, backupAge *prometheus.Desc
}

func newHealthMetrics(a *API) *healthMetrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, nil)
	}
	return &healthMetrics{
		api:       a,
		condition: desc("scribe_health_condition", "1 while /health lists a condition with this code.", "code"),
		problem: desc("scribe_health_problem",
			"1 while /health reports a problem with this part: serving, tier, signing, key_holders, "+
				"clock, audit_file or read_log.", "part"),
		damaged: desc("scribe_health_damaged_copies",
			"Segment files and objects that /health lists as corrupt and not yet repaired."),
		hasLeader: desc("scribe_health_has_leader", "1 while this node knows of a leader. Not exported by an archive reader."),
		leading:   desc("scribe_health_leading", "1 while this node is the leader."),
		member: desc("scribe_health_member_healthy",
			"1 if the member is healthy, as in /cluster/members. Exported only by the leader.", "member"),
		backupAge: desc("scribe_backup_age_seconds", "Time since the last backup was completed. Before the first one, it is +Inf after a restore or a recovery, and otherwise not exported."),
	}
}

// Describe implements prometheus.Collector.
func (m *healthMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.condition, m.problem, m.damaged, m.hasLeader, m.leading, m.member, m.backupAge} {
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
	n := readConditions(m.api.opt.Backend().Status, &m.api.opt)
	s, isPresent := &n.node, make(map[condition.Code]bool)
	for _, code := range condition.All {
		isPresent[code] = false
	}
	for _, p := range n.problems() {
		isPresent[p.Code] = true
	}
	for code, set := range isPresent {
		flag(m.condition, set, string(code))
	}
	flag(m.problem, s.Fault != "" || !s.Ready, "serving")
	flag(m.problem, n.tier.Problem != "", "tier")
	flag(m.problem, n.signing.Problem != "", "signing")
	flag(m.problem, n.signing.Holders.Problem != "", "key_holders")
	flag(m.problem, n.clock.Warning() != "", "clock")
	flag(m.problem, n.access.Audit != "", "audit_file")
	flag(m.problem, n.access.ReadLog != "", "read_log")
	damaged := 0.0
	for _, d := range s.Damaged {
		if d.What != "upload" { // uploads also fail while the object store is unreachable
			damaged++
		}
	}
	ch <- prometheus.MustNewConstMetric(m.damaged, prometheus.GaugeValue, damaged)
	switch {
	case !s.LastBackup.IsZero():
		ch <- prometheus.MustNewConstMetric(m.backupAge, prometheus.GaugeValue, s.BackupAge.Seconds())
	case s.Checklist != nil && slices.Contains(s.Checklist.Remaining, checklist.BackupStep):
		// An infinite age exceeds the threshold of every alert rule that is already installed.
		ch <- prometheus.MustNewConstMetric(m.backupAge, prometheus.GaugeValue, math.Inf(1))
	}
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
