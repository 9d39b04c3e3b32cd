package verify

import (
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// CheckAnswer completes s with the claim of a, and checks everything but who has signed it, and that its
// prefixes suffice. It returns the results, and the keys that a list can select.
func CheckAnswer(proven *stateproof.Entries, s *stateproof.Statement, a *stateproof.Answer) (results []*tlog.Record, span stateproof.Span, err error) {
	q := s.Question
	s.Claim, err = stateproof.ParseClaim(a.Claim, q.Kind)
	if err != nil {
		return nil, span, invalidProof("document", "%w", err)
	}
	if err := s.CheckKeepable(a.Signatures); err != nil {
		return nil, span, invalidProof("document", "%w", err)
	}
	results, span, err = proven.Results(s)
	if err != nil {
		return nil, span, invalidProof("leaf", "%w", err)
	}
	if q.Kind == stateproof.AskQuery {
		err = checkDistinct(Records(results), q.Superseded)
	}
	return results, span, err
}

// Records returns the results of a list as values.
func Records(results []*tlog.Record) []tlog.Record {
	records := make([]tlog.Record, len(results))
	for i, r := range results {
		records[i] = *r
	}
	return records
}
