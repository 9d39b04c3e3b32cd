package verify

import (
	"bytes"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// Coverage states whether the answer to an index query may omit documents.
type Coverage struct {
	Uncovered  uint64 // documents that may match, but that the index cannot evaluate
	Exact      bool   // false if there may be more
	OnlyErased bool   // an extract states that all are erased
}

// checkSupplement adds the rows of the index's supplement, if the proof shows all that the query
// selects. isRequired states that the proof lists a result that only such a row names.
func (s *IndexStatement) checkSupplement(isRequired bool) error {
	supplement, rows, err := s.collectSupplement()
	matches := withResults(rows)
	switch {
	case isRequired && err != nil:
		return err
	case isRequired && len(matches) == 0:
		return invalidProof("row", "no row of the supplement has a result")
	case err != nil || (!isRequired && len(matches) > 0): // The proof covers only the ordinary rows.
		return nil
	}
	s.addSupplement(supplement, rows)
	return nil
}

// addSupplement adds the results of collectSupplement.
func (s *IndexStatement) addSupplement(supplement index.Supplement, rows []*shownRow) {
	s.Supplement, s.rows = supplement, append(s.rows, rows...)
	slices.SortFunc(s.rows, func(a, b *shownRow) int { return bytes.Compare(a.position, b.position) })
	s.collectUncovered()
}

// collectSupplement returns the current supplement, and its rows in the span.
func (s *IndexStatement) collectSupplement() (supplement index.Supplement, rows []*shownRow, err error) {
	declaration, err := s.newest(index.DeclarationKey(s.Definition.ID), s.AsOf)
	if err != nil {
		return supplement, nil, err
	}
	if declaration != nil && isIndexPut(declaration) {
		supplement = index.ParseDeclaration(declaration.ContentType)
	}
	if !supplement.Exists {
		return supplement, nil, invalidProof("definition", "index %s has no supplement", s.Definition.Name)
	}
	rows, err = s.collectRows(s.selectedIn(supplement))
	return supplement, rows, err
}

// selectedIn returns the keys of the rows that the proof's span selects in a supplement.
func (s *IndexStatement) selectedIn(supplement index.Supplement) index.Span {
	return supplement.Place(s.Definition.ID, s.Span.Intersect(s.reach.Results))
}

// collectUncovered finds the shown rows of uncovered documents, and whether those are all.
func (s *IndexStatement) collectUncovered() {
	s.hasAllUncovered = true
	for _, span := range s.reach.Uncovered {
		span = s.Supplement.Place(s.Definition.ID, span)
		if _, err := s.collectRows(span); err != nil {
			s.hasAllUncovered = false
		}
		for i := range s.segments {
			for j := range s.segments[i].Records {
				if row := s.rowIn(span, &s.segments[i].Records[j]); row != nil {
					_ = s.resolve(row) // An unproven row has no result, and has already failed collectRows.
					s.uncovered = append(s.uncovered, row)
				}
			}
		}
	}
}

// isUncoveredRow reports whether key is that of a row of a document that the query does not cover.
func (s *IndexStatement) isUncoveredRow(key []byte) bool {
	return s.Supplement.Exists && slices.ContainsFunc(s.reach.Uncovered, func(span index.Span) bool {
		return s.Supplement.Place(s.Definition.ID, span).Contains(key)
	})
}

// isSelectedRow reports whether key is that of a row that the proof's span selects.
func (s *IndexStatement) isSelectedRow(key []byte) bool {
	return s.Span.Contains(key) || (s.Supplement.Exists && s.selectedIn(s.Supplement).Contains(key))
}

// coverageOf counts the documents that rows name, which must be all shown rows of uncovered ones.
func (s *IndexStatement) coverageOf(rows []*shownRow) Coverage {
	return Coverage{Uncovered: uint64(len(withResults(rows))), Exact: s.hasAllUncovered}
}
