package httpapi

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// An indexProofRequest is one call of /v1/proof/index/<name>.
type indexProofRequest struct {
	evidenceWriter
	claim evidence.IndexClaim
	opts  prove.IndexProofOptions
	whole index.Span       // the rows of the claim, of which opts.Span may be a part
	held  *stateproof.Held // nil unless a state proof is requested

	supplement index.Supplement // of the index
	facts      listFacts
}

// proveIndex serves /v1/proof/index/<name>: the answer to a query, or a page of it, with the proof
// that it is complete.
func (h proofHandler) proveIndex(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	r := indexProofRequest{evidenceWriter: h.newEvidenceWriter(c)}
	if err := r.parse(&q); err != nil {
		return err
	}
	c.addHint(&q, nil)
	if r.extracts == nil && c.auth.hasPrefixes() {
		return forbidden("the proof of an index query reveals other keys, so it needs an access key without prefixes, or extract=1")
	}
	size, err := h.awaitProofRead(c, &q, 0)
	if err != nil {
		return err
	}
	if err := r.setSpan(&q); err != nil {
		return err
	}
	r.opts.Bytes, r.opts.Progress = h.opt.MaxPageBytes/2, r.meter.progress
	defer c.usage.expansion.release()
	if r.extracts != nil {
		return r.coveringErasures(r.proveFromExtract)
	}
	if err := r.awaitProvable(&q, size); err != nil {
		return err
	}
	if r.held != nil {
		c.recordFilters()
	}
	if err := c.admitScan(); err != nil {
		return err
	}
	if err := r.countErased(); err != nil {
		return err
	}
	if r.held != nil {
		return r.proveState(size)
	}
	return r.coveringErasures(func() error { return r.prove(size) })
}

// countErased counts the erased documents among those that the first page of a list does not cover.
// The proof shows only their sum with the others.
func (r *indexProofRequest) countErased() (err error) {
	o, size := &r.opts, r.backend.Reads.NextSeq()
	if o.Limit == 0 || o.Reach == nil || len(o.Reach.Uncovered) == 0 || !r.backend.Reads.Erasure().HasStatuses() {
		return nil
	}
	r.facts.coverage, err = countUncovered(r.c, ledger.IndexQuery{Index: o.Definition, Supplement: r.supplement,
		Size: size, AsOf: cmp.Or(o.AtMost, size) - 1, History: o.History, Yield: r.c.turn.yield}, o.Reach.Uncovered, countOptions{})
	return err
}

// prove builds and sends a proof of at least size entries.
func (r *indexProofRequest) prove(size uint64) error {
	cover := r.cosignedCheckpoint
	if r.opts.Limit > 0 {
		cover = func(seq uint64) (sign.Signed, error) { return r.c.read.checkpointFor(max(seq, r.minCovered)) }
	}
	p, err := r.backend.Proofs.ProveIndex(r.opts, cover)
	switch {
	case r.backend.isArchive() && errors.Is(err, ledger.ErrUnrecorded):
		return unprovableInArchive("the index is not ready among its provable entries; query a node")
	case err != nil:
		return proofError(err)
	case p.AsOf >= size:
		r.facts.addTo(r.c)
		return r.send(p)
	case r.backend.isArchive():
		return unprovableInArchive("query as of seq " + strconv.FormatUint(p.AsOf-1, 10) + " or earlier")
	}
	return proofError(merkle.ErrRange)
}

// proveState is like prove for a state proof.
func (r *indexProofRequest) proveState(size uint64) error {
	covered := uint64(0)
	if pin := r.held.Pin; pin > 0 && pin <= r.backend.Reads.NextSeq() && !r.c.read.localOnly {
		covered = pin - 1
	}

	// A continued list must be proven in its cursor's state. If an unverified list has made that cursor,
	// the state may have no checkpoint yet, although the rows need none.
	continuesList := r.c.req.Header[ifPosition] != nil
	if at := r.opts.AtMost; continuesList && at > 0 && at <= r.backend.Reads.NextSeq() && !r.c.read.localOnly {
		covered = max(covered, at-1)
	}

	p, err := r.backend.Proofs.ProveIndexState(r.opts, *r.held, func(seq uint64) (sign.Signed, error) {
		return r.c.read.signedCheckpointFor(max(seq, covered))
	})
	if err != nil {
		return stateProofError(err)
	}
	if p.Size < size {
		return proofUnavailable("the requested entries are not sorted yet")
	}
	if r.isWhole(index.Span(p.Spans[0])) {
		p.Spans = nil
	}
	r.facts.addTo(r.c)
	return sendStateProof(r.c, p)
}

