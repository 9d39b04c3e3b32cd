package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/base/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
)

// extractFileType is the media type of a document of version 2, which lacks required fields of version 1.
const extractFileType = "application/vnd.scribe.evidence+json"

// parseForm reads the parameters extract and total. It sets r.node if they request an extract.
func (r *evidenceWriter) parseForm(q *query) error {
	isExtract, err := q.getBool("extract")
	if err != nil {
		return err
	}
	for _, p := range q.getAll("total") {
		r.totals = append(r.totals, p.value)
	}
	switch err = evidence.CheckTotals(r.totals); {
	case err != nil:
		return badRequest(err.Error())
	case isExtract:
		r.node, err = r.c.extractor()
	case r.totals != nil:
		return badRequest("total requires extract=1")
	}
	return err
}

// record is a ledger.ExtractRecorder. Its timeout excludes the scan that precedes it.
func (r *evidenceWriter) record(_ context.Context, x *stateproof.Extract, pads int) (uint64, error) {
	r.c.turn.end()
	wait, cancel := r.c.req.waitContext()
	defer cancel()
	return r.node.RecordExtract(wait, x, pads)
}

// appendExtract appends the fields that only a document of version 2 has.
func (r *evidenceWriter) appendExtract(dst []byte, e *ledger.Evidence) []byte {
	if r.totals != nil {
		dst = jsonenc.AppendArray(append(dst, ",\n"+`"totals":`...), r.totals, jsonenc.AppendString)
	}
	dst = appendIncluded(append(dst, ",\n"+`"extract":`...), e.Extract.Record, e.Extract.Seq, e.Extract.Inclusion)
	return jsonenc.AppendArray(append(dst, ",\n"+`"leaves":`...), e.Leaves, jsonenc.AppendBase64)
}
