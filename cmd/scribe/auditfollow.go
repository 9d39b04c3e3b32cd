package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// rest is how much longer an audit that found something waits than it took: it reads the same again.
const rest = 10

// followLedger audits again and again until the context ends. What does not hold is told each time, and decides the exit status;
// else the last audit does.
func (ac *auditCmd) followLedger(ctx context.Context, from auditSource, auditor *keptAudit) error {
	m := newAuditMetrics()
	if ac.flags.metrics != "" {
		at, end, err := m.serve(ac.flags.metrics)
		if err != nil {
			return err
		}
		defer end()
		if !ac.out.json {
			fmt.Fprintf(ac.out.stdout, "metrics     http://%s/metrics\n", at)
		}
	}
	found, shown := 0, ac.flags.shown
	last := errors.New("it was stopped before the first audit had ended")
	for {
		began := time.Now()
		known, r, err := auditor.step(ctx, from)
		if err != nil && ctx.Err() != nil {
			break
		}
		m.seen(r, err, auditor.State().Audited())
		if err == nil {
			err = lagOf(from.name(), r)
		}
		last = err
		pause := ac.flags.follow
		switch {
		case err != nil:
			fmt.Fprintf(ac.env.stderr, "scribe: audit: %s%s\n", oneLine(err.Error()), ac.exit.hintFor(err))
		case !r.Clean():
			found += len(r.Findings)
			pause = max(pause, rest*time.Since(began))
			fallthrough
		case r.Entries > 0 || shown != "" || r.NewKeys != nil || ac.out.json:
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
		return &statusError{exitDamage, fmt.Sprintf("%s in %s", humanize.Count(found, "thing did not hold", "things did not hold"), from.name())}
	}
	return last
}

// auditMetrics are what an audit that goes on tells Prometheus.
type auditMetrics struct {
	registry                              *prometheus.Registry
	findings, audited, checkpoint, behind prometheus.Gauge
	last                                  prometheus.Gauge
	steps                                 *prometheus.CounterVec
}

func newAuditMetrics() *auditMetrics {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "scribe", Subsystem: "audit", Name: name, Help: help})
	}
	m := &auditMetrics{registry: prometheus.NewRegistry(),
		findings:   gauge("findings", "Things that did not hold in the last audit that could be made."),
		audited:    gauge("entries", "Entries that were audited, and hold."),
		checkpoint: gauge("checkpoint_entries", "Entries of the newest signed checkpoint that the ledger has shown."),
		behind:     gauge("behind", "1 when the ledger shows fewer entries than it did before."),
		last:       gauge("last_success_timestamp_seconds", "When all held last."),
		steps: prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: "scribe", Subsystem: "audit", Name: "steps_total",
			Help: "Audits: ok, findings, or failed when they could not be made."}, []string{"result"}),
	}
	m.registry.MustRegister(m.findings, m.audited, m.checkpoint, m.behind, m.last, m.steps)
	for _, result := range []string{"ok", "findings", "failed"} {
		m.steps.WithLabelValues(result)
	}
	return m
}

func (m *auditMetrics) seen(r *audit.Report, err error, audited uint64) {
	m.audited.Set(float64(audited))
	if err != nil {
		m.steps.WithLabelValues("failed").Inc()
		return
	}
	if !r.Behind {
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

// checkMetricsAddress refuses addresses that other machines could reach: the metrics are for a scraper on this one.
func checkMetricsAddress(address string) error {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return &usageError{fmt.Sprintf("--metrics %s is no loopback address with a port; use 127.0.0.1:9101", address)}
	}
	return nil
}

// serve answers Prometheus until end is called.
func (m *auditMetrics) serve(address string) (at string, end func(), err error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return "", nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{}))
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return // without metrics the audit goes on
		}
	}()
	return l.Addr().String(), func() {
		server.Close()
		<-done
	}, nil
}