// parseView returns what the client holds, or nil if the query has no view.
func (q *query) parseView() (*stateproof.Held, error) {
	text, ok, err := q.get("view")
	if !ok || err != nil {
		return nil, err
	}
	b, textErr := base64.RawURLEncoding.DecodeString(text)
	held, err := stateproof.ParseHeld(b)
	if err = cmp.Or(textErr, err); err != nil {
		return nil, badRequest("view must be the view of a state proof, in unpadded base64url: " + err.Error())
	}
	return &held, nil
}

func unprovableInArchive(remedy string) *problem {
	return &problem{status: http.StatusUnprocessableEntity, code: codePeriod,
		detail: "cannot prove the query: an archive proves a segment only once a later one is published; " + remedy}
}

// parse reads the parameters that do not depend on the definition.
func (r *indexProofRequest) parse(q *query) error {
	c := &r.claim
	var errs [9]error
	var at pin
	var values index.Query
	c.Index, errs[0] = parseIndexName(r.c)
	values, errs[1] = q.parseIndexValues()
	c.History, errs[2] = q.getBool("history")
	c.Values, errs[3] = q.getBool("values")
	r.opts.Reverse, errs[4] = q.getBool("reverse")
	r.opts.Limit, errs[5] = q.parseLimit()
	at, errs[6] = q.parseReadPoint()
	r.held, errs[7] = q.parseView()
	errs[8] = r.parseForm(q)
	if err := cmp.Or(errs[:]...); err != nil {
		return err
	}
	if r.extracts != nil && r.held != nil {
		return badRequest("extract and view exclude each other; POST /v1/proof/answer proves a page without other keys")
	}
	if at.byTime {
		return badRequest("this route does not support as_of_time; use as_of_seq")
	}
	if at.bySeq {
		r.opts.AtMost = at.seq + 1 // 0 after an overflow, which means no limit
	}
	c.Eq, c.From, c.To, c.IsExtract = values.Eq, values.From, values.To, r.extracts != nil
	r.opts.History, r.opts.Values, r.opts.Limit = c.History, c.Values, min(r.opts.Limit, maxLimit)
	return nil
}

// setSpan looks up the index, and determines the rows that q requests.
func (r *indexProofRequest) setSpan(q *query) error {
	x, err := findReadyIndex(r.c, r.backend.Reads.Indexes(), r.claim.Index)
	if err != nil {
		return err
	}
	if r.whole, err = x.PortableSpan(index.Query{Eq: r.claim.Eq, From: r.claim.From, To: r.claim.To}); err != nil {
		return badRequest(err.Error())
	}
	if err := checkSpanOrder(r.whole); err != nil {
		return err
	}
	r.opts.Definition, r.opts.Span, r.supplement = x.Definition, r.whole, x.Supplement
	isWanted, err := q.getBool("supplement")
	if err != nil {
		return err
	}
	if isWanted && x.Supplement.Exists {
		r.opts.Reach = new(x.Reach(index.Query{Eq: r.claim.Eq, From: r.claim.From, To: r.claim.To}))
	}
	start, _, startErr := q.get("start")
	end, _, endErr := q.get("end")
	if err := cmp.Or(startErr, endErr); err != nil || start+end == "" {
		return err
	}
	if r.opts.Reach != nil { // Only the first page counts the uncovered documents.
		r.opts.Reach.Uncovered = nil
	}
	s := &r.opts.Span
	s.Start, s.End = []byte(cmp.Or(start, string(s.Start))), []byte(cmp.Or(end, string(s.End)))
	if !r.whole.Contains(s.Start) || bytes.Compare(s.Start, s.End) >= 0 || bytes.Compare(s.End, r.whole.End) > 0 {
		return badRequest("start and end must be the bounds of a page of the same query; if the index was created again, restart the query")
	}
	return nil
}

// awaitProvable waits until proofs cover the first size entries, the definition, and the requested
// documents. That also covers the rows, because each row precedes its document, the
// definition or the declaration of its supplement.
func (r *indexProofRequest) awaitProvable(q *query, size uint64) error {
	d := r.opts.Definition
	start, end := []byte(d.Prefix), access.After(d.Prefix)
	if end == nil {
		end = []byte(system.Root)
	}
	if at := r.opts.AtMost; at > 0 && at <= max(size, r.backend.Reads.Manifest().TreeSize) {
		end = start // newer versions need not become provable
	}
	if err := r.sortForProof(r.c, q, start, end, size); err != nil {
		return err
	}
	if key := index.DeclarationKey(d.ID); r.opts.Reach != nil {
		if err := r.sortForProof(r.c, q, key, append(bytes.Clone(key), 0), size); err != nil {
			return err
		}
	}
	key := index.DefinitionKey(d.Name)
	return r.sortForProof(r.c, q, key, append(bytes.Clone(key), 0), size)
}

