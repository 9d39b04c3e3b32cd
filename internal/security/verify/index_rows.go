package verify

import (
	"bytes"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// A shownRow is a proven row in the span of an index query.
type shownRow struct {
	index.Row
	position []byte // see index.Position
	// gapEnd, if not 0, indicates that the segment omits rows of the same group after this one. They
	// have a Seq below gapEnd.
	gapEnd uint64
	result *tlog.Record // the version that the row names, if that is a result
}

// collectRows verifies that the segments omit no row of a span that matters. It returns the shown
// rows in order, with their results.
func (s *IndexStatement) collectRows(span index.Span) (rows []*shownRow, err error) {
	if bytes.Compare(span.Start, span.End) >= 0 {
		return nil, nil
	}
	for i := range s.segments {
		if rows, err = s.appendRows(rows, &s.segments[i], span); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(rows, func(a, b *shownRow) int { return bytes.Compare(a.position, b.position) })
	for _, row := range rows {
		if err := s.resolve(row); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// resolve sets the result of a row, if it has one.
func (s *IndexStatement) resolve(row *shownRow) error {
	if row.Seq >= s.Claim.Size { // The same holds for the rows in its gap.
		return nil
	}
	if len(row.Key) == 0 {
		if err := s.findKey(row); err != nil {
			return err
		}
	}
	find := s.resolveCurrent
	if s.Claim.History {
		find = s.resolveVersion
	}
	version, err := find(row)
	switch {
	case err != nil:
		return err
	case version.Seq != row.Seq:
		// A newer version has superseded the row's. Rows are never deleted, so this is no error.
	case version.Op != tlog.OpPut:
		return invalidProof("row", "a row names entry %d, which is not a put", row.Seq)
	case erasure.IsEnvelope(version.ContentType) != row.IsEncrypted:
		return invalidProof("row", "a row and entry %d disagree on whether its value is encrypted", row.Seq)
	default:
		row.result = version
	}
	return nil
}

// findKey gives a marker without a key that of the version that it names.
func (s *IndexStatement) findKey(row *shownRow) error {
	g := s.segmentOf(row.Seq)
	i := slices.IndexFunc(g.Records, func(r tlog.Record) bool { return r.Seq == row.Seq })
	if i < 0 || row.gapEnd != 0 {
		return invalidProof("row", "the proof omits entry %d or a later one that a row without a key names", row.Seq)
	}
	row.Key = g.Records[i].Key
	return nil
}

func (s *IndexStatement) segmentOf(seq uint64) *stateproof.Segment {
	return &s.segments[slices.IndexFunc(s.segments, func(g stateproof.Segment) bool { return g.FirstSeq <= seq })]
}

// withResults returns the rows that have a result.
func withResults(rows []*shownRow) []*shownRow {
	return slices.DeleteFunc(slices.Clone(rows), func(row *shownRow) bool { return row.result == nil })
}

// rowIn returns the row that r states, or nil unless r is a valid row in span.
func (s *IndexStatement) rowIn(span index.Span, r *tlog.Record) *shownRow {
	if !span.Contains(r.Key) {
		return nil
	}
	return s.parseRow(r)
}

// parseRow returns the row that r states, or nil unless r is a row of the index.
func (s *IndexStatement) parseRow(r *tlog.Record) *shownRow {
	if row, ok := s.Definition.ParseRow(r.Key); ok && isIndexPut(r) {
		return &shownRow{Row: row, position: index.Position(r.Key)}
	}
	return nil
}

// appendRows appends the rows that a segment shows in span, and verifies its gaps.
func (s *IndexStatement) appendRows(rows []*shownRow, g *stateproof.Segment, span index.Span) ([]*shownRow, error) {
	var previous *shownRow // the record before records[i], if it is a row in the span
	for i := 0; i <= len(g.Records); i++ {
		var row *shownRow
		if i < len(g.Records) && g.Records[i].Op != tlog.OpSegment && span.Contains(g.Records[i].Key) {
			if row = s.parseRow(&g.Records[i]); row == nil {
				return nil, invalidProof("row", "entry %d is not a row of index %s", g.Records[i].Seq, s.Definition.Name)
			}
			rows = append(rows, row)
		}
		if g.HasGapBefore(i) && mayHide(g, span, i) {
			// Rule 4 of docs/reference/format/index-proof.md. A gap within a group omits only rows
			// of a shown document, and resolve checks that none of them names a result.
			isInnerGap := previous != nil && row != nil && bytes.Equal(index.Group(previous.position), index.Group(row.position))
			if !isInnerGap {
				return nil, invalidProof("leaf", "segment %s may have more rows of the query", g.ID())
			}
			previous.gapEnd = row.Seq
		}
		previous = row
	}
	return rows, nil
}

// mayHide reports whether leaves omitted just before g.Records[i] could have keys in span.
func mayHide(g *stateproof.Segment, span index.Span, i int) bool {
	isAfterSpan := i > 0 && g.Records[i-1].Op != tlog.OpSegment && bytes.Compare(g.Records[i-1].Key, span.End) >= 0
	isBeforeSpan := i < len(g.Records) && (g.Records[i].Op == tlog.OpSegment || bytes.Compare(g.Records[i].Key, span.Start) <= 0)
	return !isAfterSpan && !isBeforeSpan
}

// resolveCurrent returns the newest version of a row's key, and verifies that the row's gap does
// not hide the row of that version.
func (s *IndexStatement) resolveCurrent(row *shownRow) (*tlog.Record, error) {
	version, err := s.newest(row.Key, s.Claim.Size)
	switch {
	case err != nil:
		return nil, err
	case version == nil:
		return nil, invalidProof("row", "a row names key %.100q, which has no version", row.Key)
	case row.Seq < version.Seq && version.Seq < row.gapEnd:
		return nil, invalidProof("leaf", "the proof may omit a row of entry %d", version.Seq)
	}
	return version, nil
}

// resolveVersion returns the version that a row names, and verifies that the row has no gap.
func (s *IndexStatement) resolveVersion(row *shownRow) (*tlog.Record, error) {
	if row.gapEnd != 0 {
		return nil, invalidProof("leaf", "the proof may omit a row of key %.100q after entry %d", row.Key, row.Seq)
	}
	if _, version := s.segmentOf(row.Seq).Search(row.Key, row.Seq); version != nil && version.Seq == row.Seq {
		return version, nil
	}
	return nil, invalidProof("row", "the proof omits entry %d of key %.100q, which a row names", row.Seq, row.Key)
}

// firstOfEachVersion returns the rows whose version is not in seen, and adds those versions to
// seen. A version that has only one row is added only if all is set.
func firstOfEachVersion(rows []*shownRow, seen map[uint64]bool, all bool) []*shownRow {
	return slices.DeleteFunc(slices.Clone(rows), func(row *shownRow) bool {
		isRepeated := seen[row.Seq]
		if all || row.HasSiblings {
			seen[row.Seq] = true
		}
		return isRepeated
	})
}

// Results returns the results of the query in the proof's span, in the order of the index.
func (s *IndexStatement) Results() []tlog.Record {
	if s.Extract != nil {
		return s.selected
	}
	return resultsOf(firstOfEachVersion(withResults(s.rows), make(map[uint64]bool), true))
}

func resultsOf(rows []*shownRow) []tlog.Record {
	results := make([]tlog.Record, len(rows))
	for i, row := range rows {
		results[i] = *row.result
	}
	return results
}
