package client

import (
	"bytes"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// A shownRow is a proven row in the span of an index query.
type shownRow struct {
	index.Row
	key []byte
	// gapEnd, if not 0, indicates that the segment omits rows of the same group after this one. They
	// have a Seq below gapEnd.
	gapEnd uint64
	result *tlog.Record // the version that the row names, if that is a result
}

// collectRows verifies that the segments omit no row that matters, and finds the results.
func (s *indexStatement) collectRows() error {
	if bytes.Compare(s.span.Start, s.span.End) >= 0 {
		return nil
	}
	for i := range s.segments {
		if err := s.appendRows(&s.segments[i]); err != nil {
			return err
		}
	}
	slices.SortFunc(s.rows, func(a, b shownRow) int { return bytes.Compare(a.key, b.key) })
	resolve := s.resolveCurrent
	if s.claim.History {
		resolve = s.resolveVersion
	}
	for i := range s.rows {
		row := &s.rows[i]
		if row.Seq >= s.claim.Size { // so are the rows in its gap
			continue
		}
		version, err := resolve(row)
		switch {
		case err != nil:
			return err
		case version.Seq != row.Seq:
		case version.Op != tlog.OpPut:
			return invalidProof("row", "a row names entry %d, which is not a put", row.Seq)
		case erasure.IsEnvelope(version.ContentType):
			return invalidProof("row", "a row names entry %d, whose value is encrypted", row.Seq)
		default:
			row.result, s.matches = version, append(s.matches, row)
		}
	}
	return nil
}

// appendRows appends the rows that a segment shows in the span, and verifies its gaps.
func (s *indexStatement) appendRows(g *shownLeaves) error {
	var previous *shownRow // the record before records[i], if it is a row in the span
	for i := 0; i <= len(g.records); i++ {
		var row *shownRow
		if i < len(g.records) && g.records[i].Op != tlog.OpSegment && s.span.Contains(g.records[i].Key) {
			r := &g.records[i]
			parsed, ok := s.definition.ParseRow(r.Key)
			if !ok || !isIndexPut(r) {
				return invalidProof("row", "entry %d is not a row of index %s", r.Seq, s.definition.Name)
			}
			row = &shownRow{Row: parsed, key: r.Key}
		}
		if g.hasGapBefore(i) && s.mayHideRows(g, i) {
			if previous == nil || row == nil || !bytes.Equal(index.Group(previous.key), index.Group(row.key)) {
				return invalidProof("leaf", "segment %s may have more rows of the query", g.ID())
			}
			previous.gapEnd = row.Seq
		}
		if previous = nil; row != nil {
			s.rows = append(s.rows, *row)
			previous = &s.rows[len(s.rows)-1]
		}
	}
	return nil
}

// mayHideRows reports whether leaves omitted just before g.records[i] could have keys in s.span.
func (s *indexStatement) mayHideRows(g *shownLeaves, i int) bool {
	isAfterSpan := i > 0 && g.records[i-1].Op != tlog.OpSegment && bytes.Compare(g.records[i-1].Key, s.span.End) >= 0
	isBeforeSpan := i < len(g.records) && (g.records[i].Op == tlog.OpSegment || bytes.Compare(g.records[i].Key, s.span.Start) <= 0)
	return !isAfterSpan && !isBeforeSpan
}

// resolveCurrent returns the newest version of a row's key, and verifies that the row's gap does
// not hide the row of that version.
func (s *indexStatement) resolveCurrent(row *shownRow) (*tlog.Record, error) {
	version, err := s.newest(row.Key, s.claim.Size)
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
func (s *indexStatement) resolveVersion(row *shownRow) (*tlog.Record, error) {
	if row.gapEnd != 0 {
		return nil, invalidProof("leaf", "the proof may omit a row of key %.100q after entry %d", row.Key, row.Seq)
	}
	g := &s.segments[slices.IndexFunc(s.segments, func(g shownLeaves) bool { return g.FirstSeq <= row.Seq })]
	if _, version := g.search(row.Key, row.Seq); version != nil && version.Seq == row.Seq {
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
