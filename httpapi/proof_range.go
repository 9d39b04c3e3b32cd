package httpapi

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// proveRange serves /v1/proof/range. Each page is a separate proof of the subrange that it names.
// The cursor holds the start of the next subrange and the number of entries that the first page
// covered.
func (h proofHandler) proveRange(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	opts, position, err := parseRangeProofQuery(&q)
	if err != nil {
		return err
	}
	if err := c.auth.checkSpan(opts.Start, opts.End); err != nil {
		return err
	}
	end := opts.End
	if opts.AtMost > 0 && opts.AtMost <= h.backend.Reads.Manifest().TreeSize {
		end = opts.Start // that point is sealed, so newer versions need not become provable
	}
	size, err := h.awaitProvable(c, &q, opts.Start, end, opts.AsOf)
	if err != nil {
		return err
	}
	if n := h.backend.Reads.NextSeq(); position.pinned == 0 {
		if err := (keyProbe{c, h.backend.Reads, min(n, cmp.Or(opts.AtMost, n))}).checkBounds(&q); err != nil {
			return err
		}
	}
	if position.tagged {
		if err := c.read.checkResumePoint(position.resumePoint(position.pinned)); err != nil {
			return err
		}
	}
	if err := c.admitScan(); err != nil {
		return err
	}
	// Reserve memory for a page of records, their encoding and their hashes.
	page := h.opt.MaxPageBytes
	opts.Bytes, opts.Yield = page/3, c.turn.yield
	var p *prove.RangeProof
	err = c.readReserved(page, func() (err error) {
		p, err = h.backend.Proofs.ProveRange(opts, c.read.checkpointFor)
		return err
	})
	if errors.Is(err, ledger.ErrUnrecorded) && c.read.acceptsAnyExtent(&q) {
		p = &prove.RangeProof{Start: opts.Start, End: opts.End}
		p.Checkpoint, err = c.read.awaitCheckpoint(0)
	}
	if err != nil {
		return proofError(err)
	}
	if p.AsOf < min(size, cmp.Or(opts.AtMost, size)) {
		return proofError(merkle.ErrRange)
	}
	if err := c.auth.checkNeighbors(p); err != nil {
		return proofError(err)
	}
	next := ""
	if p.More {
		if position.pinned == 0 {
			position.pinned = min(p.AsOf, cmp.Or(opts.AtMost, p.AsOf))
			position.setHistory(c.read.pointAt(position.pinned))
		}
		position.last = p.End
		next = position.encode()
	}
	new(listFacts).addTo(c)
	c.resp.out = appendRangeProof(c.resp.out[:0], p, next)
	if err := c.resp.reserveOut(); err != nil {
		return err
	}
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}

// parseRangeProofQuery returns the subrange that q requests and a cursor for the next subrange, whose
// start key the caller must set.
func parseRangeProofQuery(q *query) (opts prove.RangeProofOptions, position cursor, err error) {
	if opts.Start, opts.End, err = q.parseBounds(); err != nil {
		return opts, position, err
	}
	if opts.End != nil && bytes.Compare(opts.Start, opts.End) >= 0 {
		return opts, position, emptyRange()
	}
	if opts.Keys, err = q.parseLimit(); err != nil {
		return opts, position, err
	}
	if opts.Keys == 0 {
		opts.Keys = defaultLimit
	}
	opts.Keys = min(opts.Keys, maxLimit)
	if opts.Compact, err = q.getBool("compact"); err != nil {
		return opts, position, err
	}
	at, err := q.parseReadPoint()
	if err != nil {
		return opts, position, err
	}
	if at.byTime {
		return opts, position, badRequest("this route does not support as_of_time; use as_of_seq")
	}
	if at.bySeq {
		opts.AtMost = at.seq + 1 // 0 after an overflow, which means no limit
	}
	position.bounds = ^boundsHash(opts.Start, opts.End) // inverted, so that list cursors are not accepted
	token, _, err := q.get("cursor")
	if err != nil || token == "" {
		return opts, position, err
	}
	from, err := decodeCursor(token)
	if err != nil {
		return opts, position, err
	}
	if from.bounds != position.bounds || from.reverse || from.clamped || from.pinned == 0 || bytes.Compare(from.last, opts.Start) <= 0 ||
		(opts.End != nil && bytes.Compare(from.last, opts.End) >= 0) {
		return opts, position, badRequest("the cursor belongs to a different query; repeat the query that returned it")
	}
	opts.AsOf, opts.Start = from.pinned, from.last
	return opts, from, nil
}

func emptyRange() *problem {
	return badRequest("the range is empty: start must be less than end, and the range must overlap prefix")
}

