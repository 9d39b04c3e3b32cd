package client

import (
	"context"
	"iter"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// CompleteOptions selects the range for [Client.VerifyRange].
type CompleteOptions struct {
	Prefix, Start, End string // all that are set apply; End is exclusive
	PageSize           uint64 // keys per request; 0 means 1,000
	AsOf               uint64 // minimum number of entries that the proofs must cover
	SealedOnly         bool   // as in LatestOptions
	Consistency
}

// VerifyRange iterates over a key range in parts, each with a proof of completeness. All parts show
// the newest versions among the same first AsOf entries of the ledger, however long the iteration
// takes. AsOf is chosen as for VerifyLatest. Iteration stops at the first error. An empty range has
// no parts.
func (c *Client) VerifyRange(ctx context.Context, o CompleteOptions) iter.Seq2[*Complete, error] {
	claim := CompleteClaim{Start: max(o.Prefix, o.Start), End: string(access.After(o.Prefix))}
	if claim.End == "" || o.End != "" && o.End < claim.End {
		claim.End = o.End
	}
	if o.PageSize == 0 {
		o.PageSize = defaultPageSize
	}
	return func(yield func(*Complete, error) bool) {
		if claim.End != "" && claim.Start >= claim.End {
			return
		}
		ctx, err := c.startBoundedRead(ctx, o.Consistency)
		if err != nil {
			yield(nil, err)
			return
		}
		var p *Complete
		x, err := c.extendToPin(ctx, func(atLeast uint64) (_ string, _ uint64, err error) {
			if p, err = c.fetchCompletePart(ctx, &o, &claim, "", atLeast); err != nil {
				return "", 0, err
			}
			return p.note, p.AsOf, nil
		}, span{claim.Start, claim.End}, o.AsOf, o.SealedOnly)
		for err == nil {
			rest, cursor := CompleteClaim{Start: p.End, End: claim.End, AsOf: p.AsOf}, p.Next
			p.AsOf, p.Checkpoint = x.asOf, x.checkpoint
			p.Newest = append(p.Newest, x.versionsIn(p.Start, p.End)...)
			p.keepNewest()
			if !yield(p, nil) || cursor == "" {
				return
			}
			if p, err = c.fetchCompletePart(ctx, &o, &rest, cursor, 0); err == nil {
				_, err = c.acceptCosigned(ctx, p.note)
			}
		}
		yield(nil, err)
	}
}

// fetchCompletePart fetches and verifies one part, which must cover at least asOf entries. The
// caller must still accept its checkpoint.
func (c *Client) fetchCompletePart(ctx context.Context, o *CompleteOptions, claim *CompleteClaim, cursor string, asOf uint64) (*Complete, error) {
	var q query
	for _, p := range [][2]string{{"prefix", o.Prefix}, {"start", o.Start}, {"end", o.End}, {"cursor", cursor}} {
		if p[1] != "" {
			q.add(p[0], p[1])
		}
	}
	q.addUint("limit", o.PageSize)
	q.addAsOf(ctx, asOf)
	o.addTo(&q)
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/v1/proof/range" + q.String(), limit: maxProofPageBytes})
	if err != nil {
		return nil, err
	}
	p, err := CheckComplete(a.body, *claim)
	switch {
	case err != nil:
		return nil, err
	case p.AsOf < asOf:
		return nil, invalidProof("document", "proof is as of %d entries, want at least %d", p.AsOf, asOf)
	}
	return p, nil
}