// send encodes and sends the document of p.
func (r *indexProofRequest) send(p *prove.IndexProof) error {
	c := &r.claim
	c.Size = p.Size
	if !r.isWhole(p.Span) {
		c.PageStart, c.PageEnd = p.Span.Start, p.Span.End
	}
	dst := r.beginDocument(c.Format(), c.ID(&p.Checkpoint.Checkpoint))
	dst = append(jsonenc.AppendString(append(dst, `{"index":`...), c.Index), `,"eq":`...)
	dst = appendUnlessEmpty(appendUnlessEmpty(jsonenc.AppendArray(dst, c.Eq, jsonenc.AppendString), "from", c.From), "to", c.To)
	dst = strconv.AppendBool(append(dst, `,"history":`...), c.History)
	dst = strconv.AppendBool(append(dst, `,"values":`...), c.Values)
	dst = append(strconv.AppendUint(append(dst, `,"size":`...), c.Size, 10), '}')
	if c.PageEnd != nil {
		dst = jsonenc.AppendBase64(append(dst, ",\n"+`"page":{"start":`...), c.PageStart)
		dst = append(jsonenc.AppendBase64(append(dst, `,"end":`...), c.PageEnd), '}')
	}
	dst = jsonenc.AppendString(append(dst, ",\n"+`"definition":`...), string(r.opts.Definition.Encode(true)))
	if p.HasSupplement {
		dst = append(dst, `,"supplement":true`...)
	}
	return r.sendDocument(dst, &p.Evidence, c.Values)
}

// proveFromExtract records the answer as an extract, and sends its evidence file.
func (r *indexProofRequest) proveFromExtract() error {
	if r.opts.Limit > 0 || r.opts.Reverse || !r.isWhole(r.opts.Span) {
		return badRequest("extract=1 proves the whole answer, so it excludes limit, reverse, start and end")
	}
	opts, err := r.extractOptions()
	if err != nil {
		return err
	}
	if err := r.c.admitScan(); err != nil {
		return err
	}
	e, err := r.extracts.ExtractAnswer(r.c.req.Context(), opts, r.record, r.cosignedCheckpoint)
	if err != nil {
		return extractError(err)
	}
	return r.send(&prove.IndexProof{Evidence: *e, Span: r.whole, Size: opts.Query.AsOf + 1})
}

// extractOptions limits the query to the caller's keys, and counts the uncovered documents.
func (r *indexProofRequest) extractOptions() (prove.QueryExtractOptions, error) {
	o, size := &r.opts, r.backend.Reads.NextSeq()
	terms := index.Query{Eq: r.claim.Eq, From: r.claim.From, To: r.claim.To}
	reach := o.Definition.Reach(terms)
	opts := prove.QueryExtractOptions{Terms: terms, Values: o.Values, Progress: o.Progress,
		Query: ledger.IndexQuery{Index: o.Definition, Span: o.Span, Supplement: r.supplement, Reach: reach.Results, Size: size,
			AsOf: min(size, cmp.Or(o.AtMost, size)) - 1, History: o.History, KeysOnly: true, Yield: r.c.turn.yield}}
	if r.c.auth.hasPrefixes() {
		scope, isVisible := r.c.auth.scope().Narrow(o.Definition.Prefix)
		if !isVisible {
			return opts, indexNotFound(r.claim.Index)
		}
		opts.Scope, opts.Query.Prefixes = scope, scope
	}
	if !r.supplement.Exists {
		return opts, nil
	}
	count, err := countUncovered(r.c, opts.Query, reach.Uncovered, countOptions{isForFile: true})
	if err != nil {
		return opts, err
	}
	opts.Uncovered, opts.IsExact = uint64(count.uncovered), count.isExact
	opts.IsOnlyErased = count.isOnlyErased()
	return opts, nil
}

// isWhole reports whether s has all rows of the claim.
func (r *indexProofRequest) isWhole(s index.Span) bool {
	return bytes.Equal(s.Start, r.whole.Start) && bytes.Equal(s.End, r.whole.End)
}
