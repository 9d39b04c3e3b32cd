package httpapi

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"net/http"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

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
	opts := ledger.HistoryProofOptions{Before: math.MaxUint64, Cover: math.MaxUint64,
		Versions: min(cmp.Or(limit, defaultLimit), maxLimit), Bytes: h.opt.MaxPageBytes / 3}
	end := append(bytes.Clone(key), 0)
	if sel.Kind == ledger.AsOfSeq {
		opts.Before = cmp.Or(sel.Seq+1, opts.Before)
		if opts.Before <= h.backend.Manifest().TreeSize {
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
		if opts.Before, err = h.backend.SeqAtTime(sel.Time); err != nil {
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
	if err := c.usage.reserveMemory(3*records + len(h.backend.Manifest().Segments)*segmentProofBytes); err != nil {
		return err
	}
	p, err := h.backend.ProveHistory(key, opts, c.read.checkpointFor)
	if errors.Is(err, ledger.ErrUnrecorded) && c.read.acceptsAnyExtent(&q) {
		p = &ledger.RangeProof{Start: key, End: append(bytes.Clone(key), 0)}
		p.Checkpoint, err = c.read.awaitCheckpoint(0)
	}
	if err == nil && p.AsOf < size {
		err = merkle.ErrRange
	}
	if err == nil {
		err = c.auth.checkNeighbors(p)
	}
	if err != nil {
		return proofError(err)
	}
	c.resp.out = appendRangeProof(c.resp.out[:0], p, "")
	if err := c.resp.reserveOut(); err != nil {
		return err
	}
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}
