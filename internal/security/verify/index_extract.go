package verify

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// CheckIndexExtract is like CheckIndexState for a state from an extract. The caller must check the
// extract's scope, size, direction and page. The statement has no rows; use Results.
func CheckIndexExtract(state *stateproof.State, seen tlog.Checkpoint, want evidence.IndexClaim) (_ *IndexStatement, err error) {
	s := &IndexStatement{Claim: want, Contents: make(map[uint64]Content)}
	if s.selected, err = state.Selected(); err != nil {
		return nil, invalidProof("leaf", "%w", err)
	}
	s.Checkpoint, s.Extract, s.ExtractSeq, s.Claim.Size = seen, state.Extract, state.Segments[0].Entry.Seq, state.Size
	definition := state.ClaimedValue(s.ExtractSeq)
	if definition == nil {
		return nil, invalidProof("definition", "the proof has no definition")
	}
	return s, s.checkExtract(definition.Data)
}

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

// checkExtract verifies that s.Extract answers the claim with this definition, and sets the spans.
func (s *IndexStatement) checkExtract(definition []byte) error {
	x, c := s.Extract, &s.Claim
	if x.Index != c.Index || !slices.Equal(x.Eq, c.Eq) || x.From != c.From || x.To != c.To || x.History != c.History || x.Size != c.Size || x.Size == 0 {
		return invalidProof("claim", "the extract is not for the claimed query")
	}
	if s.AsOf = x.Size; x.Definition != sha256.Sum256(definition) {
		return invalidProof("definition", "the definition differs from entry %d", s.ExtractSeq)
	}
	if err := s.parseDefinition(definition, s.ExtractSeq); err != nil {
		return err
	}
	if err := s.setSpan(false); err != nil {
		return err
	}
	if len(x.Start) > 0 {
		s.Span.Start = x.Start
	}
	if len(x.End) > 0 {
		s.Span.End = x.End
	}
	isInside := func(bound []byte) bool {
		return len(bound) == 0 || s.Whole.Contains(bound) && !bytes.Equal(bound, s.Whole.Start)
	}
	if !isInside(x.Start) || !isInside(x.End) || len(x.End) > 0 && bytes.Compare(x.Start, x.End) >= 0 {
		return invalidProof("claim", "the page is not a proper part of the query's rows")
	}
	for i := range s.selected {
		if r := &s.selected[i]; r.Op != tlog.OpPut || !s.Definition.Covers(r.Key) {
			return invalidProof("leaf", "entry %d is not a document of index %s", r.Seq, s.Definition.Name)
		}
	}
	return checkDistinct(s.selected, c.History)
}
