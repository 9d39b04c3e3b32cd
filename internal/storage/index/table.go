package index

import "slices"

// An Index is a definition and its state.
type Index struct {
	*Definition
	// Added is the seq of the entry that added the index. Later writes carry their own rows.
	Added uint64
	// Backfilled is the seq below which the earlier documents have their rows.
	Backfilled uint64
	Ready      bool
	Rows       uint64
	Outcomes   [NumOutcomes]uint64 // counts versions of documents
}

// A Table is the replicated state of a ledger's indexes. It is immutable. The nil Table is that of
// a ledger that never had an index, in which keys from Root on are ordinary keys.
type Table struct {
	indexes []Index // in the order of their IDs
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
	if i := slices.IndexFunc(t.All(), func(x Index) bool { return x.Name == name }); i >= 0 {
		return &t.indexes[i]
	}
	return nil
}

// Hides reports whether key belongs to the indexes, and not to the ledger's clients.
func (t *Table) Hides(key []byte) bool { return t != nil && IsReserved(key) }
