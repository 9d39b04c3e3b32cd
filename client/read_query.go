package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/evidence"
	"github.com/scribe-ledger/scribe/internal/base/percent"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// A queryProver fetches and verifies the proofs of one index query.
type queryProver struct {
	c *Client
	// want is the claim of the next proof. Its Size is an upper bound, or 0. Its PageStart or PageEnd
	// is set where an earlier page has ended.
	want        evidence.IndexClaim
	limit       uint64 // candidates per page; 0 requests the whole answer
	reverse     bool
	consistency Consistency
	mayUseState bool // the result need not be an evidence file, and no state proof has been declined
}

// fetchFirst returns the first page, which covers at least atLeast entries, and its extension to
// the pin. The index definition must be the current one at the pin, even for a query of the past,
// because an earlier index of the same name may have had other fields.
func (p *queryProver) fetchFirst(ctx context.Context, atLeast uint64) (s *verify.IndexStatement, x extent, err error) {
	fetch := func(atLeast uint64) (_ string, _ uint64, err error) {
		page, err := p.fetch(ctx, atLeast)
		if err != nil {
			return "", 0, err
		}
		s = page
		return s.Note, s.AsOf, nil
	}
	x, err = p.c.extendToPin(ctx, fetch, span{}, atLeast, false)
	if s != nil && IsCode(err, CodePeriodNotProvable) && !p.c.hasTooManyUnsealed(s.AsOf, p.c.Pin().Size) {
		x, err = p.readToPin(ctx, s)
	}
	if err != nil {
		return nil, x, err
	}
	if slices.ContainsFunc(x.unsealed, s.IsRedefinedBy) {
		// Fetch again without a localRead, so that the server sorts the unsealed entries.
		x, err = p.c.extendToPin((*localRead)(nil).attachTo(ctx), fetch, span{}, x.asOf, true)
	}
	return s, x, err
}

// readToPin extends an accepted proof with entry bundles, however many that takes. An archive
// cannot prove its last segment otherwise.
func (p *queryProver) readToPin(ctx context.Context, s *verify.IndexStatement) (extent, error) {
	x := extent{checkpoint: p.c.Pin(), asOf: s.AsOf}
	for x.asOf < x.checkpoint.Size {
		end := min(x.asOf+maxRun, x.checkpoint.Size)
		records, err := p.c.records.provenRecords(ctx, x.checkpoint, x.asOf, end)
		if err != nil {
			return x, err
		}
		for _, r := range records {
			if s.IsAffectedBy(r) {
				x.unsealed = append(x.unsealed, r)
			}
		}
		x.asOf = end
	}
	return x, p.c.checkAge(ctx, x.checkpoint)
}

// fetchAgain is like fetch, for a query that has already returned s. It also accepts the
// checkpoint.
func (p *queryProver) fetchAgain(ctx context.Context, s *verify.IndexStatement, atLeast uint64) (*verify.IndexStatement, error) {
	p.consistency = Consistency{}
	next, err := p.fetch(ctx, atLeast)
	if err != nil {
		return nil, err
	}
	if _, err := p.c.acceptCosigned(ctx, next.Note); err != nil {
		return nil, err
	}
	if next.Definition.ID != s.Definition.ID || (s.Supplement.Exists && next.Supplement != s.Supplement) {
		return nil, redefinedError(p.want.Index)
	}
	return next, nil
}

func redefinedError(index string) error {
	return fmt.Errorf("%w: index %s was created again or rebuilt during the query; repeat it", ErrUnprovable, index)
}

// fetch returns a proof for p.want that covers at least atLeast entries. The caller must still
// accept its checkpoint.
func (p *queryProver) fetch(ctx context.Context, atLeast uint64) (*verify.IndexStatement, error) {
	s, err := p.fetchStatement(ctx, atLeast)
	if err != nil {
		return nil, proofRequestError("proving the query", err)
	}
	if s.AsOf < atLeast {
		return nil, shortProofError(s.AsOf, atLeast)
	}
	return s, p.checkClaim(s)
}

// checkClaim verifies that s is for the requested query and page.
func (p *queryProver) checkClaim(s *verify.IndexStatement) error {
	// A page begins where the previous one ended, and only a limit may end it early.
	start, end := cmp.Or(string(p.want.PageStart), string(s.Whole.Start)), cmp.Or(string(p.want.PageEnd), string(s.Whole.End))
	hasStart, hasEnd := string(s.Span.Start) == start, string(s.Span.End) == end
	switch {
	case !isSameQuery(&s.Claim, &p.want) || s.Claim.Size != min(s.AsOf, cmp.Or(p.want.Size, s.AsOf)):
		return invalidProof("claim", "the proof is not for the requested query")
	case !hasStart && (p.limit == 0 || !p.reverse), !hasEnd && (p.limit == 0 || p.reverse):
		return invalidProof("claim", "the proof is not for the requested page")
	}
	return nil
}

