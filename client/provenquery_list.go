package client

import (
	"cmp"
	"context"

	"github.com/scribe-ledger/scribe/internal/base/evidence"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// provenQuery implements Query, without its filters, for a client with verifier keys.
func (c *Client) provenQuery(ctx context.Context, name string, o QueryOptions, yield func(*Entry) bool) error {
	ctx, err := c.startBoundedRead(ctx, o.Consistency)
	if err != nil {
		return err
	}
	var late error // follows a result, so the query must not start again
	err = c.states.orWithExtracts(func(usesExtracts bool) error {
		hasBegun := false
		err := c.answerQuery(ctx, name, &o, usesExtracts, func(e *Entry) bool {
			hasBegun = true
			return yield(e)
		})
		if hasBegun {
			late, err = err, nil
		}
		return err
	})
	return cmp.Or(late, err)
}

// answerQuery answers a query with one kind of proof.
func (c *Client) answerQuery(ctx context.Context, name string, o *QueryOptions, usesExtracts bool, yield func(*Entry) bool) (err error) {
	pageSize := cmp.Or(o.PageSize, defaultPageSize)
	p := queryProver{c: c, limit: min(pageSize, cmp.Or(o.Limit, pageSize)), reverse: o.Reverse, consistency: o.Consistency, mayUseState: true,
		want: evidence.IndexClaim{Index: name, Eq: o.Eq, From: o.From, To: o.To, History: o.History, Values: !o.KeysOnly, IsExtract: usesExtracts}}
	if o.AsOfSeq != nil {
		p.want.Size = *o.AsOfSeq + 1
	} else if !o.AsOfTime.IsZero() {
		if p.want.Size, err = p.sizeAt(ctx, o); err != nil {
			return err
		}
		if p.want.Size == 0 {
			o.reportCoverage(IndexCoverage{Exact: true})
			return nil
		}
	}
	if usesExtracts {
		return p.listFromExtracts(ctx, o, yield)
	}
	return p.listFromSegments(ctx, o, yield)
}

// listFromSegments passes the results of all pages to yield, and reports the coverage.
func (p *queryProver) listFromSegments(ctx context.Context, o *QueryOptions, yield func(*Entry) bool) error {
	s, x, err := p.fetchCurrent(ctx)
	if err != nil {
		return err
	}
	p.want.Size = min(x.asOf, cmp.Or(p.want.Size, x.asOf))
	ctx, proven := withMinEntries(ctx, x.asOf), Proven{Guarantee: Current, AsOf: p.want.Size, Checkpoint: x.checkpoint}
	seen, count := make(map[uint64]bool), uint64(0)
	for isFirst := true; ; isFirst = false {
		if s.Claim.Size < p.want.Size && s.EndsInsideWrite() {
			if s, err = p.fetchAgain(ctx, s, p.want.Size); err != nil {
				return err
			}
		}
		if isFirst {
			o.reportCoverage(IndexCoverage(s.CoverageAsOf(x.unsealed, p.want.Size)))
		}
		for _, r := range s.ResultsAsOf(x.unsealed, p.want.Size, o.Reverse, seen) {
			e, err := p.entryOf(ctx, &r, s.Contents)
			if err != nil {
				return err
			}
			e.Proven = proven
			if count++; !yield(e) || count == o.Limit {
				return nil
			}
		}
		if !p.turnPage(s) {
			return nil
		}
		p.limit = min(cmp.Or(o.PageSize, defaultPageSize), 2*p.limit) // some candidates were not results
		if s, err = p.fetchAgain(ctx, s, s.AsOf); err != nil {
			return err
		}
	}
}

// fetchCurrent is like fetchFirst, and also covers the client's own writes.
func (p *queryProver) fetchCurrent(ctx context.Context) (s *verify.IndexStatement, x extent, err error) {
	err = p.c.coveringOwnWrites(ctx, 0, func(atLeast uint64) (err error) {
		s, x, err = p.fetchFirst(ctx, atLeast)
		return err
	})
	return s, x, err
}

// sizeAt returns the proven number of entries with a time at or before o.AsOfTime.
func (p queryProver) sizeAt(ctx context.Context, o *QueryOptions) (uint64, error) {
	if p.want.IsExtract {
		return p.c.states.proveSizeAt(ctx, o.AsOfTime)
	}
	p.limit, p.want.Values = 1, false
	_, x, err := p.fetchCurrent(ctx)
	if err != nil {
		return 0, err
	}
	size, err := p.c.proveTimeBoundary(ctx, o.AsOfTime, x.checkpoint)
	return min(size, x.asOf), proofRequestError("proving the time", err)
}

// entryOf returns the entry of a proven record. It fetches a requested value that the proof lacks.
func (p *queryProver) entryOf(ctx context.Context, r *tlog.Record, contents map[uint64]content) (*Entry, error) {
	if c, ok := contents[r.Seq]; ok || !needsList([]tlog.Record{*r}, p.want.Values) {
		e := entryOf(r)
		e.Value, e.HasValue, e.Subject, e.Salt, e.Erased = c.Value, p.want.Values && !c.Erased, c.Subject, c.Salt, c.Erased
		return e, nil
	}
	for e, err := range p.c.listEntries(ctx, EntriesOptions{From: r.Seq, Limit: 1, KeysOnly: !p.want.Values}) {
		if err != nil {
			return nil, err
		}
		return e, p.c.checkEntry(ctx, e, r, p.want.Values)
	}
	return nil, invalidProof("record", "list omits entry %d", r.Seq)
}
