package client

import (
	"cmp"
	"context"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// An indexProver proves the results of index queries.
type indexProver struct {
	chooser     *proofChooser
	checkpoints *checkpointAcceptor
	age         *ageChecker
	records     *recordReader
	values      *valueChecker

	answers  *answerProver
	states   *stateProver
	segments *segmentProver
	times    *timeProver
}

// query implements Query, without its filters, for a client with verifier keys.
func (ip *indexProver) query(
	ctx context.Context, via sender, name string, o QueryOptions, yield func(*Entry) bool,
) error {
	via, err := ip.checkpoints.startBoundedRead(ctx, via, o.Consistency)
	if err != nil {
		return err
	}
	// A signed answer selects by time itself. For the other proofs, the time first becomes a seq.
	at := atNewest
	if o.AsOfSeq != nil || !o.AsOfTime.IsZero() {
		at = atSeq
	}
	return ip.chooser.plan(via, readQuery, at).run(ctx, func(choice proofChoice) error {
		if choice.proof == signedAnswer {
			return ip.answers.reader(via, choice).query(ctx, name, &o, yield)
		}
		p := &queryProver{indexProver: ip, via: via, plan: ip.chooser.plan(via, readQueryPage, at)}
		p.erasures = ip.values.newErasureFinder(via)
		return p.list(ctx, name, &o, yield)
	})
}

// list selects the state and the first page of a query, and passes its results to yield.
func (p *queryProver) list(ctx context.Context, name string, o *QueryOptions, yield func(*Entry) bool) (err error) {
	p.want = evidence.IndexClaim{Index: name, Eq: o.Eq, From: o.From, To: o.To, History: o.History, Values: !o.KeysOnly}
	p.limit = limitTo(cmp.Or(o.PageSize, defaultPageSize), o.Limit)
	p.reverse = o.Reverse
	p.consistency = o.Consistency
	if restart := p.via.trail.restart; restart != "" && o.Reverse {
		p.want.PageEnd = []byte(restart)
	} else if restart != "" {
		p.want.PageStart = []byte(restart)
	}
	if o.AsOfSeq != nil {
		p.want.Size = *o.AsOfSeq + 1
	} else if !o.AsOfTime.IsZero() {
		if p.want.Size, err = p.sizeAt(ctx, o); err != nil {
			return err
		}
		if p.want.Size == 0 {
			o.OnCoverage(IndexCoverage{Exact: true})
			return nil
		}
	}
	return p.listPages(ctx, o, yield)
}

// listPages passes the results of all pages to yield, and reports the coverage. It follows "Rules for
// a client" and "Pages" in docs/reference/format/index-proof.md.
func (p *queryProver) listPages(ctx context.Context, o *QueryOptions, yield func(*Entry) bool) error {
	s, x, err := p.fetchCurrent(ctx)
	if err != nil {
		return err
	}

	// The first proof fixes the state of all pages. After a cursor, that must be the cursor's state.
	p.want.Size = min(x.asOf, cmp.Or(p.want.Size, x.asOf))
	if err := p.checkpoints.admitPart(ctx, p.via, p.want.Size, 0); err != nil {
		return err
	}
	// Note the index before the proof is fetched again below. This first proof has shown that its
	// index is the current one, so every later proof must be for the same index.
	if err := p.via.trail.checkIndex(p.want.Index, s.Definition.ID, index.SupplementNumber(s.Supplement)); err != nil {
		return err
	}

	// A replica that lags behind the first proof could not prove the later pages.
	p.via = p.via.withMinEntries(x.asOf)
	proven := using(segmentProof).proven(p.want.Size, x.checkpoint) // A state proof gives the same guarantee.
	o.Proven.extend(proven)

	seen := make(map[uint64]bool) // A version with several rows can be on several pages.
	var count uint64
	for isFirst := true; ; isFirst = false {
		// The client applies the entries after the segments itself. It cannot do that for a document
		// whose row is still in the segments, so the server must then prove the whole state.
		if s.Claim.Size < p.want.Size && s.EndsInsideWrite() {
			if s, err = p.fetchAgain(ctx, p.want.Size); err != nil {
				return err
			}
		}

		// The coverage is reported once, and would not hold for a page of another index.
		if err := p.via.trail.checkIndex(p.want.Index, s.Definition.ID, index.SupplementNumber(s.Supplement)); err != nil {
			return err
		}
		if isFirst {
			coverage := coverageOf(s.CoverageAsOf(x.unsealed, p.want.Size))
			if err := p.confirmOnlyErased(ctx, &coverage); err != nil {
				return err
			}
			o.OnCoverage(coverage)
		}

		results := s.ResultsAsOf(x.unsealed, p.want.Size, o.Reverse, seen)
		p.via.trail.beginPage(placeRow, string(p.want.PageStart)+string(p.want.PageEnd), len(seen) > 0)
		for i := range results {
			e, err := p.completeFirst(ctx, results[i:], s.Contents)
			if err != nil {
				return err
			}
			e.Proven = proven
			count++
			if !yield(e) || count == o.Limit {
				return nil
			}
		}

		// Only the proven span ends the list. A page can be short or empty although more follows.
		if !p.turnPage(s) {
			return nil
		}
		p.limit = min(cmp.Or(o.PageSize, defaultPageSize), 2*p.limit) // some candidates were not results
		if s, err = p.fetchAgain(ctx, s.AsOf); err != nil {
			return err
		}
	}
}

// confirmOnlyErased has a member sign the server's hint that all uncovered documents are erased. A proof
// of that would be as long as their list. If no member can sign, the hint is ignored.
func (p *queryProver) confirmOnlyErased(ctx context.Context, v *IndexCoverage) error {
	if v.Uncovered == 0 || p.via.trail.fact("only_erased") == "" {
		return nil
	}
	reader := answerReader{answerProver: p.answers, via: p.via, hasConsent: true}
	reader.via.trail = nil
	reader.via.lastsLong = CodeCannotSign
	w := &p.want
	q := stateproof.Question{Kind: stateproof.AskQuery, Index: w.Index, Eq: w.Eq, From: w.From, To: w.To,
		Superseded: w.History, AsOf: w.Size, Limit: 1}
	s, err := reader.ask(ctx, q, p.consistency)
	if Refused(err) {
		return err
	}
	v.OnlyErased = err == nil && s.answer.isOnlyErased && len(s.answer.Scope) == 0
	return nil
}

// fetchCurrent is like fetchFirst, and also covers the client's own writes.
func (p *queryProver) fetchCurrent(ctx context.Context) (s *verify.IndexStatement, x extent, err error) {
	err = p.segments.coveringOwnWrites(ctx, p.via, 0, func(atLeast uint64) (err error) {
		s, x, err = p.fetchFirst(ctx, atLeast)
		return err
	})
	return s, x, err
}

// sizeAt returns the proven number of entries with a time at or before o.AsOfTime.
func (p queryProver) sizeAt(ctx context.Context, o *QueryOptions) (uint64, error) {
	if err := p.via.closeTime(ctx, o.AsOfTime, o.Consistency); err != nil {
		return 0, err
	}
	p.limit, p.want.Values = 1, false
	_, x, err := p.fetchCurrent(ctx)
	if err != nil {
		return 0, err
	}
	size, err := p.times.searchBundles(ctx, p.via, o.AsOfTime, x.checkpoint)
	return min(size, x.asOf), proofRequestError("proving the time", err)
}

// needsContent reports whether the caller needs more of a result than its record.
func (p *queryProver) needsContent(r *tlog.Record) bool {
	return (p.want.Values || verify.IsEncrypted(r)) && !p.via.filter.rejects(r)
}

// completeFirst returns the entry of the first of a page's remaining records. It fetches a requested
// value that the proof lacks, unless that value is proven to be erased.
func (p *queryProver) completeFirst(ctx context.Context, remaining []tlog.Record, contents map[uint64]content) (_ *Entry, err error) {
	r := &remaining[0]
	c, hasContent := contents[r.Seq]
	if !hasContent || !p.want.Values { // Without values, a segment proof does not show erasures.
		if !p.needsContent(r) {
			return entryOf(r), nil
		}
		c, err = p.erasures.findErased(ctx, r, p.erasures.keysOf(remaining, nil))
		if err != nil {
			return nil, err
		}
		hasContent = p.erasures.completes(c, p.want.Values)
	}
	if hasContent {
		e := entryOf(r)
		e.Value, e.HasValue, e.Subject, e.Salt, e.Erased = c.Value, p.want.Values && !c.Erased, c.Subject, c.Salt, c.Erased
		e.Expired = c.Expired
		return e, nil
	}
	for e, err := range p.via.listEntries(ctx, EntriesOptions{From: r.Seq, Limit: 1, KeysOnly: !p.want.Values}) {
		if err != nil {
			return nil, err
		}
		return e, p.values.checkEntry(ctx, p.via, e, r, p.want.Values)
	}
	return nil, invalidProof("record", "list omits entry %d", r.Seq)
}
