package client

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// IndexCoverage states whether the answer to an index query may omit documents.
type IndexCoverage struct {
	// Uncovered counts the documents that may match, but that the index cannot evaluate: they are
	// encrypted or not JSON, or a queried field has another type or is too long.
	Uncovered uint64
	// Exact is false if there may be more. That is always so for an index without a supplement, which
	// also omits every document that lacks one of its fields; see [Client.RebuildIndex].
	Exact bool
}

// IsComplete reports whether the answer has every matching document.
func (v IndexCoverage) IsComplete() bool { return v.Exact && v.Uncovered == 0 }

// parseCoverage parses X-Scribe-Uncovered. A server that does not send it guarantees nothing.
func parseCoverage(header string) IndexCoverage {
	digits, isBound := strings.CutSuffix(header, "+")
	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return IndexCoverage{}
	}
	return IndexCoverage{Uncovered: n, Exact: !isBound}
}

// checkSupplement adds the rows of the index's supplement, if the proof shows all that the query
// selects. isRequired states that the proof lists a result that only such a row names.
func (s *indexStatement) checkSupplement(isRequired bool) error {
	supplement, rows, err := s.collectSupplement()
	matches := withResults(rows)
	switch {
	case isRequired && err != nil:
		return err
	case isRequired && len(matches) == 0:
		return invalidProof("row", "no row of the supplement has a result")
	case err != nil || !isRequired && len(matches) > 0: // The proof covers only the ordinary rows.
		return nil
	}
	s.addSupplement(supplement, rows)
	return nil
}

// addSupplement adds the results of collectSupplement.
func (s *indexStatement) addSupplement(supplement index.Supplement, rows []*shownRow) {
	s.supplement, s.rows = supplement, append(s.rows, rows...)
	slices.SortFunc(s.rows, func(a, b *shownRow) int { return bytes.Compare(a.position, b.position) })
	s.collectUncovered()
}

// collectSupplement returns the current supplement, and its rows in the span.
func (s *indexStatement) collectSupplement() (supplement index.Supplement, rows []*shownRow, err error) {
	declaration, err := s.newest(index.DeclarationKey(s.definition.ID), s.asOf)
	if err != nil {
		return supplement, nil, err
	}
	if declaration != nil && isIndexPut(declaration) {
		supplement = index.ParseDeclaration(declaration.ContentType)
	}
	if !supplement.Exists {
		return supplement, nil, invalidProof("definition", "index %s has no supplement", s.definition.Name)
	}
	rows, err = s.collectRows(s.selectedIn(supplement))
	return supplement, rows, err
}

// selectedIn returns the keys of the rows that the proof's span selects in a supplement.
func (s *indexStatement) selectedIn(supplement index.Supplement) index.Span {
	return supplement.Place(s.definition.ID, s.span.Intersect(s.reach.Results))
}

// collectUncovered finds the shown rows of uncovered documents, and whether those are all.
func (s *indexStatement) collectUncovered() {
	s.hasAllUncovered = true
	for _, span := range s.reach.Uncovered {
		span = s.supplement.Place(s.definition.ID, span)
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
func (s *indexStatement) isUncoveredRow(key []byte) bool {
	return s.supplement.Exists && slices.ContainsFunc(s.reach.Uncovered, func(span index.Span) bool {
		return s.supplement.Place(s.definition.ID, span).Contains(key)
	})
}

// isSelectedRow reports whether key is that of a row that the proof's span selects.
func (s *indexStatement) isSelectedRow(key []byte) bool {
	return s.span.Contains(key) || s.supplement.Exists && s.selectedIn(s.supplement).Contains(key)
}

// coverageOf counts the documents that rows name, which must be all shown rows of uncovered ones.
func (s *indexStatement) coverageOf(rows []*shownRow) IndexCoverage {
	return IndexCoverage{Uncovered: uint64(len(withResults(rows))), Exact: s.hasAllUncovered}
}
