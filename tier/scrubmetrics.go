package tier

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// What is scrubbed, in metrics and logs.
const (
	whatFile   = "file"
	whatMeta   = "meta"
	whatObject = "object"
)

// scrubMetrics count what is read again, found damaged and repaired.
type scrubMetrics struct {
	set      metricset.Set
	bytes    *prometheus.CounterVec // by what
	copies   *prometheus.CounterVec // by what
	findings *prometheus.CounterVec // by what
	repairs  *prometheus.CounterVec // by what and source
}

func newScrubMetrics(s *Scrubber) *scrubMetrics {
	m := new(scrubMetrics)
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
		m.set.Add(c)
		return c
	}
	m.bytes = counter("scribe_scrub_bytes_total", "Bytes read again by the scrubber.", "what")
	m.copies = counter("scribe_scrub_copies_total", "Files, meta tails and objects read again whole by the scrubber.", "what")
	m.findings = counter("scribe_scrub_findings_total", "Damaged copies that the scrubber found, each time it did.", "what")
	m.repairs = counter("scribe_scrub_repairs_total",
		"Damaged copies that another one took the place of, whoever found the damage.", "what", "source")
	for _, what := range [...]string{whatFile, whatMeta, whatObject} {
		m.bytes.WithLabelValues(what)
		m.copies.WithLabelValues(what)
		m.findings.WithLabelValues(what)
		// A counter that appears with 1 has not increased, so an alert would miss the first repair.
		for _, from := range [...]string{nodeapi.FromStore, nodeapi.FromLocal, nodeapi.FromMember} {
			m.repairs.WithLabelValues(what, repairSource(from))
		}
	}
	m.set.GaugeFunc("scribe_scrub_bad_objects", "Objects that this node found damaged and that are not good again.", func() float64 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return float64(len(s.damagedObjects))
	})
	m.set.MustRegister(s.host.Registerer)
	return m
}

// repairSource is the source of a good copy as the metrics name it: any member is "member".
func repairSource(from string) string {
	if strings.HasPrefix(from, nodeapi.FromMember) {
		return "member"
	}
	return strings.ReplaceAll(from, " ", "_")
}
