package audit

import "cmp"

// Thresholds holds the sizes at which an audit takes another path. Zero fields take their defaults. Tests
// lower them, so that a small ledger crosses each one.
type Thresholds struct {
	// BatchEntries is the number of a Feed's entries that are read between saves of the state.
	BatchEntries uint64
	// UnsortedBytes limits the memory of the entries that are collected for one table of the catalog.
	UnsortedBytes int
	// SmallTableEntries is the size up to which tables of the catalog are merged even if they are recent.
	SmallTableEntries uint64
	// CacheBytes is the size of the catalog's block cache. A table above a quarter of it is read
	// without counting on the cache.
	CacheBytes int64
	// SortedEntries is the most entries that a check collects from one table and sorts in memory.
	SortedEntries int
	// SpillEntries is the size above which the leaves of a segment are sorted in a file, at 42 bytes
	// each. That is no slower as long as the page cache can hold the file.
	SpillEntries uint64
	// ForeignRows is how many rows of other tenants a query reads in one table before it may use a row
	// directory.
	ForeignRows int
	// PendingQueries is how many pending lines of answer logs an audit without values reads again in each
	// step. It leaves further answers to queries for the first audit with values.
	PendingQueries uint64
	// LineBytes is the length of the longest line of an answer log that is checked. It exceeds
	// stateproof.MaxKeptLineBytes, because older clients keep longer lines.
	LineBytes int
}

// LowThresholds returns thresholds that a ledger of a few dozen entries crosses. They do not change any verdict.
func LowThresholds() Thresholds {
	return Thresholds{
		BatchEntries:      48,
		UnsortedBytes:     8 << 10,
		SmallTableEntries: 16,
		CacheBytes:        4 << 10,
		SortedEntries:     2,
		SpillEntries:      8,
		ForeignRows:       1,
		PendingQueries:    2,
	}
}

func (t Thresholds) withDefaults() Thresholds {
	return Thresholds{
		BatchEntries:      cmp.Or(t.BatchEntries, 1<<16),
		UnsortedBytes:     cmp.Or(t.UnsortedBytes, 32<<20),
		SmallTableEntries: cmp.Or(t.SmallTableEntries, 4096),
		CacheBytes:        cmp.Or(t.CacheBytes, 32<<20),
		SortedEntries:     cmp.Or(t.SortedEntries, 4096),
		SpillEntries:      cmp.Or(t.SpillEntries, 1<<20),
		ForeignRows:       cmp.Or(t.ForeignRows, 256),
		PendingQueries:    cmp.Or(t.PendingQueries, 1000),
		LineBytes:         cmp.Or(t.LineBytes, 64<<20),
	}
}
