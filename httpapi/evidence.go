package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/keyprefix"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/sign"
)

const (
	// cosignWait limits the wait for a published checkpoint. A ledger contacts its witnesses once
	// per second and by default waits 5 s for them.
	cosignWait = 7 * time.Second
	cosignPoll = 20 * time.Millisecond
)

// An evidenceRequest is one call of /v1/proof/evidence.
type evidenceRequest struct {
	evidenceWriter
	claim      evidence.Claim
	start, end []byte // the claim's key range
	ticks      int    // calls of recordTime
}

// proveEvidence serves /v1/proof/evidence: a document with all records of a key range and a period,
// and the proof that they are complete.
func (h proofHandler) proveEvidence(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	r := evidenceRequest{evidenceWriter: h.newEvidenceWriter(c)}
	if err := r.parseForm(&q); err != nil {
		return err
	}
	if err := r.checkNeighbors(&q); err != nil {
		return err
	}
	if r.claim, err = parseClaim(&q); err != nil {
		return err
	}
	r.claim.IsExtract = r.extracts != nil
	if r.start, r.end, err = q.parseBounds(); err != nil {
		return err
	}
	if r.end != nil && bytes.Compare(r.start, r.end) >= 0 {
		return emptyRange()
	}
	if err := c.auth.checkSpan(r.start, r.end); err != nil {
		return err
	}
	if r.claim.Values && !c.auth.canReadValues() {
		return forbidden("your access key cannot read values; request evidence without values")
	}
	if err := r.checkPrefix(&q); err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if err := (keyProbe{c, h.backend.Reads, h.backend.Reads.NextSeq()}).checkBounds(&q); err != nil {
		return err
	}
	defer c.usage.expansion.release()
	return r.coveringErasures(r.send)
}

// checkNeighbors returns an error unless the request either asks for an extract, or asks for neighbors
// and may see them. There is no default, because the clients of 0.9.0 ask for neighbors by saying
// nothing, and would not understand an extract in their place.
func (r *evidenceRequest) checkNeighbors(q *query) error {
	wantsNeighbors, err := q.getBool("neighbors")
	if err != nil {
		return err
	}

	isExtract := r.extracts != nil
	p := r.c.auth.principal
	switch {
	case isExtract && wantsNeighbors:
		return badRequest("extract and neighbors exclude each other")
	case !isExtract && p != nil && !p.May(access.InspectNeighbors):
		return forbidden("this form of evidence reveals neighboring keys; pass extract=1, or use an access key with neighbor_proofs")
	case !isExtract && !wantsNeighbors:
		return badRequest("pass extract=1 for a file that names no key outside its range, or neighbors=1 for one that reveals " +
			"adjacent keys; a client of 0.9.0 or older must be upgraded to ask for neighbors")
	}
	return nil
}

// checkPrefix returns an error if the file would probably have other keys than the caller means to give
// away, unless the request confirms its prefix.
func (r *evidenceRequest) checkPrefix(q *query) error {
	isConfirmed, err := q.getBool("partial_prefix")
	if err != nil {
		return err
	}

	selectsAll := r.claim.Prefix == "" && r.claim.Start == "" && r.claim.End == ""
	if selectsAll && !isConfirmed {
		return &keyprefix.Error{Detail: "an empty prefix, as from an unset shell variable, puts all keys into the file; give it a value", CanConfirm: true}
	}
	return keyprefix.Check(r.claim.Prefix, keyprefix.Selection, isConfirmed)
}

// send builds and sends the document.
func (r *evidenceRequest) send() error {
	e, err := r.prove()
	if err != nil {
		return proofError(extractError(err))
	}
	if slices.ContainsFunc(e.Segments, endsWithRow) {
		return errRevealsRow
	}
	dst := r.beginDocument(r.claim.Format(), r.claim.ID(&e.Checkpoint.Checkpoint))
	return r.sendDocument(appendClaim(dst, &r.claim), e, r.claim.Values)
}

