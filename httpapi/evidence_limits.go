package httpapi

import (
	"fmt"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger/prove"
)

// evidenceLimits bounds an evidence document, which is built and verified in memory.
type evidenceLimits struct {
	records, leaves, bytes int
	rejected               *prometheus.CounterVec
}

// evidenceCopies is the memory for a document, as a multiple of its length: the proof, its encoding,
// and the previous buffer while the encoding grows.
const evidenceCopies = 3

// newEvidenceLimits returns the limits for the given Options.MaxRequestMemory.
func newEvidenceLimits(reg prometheus.Registerer, maxMemory int64) *evidenceLimits {
	l := &evidenceLimits{records: 100_000, leaves: 500_000, bytes: 128 << 20,
		rejected: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_http_evidence_refusals_total",
			Help: "Requests for evidence that were rejected as too large, by the limit exceeded: records, leaves or bytes."}, []string{"limit"})}
	if maxMemory > 0 {
		l.bytes = int(min(int64(l.bytes), maxMemory/evidenceCopies))
	}
	for _, limit := range []string{"records", "leaves", "bytes"} {
		l.rejected.WithLabelValues(limit)
	}
	if reg != nil {
		reg.MustRegister(l.rejected)
	}
	return l
}

// check returns a problem if a document of the given size and encoded length exceeds a limit.
func (l *evidenceLimits) check(size prove.EvidenceSize, length int) error {
	var limit, detail string
	switch {
	case size.Versions > l.records:
		limit, detail = "records", fmt.Sprintf("more than %d records; narrow the keys or the period", l.records)
	case size.Leaves > l.leaves:
		limit, detail = "leaves", fmt.Sprintf("more than %d leaves, because it must account for every key in the range, "+
			"also outside the period; narrow the keys", l.leaves)
	case length > l.bytes:
		limit, detail = "bytes", fmt.Sprintf("more than %d MiB; omit the values, or narrow the keys or the period", l.bytes>>20)
	default:
		return nil
	}
	l.rejected.WithLabelValues(limit).Inc()
	return &problem{status: http.StatusUnprocessableEntity, code: codeEvidenceTooLarge, detail: "the evidence would have " + detail}
}

// recordJSONBytes is the least JSON that one record of the result adds, without key and value.
const recordJSONBytes = 150

// An evidenceMeter applies the limits, the memory budget and the scan turns to one document.
type evidenceMeter struct {
	limits *evidenceLimits
	c      *call
	size   prove.EvidenceSize
	length int // the least length of the encoded document
}

// progress implements prove.EvidenceOptions.Progress.
func (m *evidenceMeter) progress(size prove.EvidenceSize) error {
	m.size = size
	return m.grow(size.LeafBytes/3*4 + size.Versions*recordJSONBytes + size.ValueBytes)
}

// grow accounts for a document of at least length bytes, and lets other scans take their turn.
func (m *evidenceMeter) grow(length int) error {
	m.length = max(m.length, length)
	if err := m.limits.check(m.size, m.length); err != nil {
		return err
	}
	e := &m.c.usage.expansion
	if err := e.charge(2*m.length - e.used); err != nil { // the proof and its encoding
		return err
	}
	return m.c.turn.yield()
}
