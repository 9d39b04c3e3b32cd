package gateway

import (
	"context"
	"log/slog"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/scribe-ledger/scribe/internal/base/logflow"
)

type metrics struct {
	handler   http.Handler
	calls     *prometheus.CounterVec
	durations *prometheus.HistogramVec
	transfers *prometheus.CounterVec
	failures  prometheus.Counter
}

func newMetrics(opts Options, calls, turns chan struct{}) *metrics {
	registry := prometheus.NewRegistry()
	m := &metrics{
		handler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{DisableCompression: true}),
		calls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "scribe_gateway_calls_total", Help: "Finished calls."}, []string{"route", "status"}),
		durations: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "scribe_gateway_call_seconds", Help: "Duration of calls."}, []string{"route"}),
		transfers: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "scribe_gateway_transfers_total", Help: "Submitted transfers."}, []string{"outcome"}),
		failures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "scribe_gateway_verification_failures_total",
			Help: "Calls in which a verification failed. Alert on any increase."}),
	}
	occupancy := func(name, help string, semaphore chan struct{}) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(len(semaphore)) })
	}
	registry.MustRegister(m.calls, m.durations, m.transfers, m.failures,
		occupancy("scribe_gateway_calls_in_flight",
			"Calls in progress, which count against the limit on concurrent calls.", calls),
		occupancy("scribe_gateway_large_calls_in_flight",
			"Lists and large calls that have their turn, which count against their own limit.", turns),
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	if opts.DroppedLogLines != nil {
		registry.MustRegister(logflow.NewDroppedMetric(opts.DroppedLogLines))
	}
	if opts.AnswerLogBytes != nil {
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "scribe_gateway_answer_log_bytes", Help: "Size of the file of --answer-log, without its rotated files."},
			func() float64 { return float64(opts.AnswerLogBytes()) }))
	}
	return m
}

var traceparent = regexp.MustCompile(`^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$`)

// record counts and logs a finished call. It omits the text of an error, which can name keys.
func (s *server) record(c *call, status int) {
	path, seconds := c.request.URL.Path, time.Since(c.began).Seconds()
	s.metrics.calls.WithLabelValues(path, strconv.Itoa(status)).Inc()
	s.metrics.durations.WithLabelValues(path).Observe(seconds)

	level := slog.LevelInfo
	if c.code == codeVerificationFailed {
		level = slog.LevelError
		s.metrics.failures.Inc()
	}
	line := slog.NewRecord(time.Now(), level, "call", 0)
	line.AddAttrs(slog.String("route", path), slog.Int("status", status), slog.Float64("seconds", seconds))
	if c.code != "" {
		line.AddAttrs(slog.String("code", string(c.code)))
	}
	if trace := c.request.Header.Get("Traceparent"); traceparent.MatchString(trace) {
		line.AddAttrs(slog.String("traceparent", trace))
	}
	if len(c.seqs) > 0 {
		line.AddAttrs(slog.String("origin", c.origin), slog.Any("seqs", c.seqs))
	}
	_ = s.opts.Logger.Handler().Handle(context.Background(), line) // A full log must not hide a write's receipt.
}
