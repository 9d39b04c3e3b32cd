package verify

import (
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// An IndexDisclosure is what the document of an index query shows besides its results.
type IndexDisclosure struct {
	CompleteBefore time.Time // the claim's size includes every entry with an earlier time
	Coverage       Coverage
	OtherRows      []OtherRow
	LimitedTo      []string // if set, the answer omits the documents without one of these prefixes
}

// An OtherRow is a row that an evidence file reveals. A row of another index cannot be decoded
// without that index's definition, and has the zero value.
type OtherRow struct {
	Key    string   // of the row's document
	Values []string // of the leading fields
}

// Describe sets s.ID and s.NeighborKeys, and returns what else the document shows. It requires a
// statement from CheckIndexStatement.
func (s *IndexStatement) Describe() *IndexDisclosure {
	answer, neighbors := &IndexDisclosure{Coverage: s.coverageOf(s.uncovered)}, make(map[string]bool)
	if x := s.Extract; x != nil {
		answer.CompleteBefore, answer.Coverage = time.UnixMicro(x.Until).UTC(), Coverage{x.Uncovered, x.Exact, x.OnlyErased}
		if !x.Scope.Covers(stateproof.PrefixSpan(s.Definition.Prefix), nil) {
			answer.LimitedTo = x.Scope
		}
	}
	shown := [][]tlog.Record{s.chain.entries}
	for i := range s.segments {
		shown = append(shown, s.segments[i].Records)
	}
	for _, records := range shown {
		for i := range records {
			s.reveal(&records[i], answer, neighbors)
		}
	}
	for i := range s.Records {
		delete(neighbors, string(s.Records[i].Key))
	}
	s.ID, s.NeighborKeys = s.Claim.ID(&s.Checkpoint), slices.Sorted(maps.Keys(neighbors))
	return answer
}

// reveal notes that the document shows r.
func (s *IndexStatement) reveal(r *tlog.Record, answer *IndexDisclosure, keys map[string]bool) {
	if at := time.UnixMicro(r.Time).UTC(); r.Seq <= s.Claim.Size && (answer.CompleteBefore.IsZero() || at.After(answer.CompleteBefore)) {
		answer.CompleteBefore = at
	}
	if !isSystemRecord(r) {
		if r.Op != tlog.OpSegment {
			keys[string(r.Key)] = true
		}
		return
	}
	var other OtherRow
	if row, ok := s.Definition.ParseRow(r.Key); ok && len(row.Key) > 0 {
		keys[string(row.Key)] = true
		other = OtherRow{Key: string(row.Key), Values: s.Definition.Values(&row)}
	}
	if _, isDeclaration := index.DeclaredIndex(r.Key); index.IsRow(r.Key) && !isDeclaration && !s.isSelectedRow(r.Key) {
		answer.OtherRows = append(answer.OtherRows, other)
	}
}
