package verify

import (
	"crypto/sha256"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// checkExtractFile verifies the extract of a document of version 2.
func (s *IndexStatement) checkExtractFile(w *wireIndexProof) (err error) {
	if s.selected, err = s.openExtract(&w.wireStatement, stateproof.ExtractQuery); err != nil {
		return err
	}
	if x := s.Extract; x.Reverse || len(x.Start)+len(x.End) > 0 {
		return invalidProof("claim", "the extract is reversed, or is one page of an answer")
	}
	return s.checkExtract([]byte(*w.Definition))
}

// checkExtract verifies that s.Extract answers the claim with this definition, and sets the span.
func (s *IndexStatement) checkExtract(definition []byte) error {
	x, c := s.Extract, &s.Claim
	if x.Index != c.Index || !slices.Equal(x.Eq, c.Eq) || x.From != c.From || x.To != c.To || x.History != c.History || x.Size != c.Size || x.Size == 0 {
		return invalidProof("claim", "the extract is not for the claimed query")
	}
	s.AsOf = x.Size
	if x.Definition != sha256.Sum256(definition) {
		return invalidProof("definition", "the definition differs from entry %d", s.ExtractSeq)
	}
	if err := s.parseDefinition(definition, s.ExtractSeq); err != nil {
		return err
	}
	if err := s.setSpan(false); err != nil {
		return err
	}
	for i := range s.selected {
		if r := &s.selected[i]; r.Op != tlog.OpPut || !s.Definition.Covers(r.Key) {
			return invalidProof("leaf", "entry %d is not a document of index %s", r.Seq, s.Definition.Name)
		}
	}
	return checkDistinct(s.selected, c.History)
}
