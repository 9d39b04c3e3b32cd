package verify

import (
	"bytes"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// The entries after the segments of a proof are proven one by one, and extend its answer.

// IsRedefinedBy reports whether r changes the definition or the supplement of the index.
func (s *IndexStatement) IsRedefinedBy(r tlog.Record) bool {
	id, isDeclaration := index.DeclaredIndex(r.Key)
	return (isDeclaration && id == s.Definition.ID) || bytes.Equal(r.Key, index.DefinitionKey(s.Claim.Index))
}

// IsAffectedBy reports whether r, a later entry, may change the answer.
func (s *IndexStatement) IsAffectedBy(r tlog.Record) bool {
	return s.Definition.Covers(r.Key) || s.Whole.Contains(index.Position(r.Key)) || s.isUncoveredRow(r.Key) || s.IsRedefinedBy(r)
}

// EndsInsideWrite reports whether the segments end between a row of the query and its document.
// The last row of each group is shown, so the proof cannot hide that.
func (s *IndexStatement) EndsInsideWrite() bool {
	isEarly := func(row *shownRow) bool { return row.Seq >= s.AsOf }
	return slices.ContainsFunc(s.rows, isEarly) || slices.ContainsFunc(s.uncovered, isEarly)
}

// CoverageAsOf returns the coverage as of size entries. See extend for later.
func (s *IndexStatement) CoverageAsOf(later []tlog.Record, size uint64) Coverage {
	return s.coverageOf(s.extend(s.uncovered, s.isUncoveredRow, later, size))
}

// ResultsAsOf returns the results as of size entries, except those that an earlier page has added to
// seen. See extend for later.
func (s *IndexStatement) ResultsAsOf(later []tlog.Record, size uint64, reverse bool, seen map[uint64]bool) []tlog.Record {
	rows := withResults(s.extend(s.rows, s.isSelectedRow, later, size))
	if reverse {
		slices.Reverse(rows)
	}
	return resultsOf(firstOfEachVersion(rows, seen, false))
}

// extend returns the shown rows and those of later that isWanted accepts, in order and with their
// results as of size entries. The argument later must hold all versions from s.Claim.Size up to size,
// and s must not end inside a write.
func (s *IndexStatement) extend(shown []*shownRow, isWanted func(key []byte) bool, later []tlog.Record, size uint64) []*shownRow {
	bySeq, newest := make(map[uint64]*tlog.Record), make(map[string]uint64)
	var added []*shownRow
	for i := range later {
		switch r := &later[i]; {
		case r.Seq < s.Claim.Size || r.Seq >= size || r.Op == tlog.OpSegment:
		case !isSystemRecord(r):
			bySeq[r.Seq], newest[string(r.Key)] = r, r.Seq
		case isWanted(r.Key):
			if row := s.parseRow(r); row != nil {
				added = append(added, row)
			}
		}
	}
	for _, row := range added {
		if r := bySeq[row.Seq]; r != nil && r.Op == tlog.OpPut && (len(row.Key) == 0 || bytes.Equal(r.Key, row.Key)) {
			row.Key, row.result = r.Key, r
		}
	}
	rows := slices.Concat(shown, added)
	slices.SortFunc(rows, func(a, b *shownRow) int { return bytes.Compare(a.position, b.position) })
	return slices.DeleteFunc(rows, func(row *shownRow) bool { return !s.Claim.History && newest[string(row.Key)] > row.Seq })
}