// parseClaim returns the claim that q requests. Its To is evidence.OpenEnd if q names no end.
func parseClaim(q *query) (c evidence.Claim, err error) {
	var errs [8]error
	c.Prefix, _, errs[0] = q.get("prefix")
	c.Start, _, errs[1] = q.get("start")
	c.End, _, errs[2] = q.get("end")
	c.History, errs[3] = q.getBool("history")
	c.Values, errs[4] = q.getBool("values")
	var from, to *int64
	from, errs[5] = q.getTimeBound("from_time")
	to, errs[6] = q.getTimeBound("to_time")
	asOf, hasAsOf, err := q.getMicros("as_of_time")
	errs[7] = err
	if err := cmp.Or(errs[:]...); err != nil {
		return c, err
	}
	c.From, c.To, c.AsOf = evidence.Beginning, evidence.OpenEnd, from == nil && to == nil
	if from != nil {
		c.From = *from
	}
	switch {
	case hasAsOf && !c.AsOf:
		return c, badRequest("as_of_time cannot be combined with from_time or to_time")
	case hasAsOf:
		c.To = asOf + 1
	case to != nil:
		c.To = *to
	}
	switch yearOne := (time.Time{}).UnixMicro(); {
	case c.From >= c.To:
		return c, badRequest("the period is empty: from_time must be before to_time")
	case c.To <= yearOne || (from != nil && c.From < yearOne):
		return c, badRequest("the period must not begin or end before the year 1")
	}
	return c, nil
}

// prove builds the proof. If no segment record follows the period yet, prove asks the node to
// record an in-memory tree. If the period has not ended by then, prove moves the claim's end to the
// time of that tree.
func (r *evidenceRequest) prove() (*prove.Evidence, error) {
	size := r.backend.Reads.NextSeq()
	wait, cancel := r.c.req.waitContext()
	defer cancel()
	for {
		if err := r.c.admitScan(); err != nil {
			return nil, err
		}
		e, err := r.tryProof()
		unbounded := &prove.UnboundedError{Latest: evidence.Beginning}
		if !errors.As(err, &unbounded) && !errors.Is(err, ledger.ErrUnrecorded) {
			return e, err
		}
		if err := r.findEnd(wait, unbounded.Latest, size); err != nil {
			return nil, err
		}
	}
}

// tryProof proves the period as it is claimed.
func (r *evidenceRequest) tryProof() (*prove.Evidence, error) {
	opts := prove.EvidenceOptions{Start: r.start, End: r.end, From: r.claim.From, To: r.claim.To,
		History: r.claim.History, Values: r.claim.Values, Progress: r.meter.progress}
	if r.extracts != nil {
		return r.extracts.ExtractEvidence(r.c.req.Context(), opts, r.record, r.cosignedCheckpoint)
	}
	return r.backend.Proofs.ProveEvidence(opts, r.cosignedCheckpoint)
}

// findEnd prepares another attempt to prove the period. It either moves the period's end to latest,
// or asks the node to record a new bound. A bound is a segment record that can delimit a period,
// and latest is the time of the newest one. Except in an archive, the end moves only if the
// ledger's first size entries are all older than latest.
func (r *evidenceRequest) findEnd(ctx context.Context, latest int64, size uint64) error {
	if r.backend.isArchive() {
		if r.claim.To != evidence.OpenEnd || latest <= r.claim.From {
			return periodUnprovable("the archive ends too early, as it proves a segment only once a later one is published", latest)
		}
		r.claim.To = latest
		return nil
	}
	if latest == evidence.Beginning {
		return r.recordBound(ctx, latest)
	}
	switch covered, err := r.backend.Reads.SeqAtTime(latest - 1); {
	case err != nil:
		return err
	case covered < size:
		return r.recordBound(ctx, latest)
	case latest <= r.claim.From:
		return periodUnprovable("it has not begun yet", latest)
	}
	r.claim.To = latest
	return nil
}

// recordBound asks the node to record an in-memory tree, whose record carries the current time.
// latest is the time of the newest bound so far.
func (r *evidenceRequest) recordBound(ctx context.Context, latest int64) error {
	size := r.backend.Reads.NextSeq()
	if size == 0 {
		return periodUnprovable("the ledger has no entries, and only an entry can prove a time", latest)
	}
	if now := r.backend.Status.Clock(); now.LedgerAhead() > clock.Tolerance {
		return periodUnprovable("the ledger's time is ahead of the clock, and stands still until the clock reaches it", latest)
	}
	r.c.turn.end()
	if r.extracts != nil {
		return r.recordTime(ctx, latest)
	}
	if err := cmp.Or(ctx.Err(), r.backend.Replica.Provable(ctx, nil, nil, size)); err != nil {
		return err
	}
	if r.backend.Reads.NextSeq() == size {
		return ledger.ErrUnrecorded
	}
	return nil
}

