package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// findingsBackoff sets the minimum pause after an audit that could not continue past a finding, as a
// multiple of that audit's duration. The next audit rereads the same data.
const findingsBackoff = 10

// followLedger repeats the audit until ctx is done. Findings are part of every report and determine
// the exit status. If there were no findings, the result of the last audit determines the status.
func (ac *auditCmd) followLedger(ctx context.Context, from auditSource, auditor *persistentAuditor) error {
	m := newAuditMetrics()
	if ac.flags.metrics != "" {
		at, end, err := serveMetrics(ac.flags.metrics, m.registry)
		if err != nil {
			return err
		}
		defer end()
		if !ac.out.json {
			fmt.Fprintf(ac.out.stdout, "metrics     http://%s/metrics\n", at)
		}
	}
	found, shown, isFirst := 0, ac.flags.sourceKeys, true
	var skipped []string
	last := errors.New("stopped before the first audit finished")
	for {
		began := time.Now()
		known, r, err := auditor.auditStep(ctx, from)
		ac.out.status.end() // after the first audit, a silent auditor is idle
		if err != nil && ctx.Err() != nil {
			break
		}
		m.recordAudit(r, err, auditor.State().Audited())
		if err == nil {
			err = ac.lagError(from.name(), r)
		}
		last = err
		if err == nil {
			last = answerLogError(r)
		}
		pause := ac.flags.follow
		if r != nil && !r.Clean() {
			found = max(found, len(r.Findings))
			if r.Audited < r.Checkpoint.Size {
				pause = max(pause, findingsBackoff*time.Since(began))
			}
		}
		if err == nil && (isFirst || ac.out.json || hasNews(r, skipped)) {
			if err := ac.out.printAuditReport(from.name(), known, shown, r); err != nil {
				return err
			}
			shown, isFirst, skipped = "", false, r.Skipped
		}
		if last != nil {
			fmt.Fprintf(ac.env.stderr, "scribe: audit: %s%s\n", oneLine(last.Error()), ac.exit.hintFor(last))
		}
		if backoff.Sleep(ctx, pause) != nil {
			break
		}
	}
	if found > 0 {
		return &statusError{exitCorrupt, fmt.Sprintf("%s in %s", humanize.Count(found, "violation", "violations"), from.name())}
	}
	return last
}

// hasNews reports whether r tells more than the last printed report, which had skipped these checks.
func hasNews(r *audit.Report, skipped []string) bool {
	hasProgress := r.Entries+r.Newer+r.Answers.Checked > 0
	hasNewProblem := r.NewFindings() > 0 || r.Stopped != nil || !slices.Equal(r.Skipped, skipped)
	hasNewTrust := r.NewKeys != nil || r.FormerOrigin != ""
	return hasProgress || hasNewProblem || hasNewTrust
}

// auditMetrics are the Prometheus metrics of scribe audit --follow.
type auditMetrics struct {
	registry                              *prometheus.Registry
	findings, audited, checkpoint, behind prometheus.Gauge
	last, unaccepted                      prometheus.Gauge
	newer, pending, confirmed             prometheus.Gauge
	newFindings, answers, skipped         prometheus.Counter
	steps                                 *prometheus.CounterVec
}

func newAuditMetrics() *auditMetrics {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &auditMetrics{registry: prometheus.NewRegistry(),
		findings:    gauge("scribe_audit_findings", "Findings of the last completed pass, including known ones."),
		newFindings: counter("scribe_audit_new_findings_total", "Findings that were not known before."),
		answers:     counter("scribe_audit_answers_checked_total", "Kept answers that were checked."),
		skipped: counter("scribe_audit_answers_skipped_total",
			"Lines of answer logs that are unreadable, not signed by the ledger, or about lost entries."),
		pending: gauge("scribe_audit_answers_pending", "Kept answers that wait for a later pass."),
		newer: gauge("scribe_audit_newer_entries",
			"Entries that existed when the last pass began, and that its checkpoint did not cover."),
		confirmed:  gauge("scribe_audit_confirmed_entries", "Size of the last checkpoint that this process has cosigned and published."),
		audited:    gauge("scribe_audit_entries", "Entries that have been audited successfully."),
		checkpoint: gauge("scribe_audit_checkpoint_entries", "Size of the latest signed checkpoint that the ledger has presented."),
		behind:     gauge("scribe_audit_behind", "1 if the ledger has fewer entries than the auditor saw earlier."),
		unaccepted: gauge("scribe_audit_unaccepted_change", "1 if the audit waits for the user to accept a new key or a loss of entries."),
		last: gauge("scribe_audit_last_success_timestamp_seconds",
			"Time of the last successful pass, in Unix time."),
		steps: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_audit_steps_total",
			Help: "Passes by result: ok, findings or failed. A pass also fails if an answer log is not fully checked."}, []string{"result"}),
	}
	m.registry.MustRegister(m.findings, m.audited, m.checkpoint, m.behind, m.unaccepted, m.last, m.steps,
		m.newFindings, m.answers, m.skipped, m.pending, m.newer, m.confirmed)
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
	}
	if !r.Behind || !r.Clean() {
		m.findings.Set(float64(len(r.Findings)))
	}
	m.newFindings.Add(float64(r.NewFindings()))
	m.answers.Add(float64(r.Answers.Checked))
	m.skipped.Add(float64(r.Answers.Skipped()))
	m.pending.Set(float64(r.Answers.Pending))
	m.newer.Set(float64(r.Newer + r.Uncovered))
	if r.ConfirmedBy != "" {
		m.confirmed.Set(float64(r.Checkpoint.Size))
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
	case len(r.LogProblems) > 0:
		m.steps.WithLabelValues("failed").Inc()
	default:
		m.steps.WithLabelValues("ok").Inc()
		m.last.SetToCurrentTime()
	}
}
