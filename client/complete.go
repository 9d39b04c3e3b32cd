package client

import (
	"context"
	"iter"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// CompleteOptions say which range VerifyRange walks.
type CompleteOptions struct {
	Prefix, Start, End string // all that are given must hold; End is exclusive
	PageSize           uint64 // keys a request; 0 is 1,000
	AsOf               uint64 // how many entries the proofs must be as of at least
	SealedOnly         bool   // as in LatestOptions
	Consistency
}

// VerifyRange walks a range of keys part by part, each with a proof that it is complete. All parts show the newest versions among the same
// entries, the ledger's first AsOf, however long the walk takes; these reach as far as with VerifyLatest. The first error ends the walk. A
// range in which no key can lie has no parts.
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
		ctx, err := c.within(ctx, o.Consistency)
		if err != nil {
			yield(nil, err)
			return
		}
		var p *Complete
		x, err := c.extend(ctx, func(atLeast uint64) (_ string, _ uint64, err error) {
			if p, err = c.completePart(ctx, &o, &claim, "", atLeast); err != nil {
				return "", 0, err
			}
			return p.note, p.AsOf, nil
		}, span{claim.Start, claim.End}, o.AsOf, o.SealedOnly)
		for err == nil {
			rest, cursor := CompleteClaim{Start: p.End, End: claim.End, AsOf: p.AsOf}, p.Next
			p.AsOf, p.Checkpoint = x.asOf, x.checkpoint
			p.Newest = append(p.Newest, x.versions(p.Start, p.End)...)
			p.keepNewest()
			if !yield(p, nil) || cursor == "" {
				return
			}
			if p, err = c.completePart(ctx, &o, &rest, cursor, 0); err == nil {
				_, err = c.acceptCosigned(ctx, p.note)
			}
		}
		yield(nil, err)
	}
}

// completePart fetches and checks one part, which must be as of asOf entries or more. Its checkpoint is yet to be accepted.
func (c *Client) completePart(ctx context.Context, o *CompleteOptions, claim *CompleteClaim, cursor string, asOf uint64) (*Complete, error) {
	var q query
	for _, p := range [][2]string{{"prefix", o.Prefix}, {"start", o.Start}, {"end", o.End}, {"cursor", cursor}} {
		if p[1] != "" {
			q.add(p[0], p[1])
		}
	}
	q.addUint("limit", o.PageSize)
	q.addAsOf(ctx, asOf)
	o.addTo(&q)
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/v1/proof/range" + q.String(), limit: maxAnswerBytes})
	if err != nil {
		return nil, err
	}
	p, err := CheckComplete(a.body, *claim)
	switch {
	case err != nil:
		return nil, err
	case p.AsOf < asOf:
		return nil, refuse("document", "it is as of %d entries, want %d or more", p.AsOf, asOf)
	}
	return p, nil
}
