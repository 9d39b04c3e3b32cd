package client

import (
	"context"
	"encoding/base64"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxListedResults limits the results of a page that take a request each, because a state proof lacks
// their value or its erasure. The JSON proof has those.
const maxListedResults = 8

// proveQuery is like queryProver.fetchStatement with a state proof. It also accepts the checkpoint.
func (sp *stateProver) proveQuery(ctx context.Context, p *queryProver, atLeast uint64) (*indexStatement, error) {
	state, seen, err := sp.exchange(ctx, func(held stateproof.Held) *call {
		view := "&view=" + base64.RawURLEncoding.EncodeToString(held.Append(nil))
		return &call{method: http.MethodGet, target: p.target(ctx, atLeast) + view, limit: maxEvidenceBytes, optional: []string{"supplement", "view"}}
	})
	if err != nil {
		return nil, err
	}
	proof := state.proof
	if !state.IsComplete() || proof.Sorted != state.Size || state.Size == 0 || len(proof.Spans) > 1 {
		return nil, invalidProof("segment", "the segments do not cover exactly the first %d entries", state.Size)
	}
	s := &indexStatement{claim: p.want, asOf: state.Size, segments: state.Segments, contents: make(map[uint64]content)}
	s.chain = &segmentChain{checkpoint: seen, note: proof.Checkpoint}
	if s.claim.PageStart, s.claim.PageEnd = nil, nil; s.claim.Size == 0 || s.claim.Size > s.asOf {
		s.claim.Size = s.asOf
	}
	if len(proof.Spans) > 0 {
		s.claim.PageStart, s.claim.PageEnd = proof.Spans[0].Start, proof.Spans[0].End
	}
	var definition []byte
	if r, _ := s.newest(index.DefinitionKey(s.claim.Index), s.asOf); r != nil && state.ClaimedValue(r.Seq) != nil {
		definition = state.ClaimedValue(r.Seq).Data // checkRows verifies it, and reports any error
	}
	if err := s.checkRows(definition, len(proof.Spans) > 0); err != nil {
		return nil, err
	}
	if supplement, rows, err := s.collectSupplement(); err == nil {
		s.addSupplement(supplement, rows)
	}
	return s, s.takeContents(state)
}

// takeContents verifies the values of the results. It returns errNoStateProof if too many are missing.
func (s *indexStatement) takeContents(state *provenState) error {
	listed := 0
	for _, row := range firstOfEachVersion(withResults(s.rows), make(map[uint64]bool), true) {
		c, err := state.contentOf(row.result)
		switch {
		case err != nil:
			return err
		case c.hasValue && s.claim.Values:
			s.contents[row.Seq] = c
		case needsList([]tlog.Record{*row.result}, s.claim.Values):
			listed++
		}
	}
	if listed > maxListedResults {
		return errNoStateProof
	}
	return nil
}
