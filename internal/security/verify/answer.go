package verify

import (
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// CheckAnswer completes s with an encoded claim, and checks everything but its signature and its prefixes.
// It returns the results, and the keys that a list can select.
func CheckAnswer(proven *stateproof.Entries, s *stateproof.Statement, claim []byte) (results []*tlog.Record, span stateproof.Span, err error) {
	q := s.Question
	if s.Claim, err = stateproof.ParseClaim(claim, q.Kind); err != nil {
		return nil, span, invalidProof("document", "%w", err)
	}
	if span = q.ListedSpan(); q.Kind == stateproof.AskQuery {
		d, isReady, err := index.ParseDefinition(s.Definition)
		if err != nil || !isReady || d.Name != q.Index {
			return nil, span, invalidProof("definition", "the answer has no ready definition of index %.80q", q.Index)
		}
		span = stateproof.PrefixSpan(d.Prefix)
	}
	if results, err = proven.Results(s, span); err != nil {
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
