package ledger

import (
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxSortedRefs limits the keys and versions of a memtable that are visited in key order and then
// sorted. A paginating reader repeats that work for each page.
const maxSortedRefs = 4096

// A memtableScan yields the selected entries of a memtable in seq order. The zero value is empty.
type memtableScan struct {
	table     *memtable.Table
	sorted    []memtable.Ref // the entries, if the key order found them
	only      *Selection
	next, end uint64 // otherwise, the seqs to examine
}

// scanMemtable returns a scan of the seqs [from, end). It uses the key order if few entries match.
func scanMemtable(m *memtable.Table, only *Selection, from, end uint64) memtableScan {
	if only != nil && !only.Records {
		if refs, ok := sortSelected(m, only.Spans, from, end); ok {
			return memtableScan{table: m, sorted: refs}
		}
	}
	return memtableScan{table: m, only: only, next: from, end: end}
}

// sortSelected returns the entries with a key in spans and a seq in [from, end), in seq order. It
// gives up if examining every entry in that seq range would cost less.
func sortSelected(m *memtable.Table, spans []KeySpan, from, end uint64) (refs []memtable.Ref, ok bool) {
	steps := min(int(end-from)/8, maxSortedRefs) - 4*len(spans)
	for i := 0; i < len(spans) && steps > 0; i++ {
		c := m.Cursor(memtable.Bounds{Start: spans[i].Start, End: spans[i].End, AsOf: math.MaxUint64})
		for ; steps > 0 && c.Next(); steps-- {
			for r := c.Ref(); steps > 0 && r != 0 && m.Seq(r) >= from; r, steps = m.Older(r), steps-1 {
				if m.Seq(r) < end {
					refs = append(refs, r)
				}
			}
		}
	}
	slices.Sort(refs)
	return refs, steps > 0
}

// nextRef returns the next entry, or zero at the end.
func (s *memtableScan) nextRef() memtable.Ref {
	if len(s.sorted) > 0 {
		r := s.sorted[0]
		s.sorted = s.sorted[1:]
		return r
	}
	for s.next < s.end {
		r := s.table.At(s.next)
		if s.next++; s.only == nil || s.isSelected(r) {
			return r
		}
	}
	return 0
}

func (s *memtableScan) isSelected(r memtable.Ref) bool {
	if s.table.Op(r) == tlog.OpSegment {
		return s.only.Records
	}
	return s.only.HasKey(s.table.Key(r))
}
