package client

import (
	"context"
	"errors"
	"iter"
	"net/http"

	"github.com/scribe-ledger/scribe/access"
)

// CompleteOptions say which range VerifyRange walks.
type CompleteOptions struct {
	Prefix, Start, End string // all that are given must hold; End is exclusive
	PageSize           uint64 // keys a request; 0 is 1,000
	AsOf               uint64 // how many entries the proofs must be as of at least
	Consistency
}

// VerifyRange walks a range of keys part by part, each with a proof that it is complete. All parts show the newest versions among the same
// entries, the ledger's first AsOf, however long the walk takes. The first error ends it.
func (c *Client) VerifyRange(ctx context.Context, o CompleteOptions) iter.Seq2[*Complete, error] {
	claim := CompleteClaim{Start: max(o.Prefix, o.Start), End: string(access.After(o.Prefix))}
	if claim.End == "" || o.End != "" && o.End < claim.End {
		claim.End = o.End
	}
	if o.PageSize == 0 {
		o.PageSize = defaultPageSize
	}
	return func(yield func(*Complete, error) bool) {
		claim, cursor, asOf := claim, "", o.AsOf
		for {
			p, err := c.completePart(ctx, &o, &claim, cursor, asOf)
			if cursor == "" && p != nil && errors.As(err, new(*StaleError)) && p.AsOf < p.Checkpoint.Size {
				asOf = p.Checkpoint.Size // what is newer is not sealed yet
				p, err = c.completePart(ctx, &o, &claim, cursor, asOf)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			if !yield(p, nil) || p.Next == "" {
				return
			}
			claim.Start, claim.AsOf, cursor = p.End, p.AsOf, p.Next
		}
	}
}

// completePart fetches and checks one part. asOf bounds the first one, and with it all. The proof stands beside a *StaleError.
func (c *Client) completePart(ctx context.Context, o *CompleteOptions, claim *CompleteClaim, cursor string, asOf uint64) (*Complete, error) {
	var q query
	for _, p := range [][2]string{{"prefix", o.Prefix}, {"start", o.Start}, {"end", o.End}, {"cursor", cursor}} {
		if p[1] != "" {
			q.add(p[0], p[1])
		}
	}
	q.addUint("limit", o.PageSize)
	q.addAsOf(asOf)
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
	case cursor != "": // it is as of the same entries as the first part, and these grow older
		_, err = c.Accept(ctx, p.note)
		return p, err
	}
	return p, c.acceptAsOf(ctx, p.note, p.AsOf)
}