// fetchStatement fetches and verifies a proof, without comparing it with the request.
func (p *queryProver) fetchStatement(ctx context.Context, atLeast uint64) (*verify.IndexStatement, error) {
	if p.mayUseState {
		if s, err := p.c.states.proveQuery(ctx, p, atLeast); !errors.Is(err, errNoStateProof) {
			return s, err
		}
		p.mayUseState = false
	}
	a, err := p.c.do(ctx, &call{method: http.MethodGet, target: p.target(ctx, atLeast), limit: maxEvidenceBytes})
	if err != nil {
		return nil, err
	}
	return converted(verify.CheckIndexStatement(string(a.body)))
}

func (p *queryProver) target(ctx context.Context, atLeast uint64) string {
	var q query
	w := &p.want
	for _, value := range w.Eq {
		q.add("eq", value)
	}
	for _, param := range [][2]string{{"from", w.From}, {"to", w.To}, {"start", string(w.PageStart)}, {"end", string(w.PageEnd)}} {
		if param[1] != "" {
			q.add(param[0], param[1])
		}
	}
	q.addFlag("extract", w.IsExtract)
	q.addFlag("history", w.History)
	q.addFlag("values", w.Values)
	q.addFlag("supplement", true)
	q.addFlag("reverse", p.reverse)
	if p.limit > 0 {
		q.addUint("limit", p.limit)
	}
	if w.Size > 0 {
		q.addUint("as_of_seq", w.Size-1)
	}
	q.addAsOf(ctx, atLeast)
	p.consistency.addTo(&q)
	return "/v1/proof/index/" + percent.Encode(w.Index) + q.String()
}

// turnPage selects the rows that follow s, and reports whether there are any.
func (p *queryProver) turnPage(s *verify.IndexStatement) bool {
	if p.reverse {
		p.want.PageEnd = s.Span.Start
		return !bytes.Equal(s.Span.Start, s.Whole.Start)
	}
	p.want.PageStart = s.Span.End
	return !bytes.Equal(s.Span.End, s.Whole.End)
}

// isSameQuery reports whether two claims are equal, except for their sizes and pages.
func isSameQuery(a, b *evidence.IndexClaim) bool {
	return a.Index == b.Index && slices.Equal(a.Eq, b.Eq) && a.From == b.From && a.To == b.To && a.History == b.History && a.Values == b.Values &&
		a.IsExtract == b.IsExtract
}

// provenQuery implements Query, without its filters, for a client with verifier keys.
func (c *Client) provenQuery(ctx context.Context, name string, o QueryOptions, yield func(*Entry) bool) error {
	ctx, err := c.startBoundedRead(ctx, o.Consistency)
	if err != nil {
		return err
	}
	if err := c.answers.query(ctx, name, &o, yield); !errors.Is(err, errNoStateProof) {
		return err
	}
	pageSize := cmp.Or(o.PageSize, defaultPageSize)
	p := queryProver{c: c, limit: min(pageSize, cmp.Or(o.Limit, pageSize)), reverse: o.Reverse, consistency: o.Consistency, mayUseState: true,
		want: evidence.IndexClaim{Index: name, Eq: o.Eq, From: o.From, To: o.To, History: o.History, Values: !o.KeysOnly}}
	if restart := trailOf(ctx).restart; restart != "" && o.Reverse {
		p.want.PageEnd = []byte(restart)
	} else if restart != "" {
		p.want.PageStart = []byte(restart)
	}
	if o.AsOfSeq != nil {
		p.want.Size = *o.AsOfSeq + 1
	} else if !o.AsOfTime.IsZero() {
		if p.want.Size, err = p.sizeAt(ctx, &o); err != nil {
			return err
		}
		if p.want.Size == 0 {
			o.OnCoverage(IndexCoverage{Exact: true})
			return nil
		}
	}
	return p.listFromSegments(ctx, &o, yield)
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
			o.OnCoverage(coverageOf(s.CoverageAsOf(x.unsealed, p.want.Size)))
		}
		results := s.ResultsAsOf(x.unsealed, p.want.Size, o.Reverse, seen)
		trailOf(ctx).beginPage(placeRow, string(p.want.PageStart)+string(p.want.PageEnd), len(seen) > 0)
		for _, r := range results {
			e, err := p.entryOf(ctx, &r, s.Contents)
			if err != nil {
				return err
			}
			e.Proven = proven
			count++
			if !yield(e) || count == o.Limit {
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
