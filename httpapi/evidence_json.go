package httpapi

import (
	"errors"
	"net/http"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// An evidenceWriter sends one evidence document, of a key range or of an index query.
type evidenceWriter struct {
	proofHandler
	c     *call
	meter evidenceMeter

	extracts ExtractProver // nil unless an extract is requested
	totals   []string

	hasValue    bool     // the document has a readable value
	emptyTotals []string // the totals to which no such value has contributed yet

	minCovered uint64 // the checkpoint must cover this seq
	erased     erasedSubjects
	prefetched int // the number of encrypted records before the next read-ahead
}

func (h proofHandler) newEvidenceWriter(c *call) evidenceWriter {
	return evidenceWriter{proofHandler: h, c: c, meter: evidenceMeter{limits: h.evidence, c: c}}
}

// coveringErasures calls send, and calls it once more if its checkpoint has preceded an erasure.
func (r *evidenceWriter) coveringErasures(send func() error) error {
	if err := send(); !errors.Is(err, errErasureUncovered) {
		return err
	}
	r.minCovered = r.backend.Reads.NextSeq() - 1
	r.c.subjects.expire()
	r.c.sent.clear()
	return send()
}

// beginDocument returns the text that precedes the claim.
func (r *evidenceWriter) beginDocument(format string, id merkle.Hash) []byte {
	dst := slices.Grow(r.c.resp.out[:0], r.meter.length+r.meter.length/4)
	dst = jsonenc.AppendString(append(dst, `{"format":`...), format)
	return append(jsonenc.AppendHash(append(dst, `,"id":`...), id), ",\n"+`"claim":`...)
}

// sendDocument completes the document in dst with e, and sends it. Each record and each segment is
// on a line of its own, for people who open the file.
func (r *evidenceWriter) sendDocument(dst []byte, e *prove.Evidence, values bool) error {
	key, err := newestSigner(r.backend.Tree.Signing(), e.Checkpoint.Note)
	if err != nil {
		return err
	}
	dst, r.erased = append(dst, ",\n"+`"records":[`...), make(erasedSubjects)
	r.hasValue, r.emptyTotals = false, slices.Clone(r.totals)
	for i := range e.Versions {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, '\n')
		if erasure.IsEnvelope(e.Versions[i].ContentType) {
			dst, err = r.appendProtected(dst, e.Versions[i:], values)
		} else {
			dst, err = r.appendVersion(dst, &e.Versions[i], values)
		}
		if err != nil {
			return err
		}
		if err := r.meter.grow(len(dst)); err != nil {
			return err
		}
	}
	if r.hasValue && len(r.emptyTotals) > 0 {
		return badRequest(evidence.NoSummandError(r.emptyTotals[0]).Error())
	}

	dst = jsonenc.AppendString(append(dst, "],\n"+`"verifier_key":`...), key)
	dst = jsonenc.AppendString(append(dst, `,"checkpoint":`...), e.Checkpoint.Note)
	if e.Extract == nil {
		dst = strconv.AppendUint(append(dst, `,"as_of":`...), e.AsOf, 10)
	}
	if b := e.Before; b != nil {
		dst = appendIncluded(append(dst, ",\n"+`"before":`...), b.Record, b.Seq, b.Inclusion)
	}
	if b := e.After; b != nil {
		dst = appendIncluded(append(dst, ",\n"+`"after":`...), b.Record, b.Seq, b.Inclusion)
	}
	if dst, err = r.appendErasures(dst, e.Checkpoint); err != nil {
		return err
	}
	if e.Extract != nil {
		dst = r.appendExtract(dst, e)
	} else {
		dst = appendEvidenceSegments(dst, e)
	}
	r.c.resp.out = append(dst, "}\n"...)
	if err := r.meter.grow(len(r.c.resp.out)); err != nil {
		return err
	}
	if err := r.c.resp.reserveOut(); err != nil {
		return err
	}
	if e.Extract == nil {
		r.c.resp.sendJSON(http.StatusOK, r.c.resp.out)
		return nil
	}
	r.c.resp.head.add("Content-Type", extractFileType)
	r.c.resp.send(http.StatusOK, r.c.resp.out)
	return nil
}

func appendEvidenceSegments(dst []byte, e *prove.Evidence) []byte {
	dst = append(dst, ",\n"+`"segments":[`...)
	for i := range e.Segments {
		s := &e.Segments[i]
		dst = append(appendRun(appendSegmentEntry(dst, i, &s.SegmentInclusion), s), "}\n"...)
	}
	return append(dst, ']')
}

func appendClaim(dst []byte, c *evidence.Claim) []byte {
	from, to, asOf := c.Times()
	dst = strconv.AppendBool(append(dst, `{"history":`...), c.History)
	dst = strconv.AppendBool(append(dst, `,"values":`...), c.Values)
	for _, field := range [][2]string{{"prefix", c.Prefix}, {"start", c.Start}, {"end", c.End},
		{"from_time", from}, {"to_time", to}, {"as_of_time", asOf}} {
		dst = appendUnlessEmpty(dst, field[0], field[1])
	}
	return append(dst, '}')
}

// appendVersion appends one record of the result. It reads a large value, which the proof omits.
func (r *evidenceWriter) appendVersion(dst []byte, e *ledger.Entry, values bool) ([]byte, error) {
	dst = appendRecordFields(dst, e, e.ContentType)
	if values && e.Op == tlog.OpPut {
		if uint64(len(e.Value)) != e.ValueSize {
			var err error
			if e, err = r.backend.Reads.Get(e.Key, ledger.Selector{Kind: ledger.BySeq, Seq: e.Seq}); err != nil {
				return nil, err
			}
		}
		dst = r.appendValue(dst, e, e.Value)
	}
	return append(dst, '}'), nil
}

// appendValue appends the readable value of e to its record.
func (r *evidenceWriter) appendValue(dst []byte, e *ledger.Entry, value []byte) []byte {
	r.c.noteSent(e)

	r.hasValue = true
	r.emptyTotals = slices.DeleteFunc(r.emptyTotals, func(path string) bool {
		_, _, contributes := evidence.Summand(value, path)
		return contributes
	})
	return jsonenc.AppendBytesField(append(dst, ','), "value", value)
}

// appendRecordFields begins a record of the result.
func appendRecordFields(dst []byte, e *ledger.Entry, contentType string) []byte {
	dst = strconv.AppendUint(append(appendEntryHead(dst, e), `,"size":`...), e.ValueSize, 10)
	dst = appendUnlessEmpty(dst, "content_type", contentType)
	dst = appendUnlessEmpty(dst, "principal", e.Principal)
	return jsonenc.AppendHash(append(dst, `,"value_sha256":`...), e.ValueHash)
}

// appendUnlessEmpty appends a comma and a field as jsonenc.AppendBytesField does, unless s is empty.
func appendUnlessEmpty(dst []byte, name, s string) []byte {
	if s == "" {
		return dst
	}
	return jsonenc.AppendBytesField(append(dst, ','), name, []byte(s))
}
