package client

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// CompleteOptions selects the range for [Client.VerifyRange].
type CompleteOptions struct {
	Prefix, Start, End string // all that are set apply; End is exclusive
	PageSize           uint64 // keys per request; 0 means 1,000
	AsOf               uint64 // minimum number of entries that the proofs must cover
	SealedOnly         bool   // as in LatestOptions
	Consistency
	// AsOfSeq, if set, selects the versions that were newest at that seq. If the ledger does not
	// reach it, the result's AsOf is smaller than AsOfSeq+1.
	AsOfSeq *uint64
}

func (o *CompleteOptions) pageSize() uint64 { return cmp.Or(o.PageSize, defaultPageSize) }

// VerifyRange iterates over a key range in parts, each with a proof of completeness. All parts show
// the newest versions among the same first AsOf entries of the ledger, however long the iteration
// takes. AsOf is chosen as for VerifyLatest. Iteration stops at the first error. An empty range has
// no parts. The range must be within the prefixes of the access key.
func (c *Client) VerifyRange(ctx context.Context, o CompleteOptions) iter.Seq2[*Complete, error] {
	return c.verifyRange(ctx, o, true)
}

// verifyRange implements VerifyRange. Without mayAsk, it uses only the JSON proofs.
func (c *Client) verifyRange(ctx context.Context, o CompleteOptions, mayAsk bool) iter.Seq2[*Complete, error] {
	whole := rangeOf(o.Prefix, o.Start, o.End)
	claim := CompleteClaim{Start: whole.start, End: whole.end}
	if o.AsOfSeq != nil {
		claim.atMost = *o.AsOfSeq + 1
	}
	return func(yield func(*Complete, error) bool) {
		if claim.End != "" && claim.Start >= claim.End {
			return
		}
		yieldPart := func(p *Complete) bool { return yield(p, nil) }
		began := c.currentCredential()
		ctx, err := c.startBoundedRead(ctx, o.Consistency)
		if err == nil && mayAsk {
			err = c.answers.verifyRange(ctx, &o, claim, yieldPart)
		}
		if (err == nil && !mayAsk) || errors.Is(err, errNoStateProof) {
			err = c.completeFromSegments(ctx, o, claim, yieldPart)
		}
		if err != nil {
			yield(nil, c.excuseIfReplaced(began, err))
		}
	}
}

// completeFromSegments implements VerifyRange with the JSON proofs.
func (c *Client) completeFromSegments(ctx context.Context, o CompleteOptions, claim CompleteClaim, yield func(*Complete) bool) (err error) {
	var p *Complete
	fetch := func(atLeast uint64) (_ string, _ uint64, err error) {
		if p, err = c.ranges.fetchCompletePart(ctx, &o, &claim, "", atLeast); err != nil {
			return "", 0, err
		}
		return p.note, p.AsOf, nil
	}
	var x extent
	keys := span{claim.Start, claim.End, claim.atMost}
	extend := func(atLeast uint64) (err error) {
		x, err = c.extendToPin(ctx, fetch, keys, atLeast, o.SealedOnly)
		return err
	}
	if o.SealedOnly || keys.isCoveredBy(c.Pin().Size) {
		err = extend(o.AsOf)
	} else {
		err = c.coveringOwnWrites(ctx, o.AsOf, extend)
	}
	for err == nil {
		rest, cursor := CompleteClaim{Start: p.End, End: claim.End, AsOf: p.AsOf}, p.Next
		p.AsOf, p.Checkpoint = x.asOf, x.checkpoint
		p.Newest = append(p.Newest, x.versionsIn(p.Start, p.End)...)
		p.Newest = verify.NewestByKey(p.Newest)
		if !yield(p) || cursor == "" {
			return nil
		}
		if p, err = c.ranges.fetchCompletePart(ctx, &o, &rest, cursor, 0); err == nil {
			_, err = c.acceptCosigned(ctx, p.note)
		}
	}
	return err
}

// fetchCompletePart fetches and verifies one part, which must cover at least asOf entries. The
// caller must still accept its checkpoint.
func (rp *rangeProver) fetchCompletePart(ctx context.Context, o *CompleteOptions, claim *CompleteClaim, cursor string, asOf uint64) (*Complete, error) {
	var q query
	q.addIfSet("prefix", o.Prefix, "start", o.Start, "end", o.End, "cursor", cursor)
	q.addUint("limit", o.pageSize())
	q.addAsOf(ctx, asOf)
	q.add("compact", "1")
	o.addTo(&q)
	if o.AsOfSeq != nil {
		q.addUint("as_of_seq", *o.AsOfSeq)
	}
	a, err := rp.c.do(ctx, &call{method: http.MethodGet, target: "/v1/proof/range" + q.String(), limit: maxProofPageBytes})
	if err != nil {
		return nil, err
	}
	p, err := CheckComplete(a.body, *claim)
	switch {
	case err != nil:
		return nil, err
	case p.AsOf < asOf && p.AsOf != cmp.Or(claim.atMost, asOf):
		return nil, shortProofError(p.AsOf, asOf)
	}
	return p, nil
}
