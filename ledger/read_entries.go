package ledger

import (
	"cmp"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Selection is a subset of the entries, defined by their keys.
type Selection = sstable.Selection

// A KeySpan is a range of keys in a Selection.
type KeySpan = sstable.KeySpan

// EntriesOptions select the entries of Ledger.Entries. The zero value selects all, with values.
type EntriesOptions struct {
	// From and End bound the seqs to [From, End). An End of zero means the current size.
	From, End uint64
	// Only, if set, lets the iterator skip all other entries without reading them.
	Only     *Selection
	KeysOnly bool
	// Subjects, if it is not empty, lets the iterator skip the entries that are not encrypted for one
	// of these distinct subjects. It skips none in a segment without a subject index.
	Subjects *[]sstable.SubjectID
	// FirstOfSubject also lets the iterator skip a subject's values once it has yielded one of them.
	FirstOfSubject bool

	isBackground bool // as sstable.ScanOptions.Background
}

// Entries iterates over entries in seq order, including segment records. It fails with
// ErrRebuilding if the ledger has fewer than o.End entries.
func (l *Ledger) Entries(o EntriesOptions) (Iterator, error) {
	size := l.published.Load()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	if o.End > size {
		v.release()
		return nil, ErrRebuilding
	}
	it := &entriesIterator{iterator: iterator{ledger: l, view: v, lazy: o.KeysOnly}, isBackground: o.isBackground,
		next: o.From, end: cmp.Or(o.End, size), only: o.Only, subjects: *cmp.Or(o.Subjects, new([]sstable.SubjectID)), keysOnly: o.KeysOnly}
	if o.FirstOfSubject && len(it.subjects) > 0 {
		it.subjects = slices.Clone(it.subjects)
		it.unseen = make(map[sstable.SubjectID]bool, len(it.subjects))
		for _, id := range it.subjects {
			it.unseen[id] = true
		}
	}
	return it, nil
}

// An entriesIterator reads one segment or memtable after another.
type entriesIterator struct {
	iterator
	next     uint64 // first seq after the current segment or memtable
	end      uint64
	only     *Selection // nil selects all entries
	subjects []sstable.SubjectID
	keysOnly bool
	// unseen has the subjects of which no value was yielded yet. It is nil without FirstOfSubject.
	unseen map[sstable.SubjectID]bool

	isBackground bool

	table    *sstable.SeqIter // nil unless the current source is a segment
	mem      memtableScan
	memEntry Entry
}

// Next advances to the next entry.
func (it *entriesIterator) Next() bool {
	for it.err == nil && it.view != nil {
		if it.table != nil {
			for it.table.Next() {
				if e := it.table.Entry(); len(it.subjects) == 0 || it.only == nil || it.only.HasKey(e.Key) {
					it.markSeen(e)
					return it.setCurrent(e, it.table)
				}
			}
			it.err, it.table = it.table.Err(), nil
			continue
		}
		if r := it.mem.nextRef(); r != 0 {
			loadEntry(it.mem.table, r, &it.memEntry)
			it.entry = &it.memEntry
			it.markSeen(it.entry)
			return true
		}
		hasSeenAll := it.unseen != nil && len(it.unseen) == 0
		if it.next >= it.end || hasSeenAll {
			break
		}
		it.err = it.openSource()
	}
	it.ledger.corruption.report(it.err)
	it.entry = nil
	return false
}

// markSeen removes the subject of e from it.unseen.
func (it *entriesIterator) markSeen(e *Entry) {
	if it.unseen == nil {
		return
	}
	if id, ok := sstable.SubjectOf(e.ContentType); ok {
		delete(it.unseen, id)
	}
}

// openSource starts reading the segment or memtable that contains it.next.
func (it *entriesIterator) openSource() error {
	isFirstOnly := it.unseen != nil
	if isFirstOnly {
		it.subjects = slices.DeleteFunc(it.subjects, func(id sstable.SubjectID) bool { return !it.unseen[id] })
	}
	from := it.next
	if t := it.view.tableOf(from); t != nil {
		it.next = min(it.end, t.last+1)
		it.table = t.BySeq(sstable.SeqOptions{From: from, End: it.next, Only: it.only, KeysOnly: it.keysOnly,
			Subjects: &it.subjects, FirstOfSubject: isFirstOnly, LeaveLarge: true, Copies: t.owner.copies.Transposer,
			Background: it.isBackground})
		return nil
	}
	m := it.view.memtableOf(from)
	it.next = it.end
	for _, s := range it.view.sealed {
		if s.mem == m {
			it.next = min(it.end, s.last+1)
		}
	}
	if m == nil || m.At(it.next-1) == 0 {
		return ErrVersionNotFound
	}
	if len(it.subjects) == 0 {
		it.mem = scanMemtable(m, it.only, from, it.next)
		if it.isBackground {
			it.mem.visits = tally.Tally{}
		}
		return nil
	}
	var refs []memtable.Ref
	for _, id := range it.subjects {
		for _, r := range m.FindSubject(id, from, it.next, sstable.SubjectOf) {
			if it.only != nil && !it.only.HasKey(m.Key(r)) {
				continue
			}
			refs = append(refs, r)
			if isFirstOnly {
				break
			}
		}
	}
	slices.Sort(refs)
	it.mem = memtableScan{table: m, sorted: refs}
	return nil
}

// maxSortedRefs limits the keys and versions of a memtable that are visited in key order and then
// sorted. A paginating reader repeats that work for each page.
const maxSortedRefs = 4096

// A memtableScan yields the selected entries of a memtable in seq order. The zero value is empty.
type memtableScan struct {
	table     *memtable.Table
	sorted    []memtable.Ref // the entries, if the key order or the subject index found them
	only      *Selection
	next, end uint64 // otherwise, the seqs to examine
	visits    tally.Tally
}

// scanMemtable returns a scan of the seqs [from, end). It uses the key order if few entries match.
func scanMemtable(m *memtable.Table, only *Selection, from, end uint64) memtableScan {
	if only != nil && !only.Records {
		if refs, ok := sortSelected(m, only.Spans, from, end); ok {
			return memtableScan{table: m, sorted: refs}
		}
	}
	return memtableScan{table: m, only: only, next: from, end: end, visits: m.NewTally()}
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
		r := s.table.ScanAt(s.next, &s.visits)
		s.next++
		if s.only == nil || s.isSelected(r) {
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
