package client

import (
	"context"
	"encoding/base64"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxListedResults limits the results of a page that take a request each, because a state proof lacks
// their value or its erasure. The JSON proof has those.
const maxListedResults = 8

// proveQuery is like queryProver.fetchStatement with a state proof. It also accepts the checkpoint.
func (sp *stateProver) proveQuery(ctx context.Context, p *queryProver, atLeast uint64) (*verify.IndexStatement, error) {
	state, seen, err := sp.exchange(ctx, p.stateCall(ctx, atLeast))
	if err != nil {
		return nil, err
	}
	s, err := converted(verify.CheckIndexState(state.State, state.proof, seen, p.want))
	if err != nil {
		return nil, err
	}
	return s, takeContents(s, state)
}

// stateCall returns a function that makes the request for a page in the binary form.
func (p *queryProver) stateCall(ctx context.Context, atLeast uint64) func(stateproof.Held) *call {
	return func(held stateproof.Held) *call {
		view := "&view=" + base64.RawURLEncoding.EncodeToString(held.Append(nil))
		return &call{method: http.MethodGet, target: p.target(ctx, atLeast) + view, limit: maxEvidenceBytes,
			optional: []string{"supplement", "view", "extract"}}
	}
}

// takeContents verifies the values of the results. It returns errNoStateProof if too many are missing.
func takeContents(s *verify.IndexStatement, state *provenState) error {
	listed := 0
	for _, r := range s.Results() {
		c, err := state.contentOf(&r)
		switch {
		case err != nil:
			return err
		case c.HasValue && s.Claim.Values:
			s.Contents[r.Seq] = c
		case needsList([]tlog.Record{r}, s.Claim.Values):
			listed++
		}
	}
	if listed > maxListedResults {
		return errNoStateProof
	}
	return nil
}
