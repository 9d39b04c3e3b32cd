package ledger

import (
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A View is an immutable set of segments and memtables that together store every entry once. It keeps
// its segments open until Release. Nothing that it returns may be read afterward, apart from entries
// and records. It is safe for concurrent use.
type View struct{ v *view }

// Release ends the use of the view.
func (v View) Release() { v.v.release() }

// EntryAt returns the entry with this seq, without a large value, or nil if the view lacks it.
func (v View) EntryAt(seq uint64) (*Entry, error) { return v.v.entryAt(seq, true) }

// Get returns the newest version of key with seq <= maxSeq, without a large value, or nil. With
// avoidsStore, it returns sstable.ErrNotCached instead of reading from the object store.
func (v View) Get(key []byte, maxSeq uint64, avoidsStore bool) (*Entry, error) {
	return v.v.getWith(key, maxSeq, sstable.GetOptions{LeaveLarge: true, CachedOnly: avoidsStore})
}

// NewestVersion looks up the newest version of key with from <= seq <= maxSeq.
func (v View) NewestVersion(key []byte, from, maxSeq uint64) (Lookup, error) {
	return v.v.newestVersion(key, from, maxSeq)
}

// CountUntil returns how many of the first size entries have a time of at most t.
func (v View) CountUntil(t int64, size uint64) (uint64, error) { return v.v.countUntil(t, size) }

// SegmentedSize returns the number of entries in segments. The others are in memtables.
func (v View) SegmentedSize() uint64 { return v.v.oldestMemtable().First() }

// SegmentCount returns the number of segments.
func (v View) SegmentCount() int { return len(v.v.tables) }

// FindSegment returns the index of the segment that has the entry seq, if any.
func (v View) FindSegment(seq uint64) (i int, isFound bool) {
	tables := v.v.tables
	i = sort.Search(len(tables), func(i int) bool { return tables[i].last >= seq })
	return i, i < len(tables)
}

// IsCold reports whether segment i is read from the object store.
func (v View) IsCold(i int) bool { return v.v.tables[i].isCold() }

// SegmentInfo describes segment i.
func (v View) SegmentInfo(i int) sstable.Info { return v.v.tables[i].Info() }

// Segment returns segment i for reading.
func (v View) Segment(i int) SegmentTree { return SegmentTree{v.v.gated(v.v.tables[i])} }

// RecordOf returns the record of segment i, or nil if the log has not recorded that segment yet.
func (v View) RecordOf(i int) (*TreeRecord, error) { return v.v.recordOf(i) }

// FilterOf returns the key filter of segment i, or nil unless it is ready and recorded. The record
// may be newer than the caller's checkpoint.
func (v View) FilterOf(i int) *KeyFilter { return v.v.filterOf(i) }

// A RecordedTree is a sorted tree together with the entry that records it.
type RecordedTree struct {
	SortedTree
	tlog.Descriptor
	Record *TreeRecord
}

// RecordedTrees is a list of trees that covers a prefix of the ledger without gaps, oldest first.
type RecordedTrees struct {
	v      *view
	shared []RecordedTree // without a gate, and immutable
}

// Len returns the number of trees.
func (r RecordedTrees) Len() int { return len(r.shared) }

// At returns tree i, with the gate of its view.
func (r RecordedTrees) At(i int) RecordedTree {
	tree := r.shared[i]
	if segment, isSegment := tree.SortedTree.(SegmentTree); isSegment {
		tree.SortedTree = SegmentTree{r.v.gated(segment.t)}
	}
	return tree
}

// cachedTrees is the result of RecordedTrees while the view's oldest memtable has certain trees. It
// is kept in the view, because it must not outlive the view's segments.
type cachedTrees struct {
	recorded []RecordedTree
	inMemory []*memtable.Tree
}

// RecordedTrees returns the recorded segments, followed by the trees of the next memtable. It returns
// ErrUnrecorded if there are segments, but the first has no record.
func (v View) RecordedTrees() (RecordedTrees, error) {
	m := v.v.oldestMemtable()
	inMemory := m.Trees()
	if cached := v.v.trees.Load(); cached != nil && slices.Equal(cached.inMemory, inMemory) {
		return RecordedTrees{v.v, cached.recorded}, nil
	}

	recorded, err := v.v.listRecordedTrees(m, inMemory)
	if err != nil {
		return RecordedTrees{}, err
	}

	// A missing record can arrive without a new view, so an incomplete list is not cached.
	if len(recorded) >= len(v.v.tables) {
		v.v.trees.Store(&cachedTrees{recorded, inMemory})
	}
	return RecordedTrees{v.v, recorded}, nil
}

func (v *view) listRecordedTrees(m *memtable.Table, inMemory []*memtable.Tree) ([]RecordedTree, error) {
	records, err := v.leadingRecords()
	if err != nil {
		return nil, err
	}
	if len(records) == 0 && len(v.tables) > 0 {
		return nil, ErrUnrecorded
	}

	trees := make([]RecordedTree, 0, len(records)+len(inMemory))
	for i, record := range records {
		segment := SegmentTree{v.tables[i]}
		trees = append(trees, RecordedTree{segment, segment.Descriptor(), record})
	}
	if len(records) < len(v.tables) {
		// The memtable's trees would follow a gap.
		return trees, nil
	}

	for _, tree := range inMemory {
		e := entryOf(m, m.At(tree.RecordSeq()))
		record := &TreeRecord{Seq: e.Seq, Descriptor: e.Value, Leaf: m.Leaf(e.Seq)}
		if record.Canonical, err = tlog.AppendRecord(nil, &e.Record); err != nil {
			return nil, err
		}
		trees = append(trees, RecordedTree{memoryTree{m, tree}, tree.Descriptor(), record})
	}
	return trees, nil
}
