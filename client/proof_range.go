package client

import (
	"cmp"
	"context"
	"iter"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// CompleteOptions selects the range for [Client.VerifyRange].
type CompleteOptions struct {
	Prefix, Start, End string // all that are set apply; End is exclusive
	PageSize           uint64 // keys per request; 0 means 1,000
	AsOf               uint64 // minimum number of entries that the proofs must cover
	SealedOnly         bool   // as in LatestOptions
	Consistency
	// AsOfSeq, if set, selects the versions that were newest at that seq. With Options.Verifiers, a seq
	// that the ledger has not reached fails with ErrNotReached.
	AsOfSeq *uint64
}

func (o *CompleteOptions) pageSize() uint64 { return cmp.Or(o.PageSize, defaultPageSize) }

// VerifyRange iterates over a key range in parts, each with a proof of completeness. All parts show
// the newest versions among the same first AsOf entries of the ledger, however long the iteration
// takes. AsOf is chosen as for VerifyLatest. Iteration stops at the first error. An empty range has
// no parts. The range must be within the prefixes of the access key.
func (c *Client) VerifyRange(ctx context.Context, o CompleteOptions) iter.Seq2[*Complete, error] {
	return func(yield func(*Complete, error) bool) {
		if o.AsOfSeq != nil {
			if err := c.requireReached(ctx, *o.AsOfSeq, o.Consistency); err != nil {
				yield(nil, err)
				return
			}
		}
		began := c.currentCredential()
		err := c.ranges.verify(ctx, c.direct(), o, func(p *Complete) bool { return yield(p, nil) })
		if err != nil {
			yield(nil, c.excuseIfReplaced(began, err))
		}
	}
}

// claim returns the claim of the first part, and reports whether the range can have a key.
func (o *CompleteOptions) claim() (claim CompleteClaim, canHaveKeys bool) {
	whole := rangeOf(o.Prefix, o.Start, o.End)
	claim = CompleteClaim{Start: whole.start, End: whole.end}
	if o.AsOfSeq != nil {
		claim.atMost = *o.AsOfSeq + 1
	}
	return claim, claim.End == "" || claim.Start < claim.End
}

// verify implements VerifyRange.
func (rp *rangeProver) verify(ctx context.Context, via sender, o CompleteOptions, yield func(*Complete) bool) error {
	claim, canHaveKeys := o.claim()
	if !canHaveKeys {
		return nil
	}
	via, err := rp.checkpoints.startBoundedRead(ctx, via, o.Consistency)
	if err != nil {
		return err
	}
	plan := rp.chooser.plan(via, readReport, pointOf(o.AsOfSeq, time.Time{}))
	return plan.run(ctx, func(choice proofChoice) error {
		if choice.proof == signedAnswer {
			return rp.answers.reader(via, choice).verifyRange(ctx, &o, claim, yield)
		}
		return rp.segments.yieldParts(ctx, via, o, claim, yield)
	})
}

// proveRange iterates over the parts of a range, each with a segment proof.
func (sp *segmentProver) proveRange(ctx context.Context, via sender, o CompleteOptions) iter.Seq2[*Complete, error] {
	return func(yield func(*Complete, error) bool) {
		claim, canHaveKeys := o.claim()
		if !canHaveKeys {
			return
		}
		if err := sp.yieldParts(ctx, via, o, claim, func(p *Complete) bool { return yield(p, nil) }); err != nil {
			yield(nil, err)
		}
	}
}

// yieldParts passes each part of a range to yield, until that returns false.
func (sp *segmentProver) yieldParts(
	ctx context.Context, via sender, o CompleteOptions, claim CompleteClaim, yield func(*Complete) bool,
) (err error) {
	var p *Complete
	fetch := func(atLeast uint64) (_ string, _ uint64, err error) {
		if p, err = via.fetchCompletePart(ctx, &o, &claim, "", atLeast); err != nil {
			return "", 0, err
		}
		return p.note, p.AsOf, nil
	}
	var x extent
	keys := span{start: claim.Start, end: claim.End, before: claim.atMost}
	extend := func(atLeast uint64) (err error) {
		x, err = sp.extendToPin(ctx, via, fetch, keys, atLeast, o.SealedOnly)
		return err
	}
	if o.SealedOnly || keys.isCoveredBy(sp.checkpoints.history.pinned().Size) {
		err = extend(o.AsOf)
	} else {
		err = sp.coveringOwnWrites(ctx, via, o.AsOf, extend)
	}
	if err != nil {
		return err
	}
	for {
		rest, cursor := CompleteClaim{Start: p.End, End: claim.End, AsOf: p.AsOf}, p.Next
		p.AsOf, p.Checkpoint = x.asOf, x.checkpoint
		p.Newest = verify.NewestByKey(append(p.Newest, x.versionsIn(p.Start, p.End)...))
		if !yield(p) || cursor == "" {
			return nil
		}
		if p, err = via.fetchCompletePart(ctx, &o, &rest, cursor, 0); err != nil {
			return err
		}
		if _, err := sp.checkpoints.acceptCosigned(ctx, via, p.note); err != nil {
			return err
		}
	}
}

// fetchCompletePart fetches and verifies one part, which must cover at least asOf entries. The
// caller must still accept its checkpoint.
func (via sender) fetchCompletePart(
	ctx context.Context, o *CompleteOptions, claim *CompleteClaim, cursor string, asOf uint64,
) (*Complete, error) {
	var q query
	q.addIfSet("prefix", o.Prefix, "start", o.Start, "end", o.End, "cursor", cursor)
	q.addUint("limit", o.pageSize())
	q.addAsOf(via, asOf)
	q.add("compact", "1")
	o.addTo(&q)
	if o.AsOfSeq != nil {
		q.addUint("as_of_seq", *o.AsOfSeq)
	}
	a, err := via.do(ctx, &call{
		method: http.MethodGet,
		target: "/v1/proof/range" + q.String(),
		limit:  maxProofPageBytes,
	})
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
