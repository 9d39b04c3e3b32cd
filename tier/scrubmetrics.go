package tier

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Kinds of copies, as used in metrics and logs.
const (
	whatFile    = "file"
	whatMeta    = "meta"
	whatObject  = "object"
	whatDigests = "digests"
)

// scrubMetrics counts the copies read, found corrupt and repaired.
type scrubMetrics struct {
	set      metricset.Set
	bytes    *prometheus.CounterVec // by kind
	copies   *prometheus.CounterVec // by kind
	findings *prometheus.CounterVec // by kind
	repairs  *prometheus.CounterVec // by kind and source

	passBytes prometheus.Gauge
}

func newScrubMetrics(s *Scrubber) *scrubMetrics {
	m := new(scrubMetrics)
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
		m.set.Add(c)
		return c
	}
	m.bytes = counter("scribe_scrub_bytes_total", "Bytes read by the scrubber.", "what")
	m.copies = counter("scribe_scrub_copies_total", "Copies that the scrubber has read in full.", "what")
	m.findings = counter("scribe_scrub_findings_total",
		"Times that the scrubber found a corrupt copy, including repeats.", "what")
	m.repairs = counter("scribe_scrub_repairs_total",
		"Corrupt copies replaced by an intact one, however they were detected.", "what", "source")
	for _, what := range [...]string{whatFile, whatMeta, whatObject, whatDigests} {
		m.bytes.WithLabelValues(what)
		m.copies.WithLabelValues(what)
		m.findings.WithLabelValues(what)
		// Initialize to 0. A series that first appears at 1 shows no increase, so an alert would
		// miss the first repair.
		for _, from := range [...]string{nodeapi.FromStore, nodeapi.FromLocal, nodeapi.FromMember} {
			m.repairs.WithLabelValues(what, repairSource(from))
		}
	}
	m.passBytes = prometheus.NewGauge(prometheus.GaugeOpts{Name: "scribe_scrub_pass_bytes",
		Help: "Bytes that the running scribe scrub has read, or 0 if none is running."})
	m.set.Add(m.passBytes)
	m.set.GaugeFunc("scribe_scrub_bad_objects", "Objects that this node found corrupt and that are not yet repaired.", func() float64 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return float64(len(s.corruptObjects))
	})
	m.set.MustRegister(s.host.Registerer)
	return m
}

// repairSource returns the metric label for a repair's source. All members map to "member".
func repairSource(from string) string {
	if strings.HasPrefix(from, nodeapi.FromMember) {
		return "member"
	}
	return strings.ReplaceAll(from, " ", "_")
}
