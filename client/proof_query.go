package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/percent"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// A queryProver fetches and verifies the state proofs or segment proofs of one index query.
type queryProver struct {
	*indexProver
	via sender
	// plan chooses the proof of each page. It is nil for an evidence file, which holds a segment proof.
	plan     *proofPlan
	erasures *erasureFinder // set together with plan
	// want is the claim of the next proof. Its Size is an upper bound, or 0. Its PageStart or PageEnd
	// is set where an earlier page has ended.
	want        evidence.IndexClaim
	limit       uint64 // candidates per page; 0 requests the whole answer
	reverse     bool
	consistency Consistency
	// hasMissingKeys indicates that only state proofs work, because a segment proof cannot omit a value.
	hasMissingKeys bool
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
	x, err = p.segments.extendToPin(ctx, p.via, fetch, span{}, atLeast, false)
	if s == nil && p.via.isLocal() && IsCode(err, CodeNotReady) {
		// The index may be newer than the last segment, and only the leader can have its definition sorted.
		pin := p.checkpoints.history.pinned()
		x, err = p.segments.extendToPin(ctx, p.via.throughLeader(), fetch, span{}, max(atLeast, pin.Size), true)
	}
	if s != nil && IsCode(err, CodePeriodNotProvable) { // The server cannot extend the proof that it has sent.
		if pin := p.checkpoints.history.pinned(); !p.segments.hasTooManyUnsealed(s.AsOf, pin.Size) {
			x, err = p.readToPin(ctx, s)
		}
	}
	if err != nil {
		return nil, x, err
	}
	if slices.ContainsFunc(x.unsealed, s.IsRedefinedBy) {
		// Fetch again without a localRead, so that the server sorts the unsealed entries.
		x, err = p.segments.extendToPin(ctx, p.via.throughLeader(), fetch, span{}, x.asOf, true)
	}
	return s, x, err
}

// readToPin extends an accepted proof with entry bundles, however many that takes. An archive
// cannot prove its last segment otherwise.
func (p *queryProver) readToPin(ctx context.Context, s *verify.IndexStatement) (extent, error) {
	x := extent{checkpoint: p.checkpoints.history.pinned(), asOf: s.AsOf}
	for x.asOf < x.checkpoint.Size {
		end := min(x.asOf+maxRun, x.checkpoint.Size)
		records, err := p.records.provenRecords(ctx, p.via, x.checkpoint, x.asOf, end)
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
	return x, p.age.checkAge(ctx, p.via, x.checkpoint)
}

// fetchAgain is like fetch, for a query that has already returned a page. It also accepts the checkpoint.
func (p *queryProver) fetchAgain(ctx context.Context, atLeast uint64) (*verify.IndexStatement, error) {
	p.consistency = Consistency{}
	next, err := p.fetch(ctx, atLeast)
	if err != nil {
		return nil, err
	}
	if _, err := p.checkpoints.acceptCosigned(ctx, p.via, next.Note); err != nil {
		return nil, err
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
func (p *queryProver) fetchStatement(ctx context.Context, atLeast uint64) (s *verify.IndexStatement, err error) {
	if p.plan == nil {
		return p.fetchSegmentProof(ctx, atLeast)
	}
	if p.hasMissingKeys {
		return p.fetchStateProof(ctx, atLeast)
	}
	err = p.plan.run(ctx, func(choice proofChoice) (err error) {
		if choice.proof == stateProof {
			s, err = p.fetchStateProof(ctx, atLeast)
		} else {
			s, err = p.fetchSegmentProof(ctx, atLeast)
		}
		return err
	})
	if IsCode(err, CodeSubjectKeyMissing, CodeSubjectKeyLost) {
		p.hasMissingKeys = true
		if s, stateErr := p.fetchStateProof(ctx, atLeast); stateErr == nil || isVerdict(stateErr) {
			return s, stateErr
		}
	}
	return s, err
}

func (p *queryProver) fetchSegmentProof(ctx context.Context, atLeast uint64) (*verify.IndexStatement, error) {
	a, err := p.via.do(ctx, &call{method: http.MethodGet, target: p.target(atLeast), limit: maxEvidenceBytes})
	if err != nil {
		return nil, err
	}
	return converted(verify.CheckIndexStatement(string(a.body)))
}

// fetchStateProof is like fetchSegmentProof, and also accepts the checkpoint.
func (p *queryProver) fetchStateProof(ctx context.Context, atLeast uint64) (*verify.IndexStatement, error) {
	state, seen, err := p.states.exchange(ctx, p.via, func(held stateproof.Held) *call {
		view := "&view=" + base64.RawURLEncoding.EncodeToString(held.Append(nil))
		return &call{method: http.MethodGet, target: p.target(atLeast) + view, limit: maxEvidenceBytes}
	})
	if err != nil {
		return nil, err
	}
	s, err := converted(verify.CheckIndexState(state.state, state.Proof, seen, p.want))
	if err != nil {
		return nil, err
	}
	return s, p.takeContents(ctx, s, state)
}

// maxListedResults limits the results of a page that take a request each, because a state proof lacks
// their value or its erasure. The segment proof has those.
const maxListedResults = 8

// takeContents verifies the values of the results, or their erasures. A proof that lacks too many of
// them counts as declined.
func (p *queryProver) takeContents(ctx context.Context, s *verify.IndexStatement, state *provenState) error {
	listed := 0
	results := s.Results()
	for i := range results {
		r := &results[i]
		c, err := state.contentOf(r)
		if err != nil {
			return err
		}
		if !p.needsContent(r) {
			continue
		}
		if s.Claim.Values && !c.HasValue {
			c, err = p.erasures.findErased(ctx, r, p.erasures.keysOf(results[i:], state))
			if err != nil {
				return err
			}
		}
		if s.Claim.Values && (c.HasValue || c.Erased) {
			s.Contents[r.Seq] = c
		} else {
			listed++
		}
	}
	if listed > maxListedResults && !p.hasMissingKeys {
		return declined(fmt.Errorf("the state proof lacks %d values", listed))
	}
	return nil
}

func (p *queryProver) target(atLeast uint64) string {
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
	q.addAsOf(p.via, atLeast)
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
	hasSameTerms := a.Index == b.Index && slices.Equal(a.Eq, b.Eq) && a.From == b.From && a.To == b.To
	hasSameForm := a.History == b.History && a.Values == b.Values && a.IsExtract == b.IsExtract
	return hasSameTerms && hasSameForm
}
