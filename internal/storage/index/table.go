package index

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// An Index is a definition and its state.
type Index struct {
	*Definition
	// Added is the ledger size at which the index was added, or its last rebuild began. Later writes
	// carry their own rows.
	Added uint64
	// Backfilled is the progress of the backfill: the documents below this seq have their rows.
	Backfilled uint64
	Ready      bool
	// Completed is the seq of the entry that declared the index ready. All backfilled rows precede it.
	Completed uint64
	Rows      uint64              // without those of supplements
	Outcomes  [NumOutcomes]uint64 // counts versions of documents

	// Supplement is complete as of the entry Declared. Pending is the supplement that is being
	// built, and will replace it.
	Supplement, Pending Supplement
	Declared            uint64
}

// IsBuilding reports whether the index or a supplement of it needs a backfill.
func (x *Index) IsBuilding() bool { return !x.Ready || x.Pending.Exists }

// Supplements yields the supplements in which a new document needs rows.
func (x *Index) Supplements(yield func(Supplement) bool) {
	if (!x.Supplement.Exists || yield(x.Supplement)) && x.Pending.Exists {
		yield(x.Pending)
	}
}

// NewestSupplement returns the pending supplement if there is one, and otherwise the complete one.
func (x *Index) NewestSupplement() Supplement { return cmp.Or(x.Pending, x.Supplement) }

// A Table is the replicated state of a ledger's indexes. It is immutable once it is shared. A
// ledger that never had an index or a subject has a nil Table. In such a ledger, keys with the
// prefix system.Root are ordinary keys.
type Table struct {
	indexes []Index // in the order of their IDs
	lastID  uint32
	changes uint64 // the number of indexes that were added, rebuilt or dropped
}

// All returns the indexes, which the caller must not modify.
func (t *Table) All() []Index {
	if t == nil {
		return nil
	}
	return t.indexes
}

// Find returns the named index, or nil.
func (t *Table) Find(name string) *Index {
	return t.find(func(x *Index) bool { return x.Name == name })
}

// ByID returns the index with this ID, or nil.
func (t *Table) ByID(id uint32) *Index { return t.find(func(x *Index) bool { return x.ID == id }) }

// DroppedIDs returns the IDs of the indexes that were dropped.
func (t *Table) DroppedIDs() (ids []uint32) {
	for id := uint32(1); t != nil && id <= t.lastID; id++ {
		if t.ByID(id) == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// Building returns the oldest index that needs a backfill, or nil.
func (t *Table) Building() *Index { return t.find((*Index).IsBuilding) }

func (t *Table) find(matches func(*Index) bool) *Index {
	for i := range t.All() {
		if x := &t.indexes[i]; matches(x) {
			return x
		}
	}
	return nil
}

// HasClearFields reports whether an index that covers key has fields of encrypted values in clear.
func (t *Table) HasClearFields(key []byte) bool {
	return t.find(func(x *Index) bool { return x.NewestSupplement().Clear > 0 && x.Covers(key) }) != nil
}

// Hides reports whether key belongs to system entries, and not to the ledger's clients.
func (t *Table) Hides(key []byte) bool { return t != nil && system.IsKey(key) }

// Revision identifies the set of definitions. It is 0 if and only if the set is empty.
func (t *Table) Revision() uint64 {
	if len(t.All()) == 0 {
		return 0
	}
	return t.changes
}

// CheckAdd returns ErrExists, ErrClear or ErrTooMany if d cannot be added, and otherwise reports
// whether the table already has it. It ignores d's ID.
func (t *Table) CheckAdd(d Definition) (exists bool, err error) {
	if x := t.Find(d.Name); x != nil {
		d.ID = x.ID
		if !bytes.Equal(d.Encode(false), x.Encode(false)) {
			return false, ErrExists
		}
		if d.Clear > x.NewestSupplement().Clear {
			return false, ErrClear
		}
		return true, nil
	}
	if len(t.All()) >= MaxIndexes {
		return false, ErrTooMany
	}
	return false, nil
}

// CheckRebuild returns ErrNotFound, ErrBuilding or ErrClear if the index with d's ID cannot get a
// supplement with d.Clear, and otherwise reports whether it has that supplement or is building it.
func (t *Table) CheckRebuild(d *Definition) (exists bool, err error) {
	switch x := t.ByID(d.ID); {
	case x == nil:
		return false, ErrNotFound
	case x.NewestSupplement() == Supplement{true, d.Clear}:
		return true, nil
	case d.Clear < x.NewestSupplement().Clear:
		return false, ErrClear
	case x.IsBuilding():
		return false, ErrBuilding
	}
	return false, nil
}

// Clone returns a copy, whose indexes the caller may modify until it shares the copy.
func (t *Table) Clone() *Table {
	if t == nil {
		return new(Table)
	}
	return &Table{slices.Clone(t.indexes), t.lastID, t.changes}
}

// Add adds d under the next ID to a table that is not shared. seq is that of the definition's entry.
func (t *Table) Add(d Definition, seq uint64) *Index {
	t.changes++
	t.lastID++
	d.ID, d.Clear = t.lastID, 0
	t.indexes = append(t.indexes, Index{Definition: &d, Added: seq})
	return &t.indexes[len(t.indexes)-1]
}

// BeginSupplement starts the backfill of a supplement in a table that is not shared. The documents
// from seq size on carry their own rows.
func (t *Table) BeginSupplement(id uint32, s Supplement, size uint64) {
	t.changes++
	x := t.ByID(id)
	x.Pending, x.Backfilled, x.Added = s, 0, size
}

// CompleteSupplement makes the pending supplement the current one in a table that is not shared. seq
// is that of the declaration.
func (t *Table) CompleteSupplement(id uint32, seq uint64) {
	x := t.ByID(id)
	if x.Supplement.Exists { // Writes must no longer have rows for it.
		t.changes++
	}
	x.Supplement, x.Pending, x.Declared = x.Pending, Supplement{}, seq
}

// Drop removes an index from a table that is not shared.
func (t *Table) Drop(id uint32) {
	t.changes++
	t.indexes = slices.DeleteFunc(t.indexes, func(x Index) bool { return x.ID == id })
}
