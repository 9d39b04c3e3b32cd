package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// listFromExtracts is like listFromSegments for an access key with prefixes.
func (p *queryProver) listFromExtracts(ctx context.Context, o *QueryOptions, yield func(*Entry) bool) error {
	first, err := p.fetchExtract(ctx, 0, p.fetchExtractPage)
	if err != nil {
		return err
	}
	p.want.Size, p.consistency = first.AsOf, Consistency{}
	o.OnCoverage(IndexCoverage{Uncovered: first.Extract.Uncovered, Exact: first.Extract.Exact})
	ctx, proven := withMinEntries(ctx, first.AsOf), Proven{Guarantee: Current, AsOf: first.AsOf, Checkpoint: p.c.Pin()}
	seen := make(map[uint64]bool) // a version with several rows can be on several pages
	for s := first; ; {
		for _, r := range s.Results() {
			if seen[r.Seq] {
				continue
			}
			e, err := p.entryOf(ctx, &r, s.Contents)
			if err != nil {
				return err
			}
			if e.Proven, seen[r.Seq] = proven, true; !yield(e) || uint64(len(seen)) == o.Limit {
				return nil
			}
		}
		if !p.turnPage(s) {
			return nil
		}
		switch s, err = p.fetchExtract(ctx, 0, p.fetchExtractPage); {
		case errors.Is(err, errNoStateProof):
			return fmt.Errorf("%w: the server cannot prove the next page of the query; repeat it", ErrUnprovable)
		case err != nil:
			return err
		case s.AsOf != first.AsOf:
			return shortProofError(s.AsOf, first.AsOf)
		case s.Extract.Definition != first.Extract.Definition || s.Extract.Supplement != first.Extract.Supplement:
			return p.redefinedError()
		}
	}
}

// fetchExtract returns a current answer to p.want, from a ledger of at least known entries.
// fetch must verify the proof and accept its checkpoint.
func (p *queryProver) fetchExtract(ctx context.Context, known uint64, fetch func(context.Context, uint64) (*verify.IndexStatement, error)) (*verify.IndexStatement, error) {
	c := p.c
	for attempt := 1; ; attempt++ {
		floor := c.states.extractFloor()
		atLeast := max(floor, known, min(p.want.Size, c.own.knownSize()))
		p.isRepeated = attempt > 1
		s, err := fetch(ctx, atLeast)
		if IsCode(err, CodeBadRequest) && attempt == 1 && c.states.extractFloor() < floor { // after a failover
			continue
		}
		if err == nil {
			err = p.checkExtract(ctx, s, atLeast)
		}
		switch {
		case err != nil:
			return nil, proofRequestError("proving the query", err)
		case s.AsOf == p.want.Size:
			return s, nil
		case s.AsOf < p.want.Size && p.want.Size <= s.Checkpoint.Size && attempt <= 3: // The pin now covers the requested state.
		case c.opts.MaxAge <= 0 || c.isRecent(provenTime{time: s.Extract.Until}):
			return s, nil
		case attempt > 2: // On an idle ledger, the third extract has the time of the second one's record.
			return nil, &StaleError{Checkpoint: s.Checkpoint, MaxAge: c.opts.MaxAge, Newest: time.UnixMicro(s.Extract.Until).UTC()}
		}
	}
}

// checkExtract compares the extract of s with the request, and with the prefixes of the access key.
func (p *queryProver) checkExtract(ctx context.Context, s *verify.IndexStatement, atLeast uint64) error {
	if s.ExtractSeq < atLeast || s.AsOf < min(atLeast, cmp.Or(p.want.Size, atLeast)) {
		return shortProofError(s.AsOf, atLeast)
	}
	if s.Extract.Reverse != p.reverse {
		return invalidProof("claim", "the proof is not for the requested direction")
	}
	if err := p.checkClaim(s); err != nil || !p.c.verifiesReads() {
		return err
	}
	return p.c.states.checkScope(ctx, s.Extract, stateproof.PrefixSpan(s.Definition.Prefix))
}

// fetchExtractPage fetches and verifies a page in the binary form.
func (p *queryProver) fetchExtractPage(ctx context.Context, atLeast uint64) (*verify.IndexStatement, error) {
	state, seen, err := p.c.states.exchangeExtracts(ctx, stateproof.ExtractQuery, p.stateCall(ctx, atLeast))
	if err != nil {
		return nil, err
	}
	s, err := converted(verify.CheckIndexExtract(state.State, seen, p.want))
	if err != nil {
		return nil, err
	}
	if err := takeContents(s, state); err != nil && !errors.Is(err, errNoStateProof) { // entryOf fetches the missing values
		return nil, err
	}
	return s, nil
}