// recordTime is recordBound for an extract, for which any entry is a bound. Before a retry it lets the
// clock pass latest, because entries with the same time would only fill the ledger.
func (r *evidenceRequest) recordTime(ctx context.Context, latest int64) error {
	r.ticks++
	if r.ticks > 1 {
		select {
		case <-time.After(max(cosignPoll<<min(r.ticks, 8), time.UnixMicro(latest).Sub(r.backend.Status.Clock().Cluster))):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return r.extracts.RecordTime(ctx, r.record)
}

// periodUnprovable returns the problem for a period that ends after latest, the last provable end.
func periodUnprovable(cause string, latest int64) *problem {
	detail := "cannot prove the period: " + cause
	if latest != evidence.Beginning {
		detail += "; the latest provable time is " + evidence.FormatTime(latest-1)
	}
	return &problem{status: http.StatusUnprocessableEntity, code: codePeriod, detail: detail}
}

// cosignedCheckpoint returns a signed checkpoint that covers entry seq. If the ledger has
// witnesses, it waits a limited time for the published checkpoint, which has their cosignatures.
func (r *evidenceWriter) cosignedCheckpoint(seq uint64) (sign.Signed, error) {
	r.c.turn.end()
	seq = max(seq, r.minCovered)
	signed, err := r.c.read.awaitCheckpoint(seq)
	if err != nil || len(r.backend.Status.SigningStatus().Witnesses) == 0 {
		return signed, err
	}
	wait, cancel := context.WithTimeout(r.c.req.Context(), min(cosignWait, r.opt.RequestTimeout))
	defer cancel()
	for {
		if state := r.backend.Tree.Signing(); state != nil && state.Shown.Size > seq {
			return state.Shown, nil
		}
		select {
		case <-time.After(cosignPoll):
		case <-wait.Done():
			return signed, r.c.req.Context().Err()
		}
	}
}

// newestSigner returns the ledger's newest key that has signed a checkpoint.
func newestSigner(state *sign.State, note string) (string, error) {
	if state != nil {
		for _, key := range state.Keys { // newest first
			if _, err := sign.Open(note, key.Verifier); err == nil {
				return key.Verifier, nil
			}
		}
	}
	return "", &problem{status: http.StatusServiceUnavailable, code: codeNoSigner,
		detail: "cannot make evidence: none of the ledger's current keys has signed its checkpoint; retry"}
}

// extractFileType is the media type of a document of version 2, which lacks required fields of version 1.
const extractFileType = "application/vnd.scribe.evidence+json"

// parseForm reads the parameters extract and total. It sets r.extracts if they request an extract.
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
		r.extracts, err = r.c.extractor()
	case r.totals != nil:
		return badRequest("total requires extract=1")
	}
	return err
}

// record is a prove.ExtractRecorder. Its timeout excludes the scan that precedes it.
func (r *evidenceWriter) record(_ context.Context, x *stateproof.Extract, pads int) (uint64, error) {
	r.c.turn.end()
	wait, cancel := r.c.req.waitContext()
	defer cancel()
	return r.c.backend.Member.Signer.RecordExtract(wait, x, pads)
}

// appendExtract appends the fields that only a document of version 2 has.
func (r *evidenceWriter) appendExtract(dst []byte, e *prove.Evidence) []byte {
	if r.totals != nil {
		dst = jsonenc.AppendArray(append(dst, ",\n"+`"totals":`...), r.totals, jsonenc.AppendString)
	}
	dst = appendIncluded(append(dst, ",\n"+`"extract":`...), e.Extract.Record, e.Extract.Seq, e.Extract.Inclusion)
	return jsonenc.AppendArray(append(dst, ",\n"+`"leaves":`...), e.Leaves, jsonenc.AppendBase64)
}
