package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
)

// findingsBackoff sets the minimum pause after an audit that had findings, as a multiple of that
// audit's duration. The pause is needed because the next audit rereads the same data.
const findingsBackoff = 10

// followLedger repeats the audit until ctx is done. Findings are reported every time and determine
// the exit status. If there were no findings, the result of the last audit determines the status.
func (ac *auditCmd) followLedger(ctx context.Context, from auditSource, auditor *persistentAuditor) error {
	m := newAuditMetrics()
	if ac.flags.metrics != "" {
		at, end, err := m.startServer(ac.flags.metrics)
		if err != nil {
			return err
		}
		defer end()
		if !ac.out.json {
			fmt.Fprintf(ac.out.stdout, "metrics     http://%s/metrics\n", at)
		}
	}
	found, shown := 0, ac.flags.sourceKeys
	last := errors.New("stopped before the first audit finished")
	for {
		began := time.Now()
		known, r, err := auditor.auditStep(ctx, from)
		if err != nil && ctx.Err() != nil {
			break
		}
		m.recordAudit(r, err, auditor.State().Audited())
		if err == nil {
			err = lagError(from.name(), r)
		}
		last = err
		pause := ac.flags.follow
		switch {
		case err != nil:
			fmt.Fprintf(ac.env.stderr, "scribe: audit: %s%s\n", oneLine(err.Error()), ac.exit.hintFor(err))
		case !r.Clean():
			found += len(r.Findings)
			pause = max(pause, findingsBackoff*time.Since(began))
			fallthrough
		case r.Entries > 0 || shown != "" || r.NewKeys != nil || r.FormerOrigin != "" || ac.out.json:
			if err := ac.out.printAuditReport(from.name(), known, shown, r); err != nil {
				return err
			}
			shown = ""
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
			continue
		}
		break
	}
	if found > 0 {
		return &statusError{exitCorrupt, fmt.Sprintf("%s in %s", humanize.Count(found, "violation", "violations"), from.name())}
	}
	return last
}

// auditMetrics are the Prometheus metrics of scribe audit --follow.
type auditMetrics struct {
	registry                              *prometheus.Registry
	findings, audited, checkpoint, behind prometheus.Gauge
	last, unaccepted                      prometheus.Gauge
	steps                                 *prometheus.CounterVec
}

func newAuditMetrics() *auditMetrics {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "scribe", Subsystem: "audit", Name: name, Help: help})
	}
	m := &auditMetrics{registry: prometheus.NewRegistry(),
		findings:   gauge("findings", "Violations found by the last audit that completed."),
		audited:    gauge("entries", "Entries that have been audited successfully."),
		checkpoint: gauge("checkpoint_entries", "Size of the latest signed checkpoint that the ledger has presented."),
		behind:     gauge("behind", "1 if the ledger has fewer entries than it had before."),
		unaccepted: gauge("unaccepted_change", "1 if the audit waits for the user to accept a new key or a loss of entries."),
		last:       gauge("last_success_timestamp_seconds", "Time of the last audit that passed."),
		steps: prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: "scribe", Subsystem: "audit", Name: "steps_total",
			Help: "Audits by result: ok, findings, or failed if the audit could not be completed."}, []string{"result"}),
	}
	m.registry.MustRegister(m.findings, m.audited, m.checkpoint, m.behind, m.unaccepted, m.last, m.steps)
	for _, result := range []string{"ok", "findings", "failed"} {
		m.steps.WithLabelValues(result)
	}
	return m
}

func (m *auditMetrics) recordAudit(r *audit.Report, err error, audited uint64) {
	m.audited.Set(float64(audited))
	if errors.Is(err, audit.ErrOtherKey) || errors.Is(err, audit.ErrEntriesLost) {
		m.unaccepted.Set(1)
	}
	if err != nil {
		m.steps.WithLabelValues("failed").Inc()
		return
	}
	if !r.Behind {
		m.unaccepted.Set(0)
		m.findings.Set(float64(len(r.Findings)))
	}
	m.behind.Set(0)
	if r.Checkpoint.Origin != "" && !r.Behind {
		m.checkpoint.Set(float64(r.Checkpoint.Size))
	}
	switch {
	case !r.Clean():
		m.steps.WithLabelValues("findings").Inc()
	case r.Behind:
		m.behind.Set(1)
		m.steps.WithLabelValues("failed").Inc()
	default:
		m.steps.WithLabelValues("ok").Inc()
		m.last.SetToCurrentTime()
	}
}

// checkMetricsAddress rejects addresses that other machines could reach. The metrics are for a
// local scraper.
func checkMetricsAddress(address string) error {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return &usageError{fmt.Sprintf("--metrics %s is not a loopback address with a port; use 127.0.0.1:9101", address)}
	}
	return nil
}

// Limits of the metrics server.
const (
	metricsTimeout  = 10 * time.Second
	maxMetricsConns = 64
)

// startServer serves the metrics until end is called.
func (m *auditMetrics) startServer(address string) (at string, end func(), err error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return "", nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{}))
	hosts := httpapi.NewHostPolicy(nil, nil)
	server := httpserver.New(&http.Server{ReadTimeout: metricsTimeout, WriteTimeout: metricsTimeout, IdleTimeout: 2 * time.Minute,
		MaxHeaderBytes: 16 << 10, ErrorLog: log.New(io.Discard, "", 0),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			httpserver.MarkEvictable(w, r)
			if !hosts.Allows(r.Host) {
				http.Error(w, "the Host header must be localhost or an IP address, like that of --metrics", http.StatusForbidden)
				return
			}
			mux.ServeHTTP(w, r)
		}),
	}, httpserver.Options{MaxConns: maxMetricsConns, Common: func(string) bool { return false },
		Full: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "too many connections", http.StatusServiceUnavailable)
		})})
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return // the audit continues without metrics
		}
	}()
	return l.Addr().String(), func() {
		server.Close()
		<-done
	}, nil
}