func appendRangeProof(dst []byte, p *prove.RangeProof, next string) []byte {
	dst = append(dst, '{')
	dst = jsonenc.AppendBytesField(dst, "start", p.Start)
	if p.End != nil {
		dst = append(dst, ',')
		dst = jsonenc.AppendBytesField(dst, "end", p.End)
	}
	dst = append(dst, `,"as_of":`...)
	dst = strconv.AppendUint(dst, p.AsOf, 10)
	dst = append(dst, `,"checkpoint":`...)
	dst = jsonenc.AppendString(dst, p.Checkpoint.Note)
	dst = append(dst, `,"segments":[`...)
	for i := range p.Segments {
		s := &p.Segments[i]
		dst = appendSegmentEntry(dst, i, &s.SegmentInclusion)
		dst = append(appendRun(dst, s), '}')
	}
	dst = append(dst, ']')
	if next != "" {
		dst = append(dst, `,"next":`...)
		dst = jsonenc.AppendString(dst, next)
	}
	return append(dst, "}\n"...)
}

// appendRun appends the fields that hold a segment's records and prove their positions.
func appendRun(dst []byte, s *prove.RunOfSegment) []byte {
	if s.Ordinals == nil {
		dst = append(dst, `,"first":`...)
		dst = strconv.AppendUint(dst, s.First, 10)
	}
	dst = jsonenc.AppendArray(append(dst, `,"records":`...), s.Records, jsonenc.AppendBase64)
	if s.Ordinals == nil {
		dst = append(dst, `,"first_proof":`...)
		dst = jsonenc.AppendHashes(dst, s.FirstProof)
		dst = append(dst, `,"last_proof":`...)
		return jsonenc.AppendHashes(dst, s.LastProof)
	}
	dst = append(dst, `,"ordinals":[`...)
	for i, ordinal := range s.Ordinals {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = strconv.AppendUint(dst, ordinal, 10)
	}
	dst = append(dst, `],"hashes":`...)
	return jsonenc.AppendHashes(dst, s.Hashes)
}

// maxRecordOverhead is the maximum size of a record without its key.
const maxRecordOverhead = tlog.MaxRecordBytes - ledger.MaxKeyBytes

// proveHistory serves /v1/proof/history/<key>: consecutive versions of a key, starting with the
// newest one as of a seq or time. The response has the form of a range proof.
func (h proofHandler) proveHistory(c *call) error {
	key, q, sel, err := parseProofRequest(c)
	if err != nil {
		return err
	}
	if sel.Kind == ledger.BySeq {
		return badRequest("this route does not support seq; use as_of_seq")
	}
	limit, err := q.parseLimit()
	if err != nil {
		return err
	}
	opts := prove.HistoryProofOptions{Before: math.MaxUint64, Cover: math.MaxUint64,
		Versions: min(cmp.Or(limit, defaultLimit), maxLimit), Bytes: h.opt.MaxPageBytes / 3}
	end := append(bytes.Clone(key), 0)
	if sel.Kind == ledger.AsOfSeq {
		opts.Before = cmp.Or(sel.Seq+1, opts.Before)
		if opts.Before <= h.backend.Reads.Manifest().TreeSize {
			end = key // already sealed, so newer versions need not become provable
		}
	}
	size, err := h.awaitProvable(c, &q, key, end, 0)
	if err != nil {
		return err
	}
	switch sel.Kind {
	case ledger.AsOfSeq:
		opts.Cover = max(opts.Before, size)
	case ledger.AsOfTime: // The later segments show that their versions are too new.
		if opts.Before, err = h.backend.Reads.SeqAtTime(sel.Time); err != nil {
			return err
		}
		if opts.Before == 0 { // Entry 0 may be shown, and must not end the proof.
			opts.Before, opts.Versions = 1, 2
		}
	}
	if err := c.admitScan(); err != nil {
		return err
	}
	records := min(opts.Versions*(len(key)+maxRecordOverhead), opts.Bytes)
	var p *prove.RangeProof
	err = c.readReserved(3*records+len(h.backend.Reads.Manifest().Segments)*segmentProofBytes, func() (err error) {
		p, err = h.backend.Proofs.ProveHistory(key, opts, c.read.checkpointFor)
		return err
	})
	if errors.Is(err, ledger.ErrUnrecorded) && c.read.acceptsAnyExtent(&q) {
		p = &prove.RangeProof{Start: key, End: append(bytes.Clone(key), 0)}
		p.Checkpoint, err = c.read.awaitCheckpoint(0)
	}
	if err != nil {
		return proofError(err)
	}
	if p.AsOf < size {
		return proofError(merkle.ErrRange)
	}
	if err := c.auth.checkNeighbors(p); err != nil {
		return proofError(err)
	}
	c.resp.out = appendRangeProof(c.resp.out[:0], p, "")
	if err := c.resp.reserveOut(); err != nil {
		return err
	}
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}
