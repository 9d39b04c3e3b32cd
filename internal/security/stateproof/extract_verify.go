package stateproof

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/tlog"
)

// VerifyExtracts is like Verify for a proof from extracts of one kind.
func (v View) VerifyExtracts(p *Proof, c tlog.Checkpoint, kind ExtractKind) (*State, View, error) {
	if len(p.Parts) == 0 || p.Size > p.Sorted {
		return nil, v, fmt.Errorf("no extract covers the state of %d entries", p.Size)
	}
	return v.verify(p, c, func(known View, s *State, part *Part, g *Segment) error {
		e, err := known.get(part.RecordSeq, c.Size)
		if err != nil {
			return err
		}
		x := e.extract
		if s.Extract == nil {
			s.Extract = x
		}
		if x == nil || x.Kind != kind || !slices.Equal(x.Scope, s.Extract.Scope) || len(part.Blocks) > 0 {
			return fmt.Errorf("entry %d does not record an extract for this proof", e.Seq)
		}
		*g = Segment{Descriptor: e.segment, Entry: &e.Record, Ordinals: part.Ordinals}
		if g.Records, err = verifyLeaves(part, &g.Descriptor); err != nil {
			return fmt.Errorf("extract %d: %w", e.Seq, err)
		}
		for i := range g.Records {
			if !x.IsCandidate(&g.Records[i]) {
				return fmt.Errorf("extract %d cannot select entry %d", e.Seq, g.Records[i].Seq)
			}
		}
		return nil
	})
}

// Selected returns all records of s.Extract, in its order. The proof must have no other part.
func (s *State) Selected() ([]tlog.Record, error) {
	if x := s.Extract; x == nil || len(s.Segments) != 1 || s.Size != x.Size || uint64(len(s.Segments[0].Records)) != x.Count {
		return nil, errors.New("the proof is not one whole extract")
	}
	return s.Segments[0].Records, nil
}

// Covers reports whether the parts have all versions of those keys of span that are in own.
func (s *State) Covers(span Span, own Scope) bool {
	return s.Extract == nil || s.Extract.Kind == ExtractVersions && s.Extract.Scope.Covers(span, own)
}

func (s *State) coversKey(key []byte) bool {
	return s.Extract == nil || s.Extract.Kind == ExtractVersions && s.Extract.Scope.HasKey(key)
}
