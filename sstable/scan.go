package sstable

import (
	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
)

// A VersionIter iterates over the versions of one key, newest first. Call Next until it returns
// false, then check Err. It is not safe for concurrent use.
type VersionIter struct {
	LeaveLarge bool // as in IterOptions

	cursor   cursor
	key      []byte
	maxSeq   uint64
	keysOnly bool
	begun    bool
	keys     keyArena
	visits   tally.Tally
	leaves   leafReader
	entry    Entry
}

// Versions returns an iterator over the versions of key with Seq <= maxSeq. It retains key.
func (t *Table) Versions(key []byte, maxSeq uint64, keysOnly bool) *VersionIter {
	return &VersionIter{cursor: cursor{t: t, fill: true, ahead: readAhead{keysOnly: keysOnly}}, key: key, maxSeq: maxSeq, keysOnly: keysOnly,
		visits: tally.New(t.visits)}
}

// Next moves to the next older version, starting with the newest.
func (it *VersionIter) Next() bool {
	ok := false
	switch {
	case !it.begun:
		it.begun = true
		_, ok, it.cursor.err = it.cursor.t.mayContain(it.key, HashKey(it.key), it.maxSeq, true)
		ok = ok && it.cursor.seek(it.key, it.maxSeq)
	case it.cursor.isValid():
		ok = it.cursor.next()
	}
	if !ok || it.cursor.compareKey(it.key) != 0 {
		it.cursor.b = nil
		return false
	}
	if err := it.cursor.t.fillEntry(&it.entry, it.cursor.b, it.cursor.i, it.keysOnly || (it.LeaveLarge && it.cursor.b.isLarge(it.cursor.i)), &it.keys, &it.visits); err != nil {
		it.cursor.err, it.cursor.b = err, nil
		return false
	}
	return true
}

// Entry returns the current entry. The next move reuses the struct, but its slices stay valid.
func (it *VersionIter) Entry() *Entry { return &it.entry }

// Value reads the value of the current entry.
func (it *VersionIter) Value() ([]byte, error) {
	return it.cursor.t.readValue(it.cursor.b, it.cursor.i)
}

// Leaf reads the leaf hash of the current entry.
func (it *VersionIter) Leaf() (merkle.Hash, error) {
	return it.leaves.read(it.cursor.t, it.cursor.ordinal(), it.cursor.fill)
}

// Err returns the error that ended the iteration, if any.
func (it *VersionIter) Err() error { return it.cursor.err }

// ScanOptions configures a scan over all entries of a segment.
type ScanOptions struct {
	From     uint64 // first ordinal
	KeysOnly bool   // omit values
	Leaves   bool   // fill Entry.Leaf
	NoFill   bool   // add nothing to the block cache
	// Reuse bypasses the block cache and reads each block into the previous one's memory. An
	// entry's slices are then valid only until the next move.
	Reuse bool
	// LeaveLarge omits large values, for use with Writer.AddFrom: Entry.Value is nil, but ValueSize
	// and ValueHash are set.
	LeaveLarge bool
	Background bool // the scan is maintenance, which Options.Visits does not count
}

// A ScanIter iterates over all entries in segment order, including OpSegment entries. Call Next
// until it returns false, then check Err. It is not safe for concurrent use.
type ScanIter struct {
	t      *Table
	opts   ScanOptions
	next   uint64 // ordinal
	at     blockRef
	first  uint64 // ordinals [first, end) of block b
	end    uint64
	b      *dataBlock
	ahead  readAhead
	i      int // position in b
	tile   leafReader
	keys   keyArena
	visits tally.Tally
	own    dataBlock // the current block, with opts.Reuse
	entry  Entry
	err    error
}

// ByOrdinal iterates in segment order, starting at ordinal opts.From. Compaction uses it.
func (t *Table) ByOrdinal(opts ScanOptions) *ScanIter {
	it := &ScanIter{t: t, opts: opts, next: opts.From, ahead: readAhead{keysOnly: opts.KeysOnly}}
	if !opts.Background {
		it.visits = tally.New(t.visits)
	}
	return it
}

// SkipTo makes the next move of a scan by ordinal go to the given ordinal.
func (it *ScanIter) SkipTo(ordinal uint64) { it.next = ordinal }

// Next moves to the next entry.
func (it *ScanIter) Next() bool {
	if it.err != nil || it.next >= it.t.props.Entries {
		return false
	}
	it.err = it.loadEntry()
	it.next++
	return it.err == nil
}

func (it *ScanIter) loadEntry() error {
	ordinal, fill := it.next, !it.opts.NoFill
	if it.b == nil || ordinal < it.first || ordinal >= it.end {
		if err := it.seekBlock(ordinal, fill); err != nil {
			return err
		}
	}
	it.i = int(ordinal - it.first)
	keysOnly := it.opts.KeysOnly || (it.opts.LeaveLarge && it.b.isLarge(it.i))
	if err := it.t.fillEntry(&it.entry, it.b, it.i, keysOnly, &it.keys, &it.visits); err != nil {
		return err
	}
	if it.opts.Leaves {
		var err error
		it.entry.Leaf, err = it.tile.read(it.t, ordinal, fill)
		return err
	}
	return nil
}

// seekBlock makes the block that contains ordinal current.
func (it *ScanIter) seekBlock(ordinal uint64, fill bool) error {
	at := blockRef{it.at.p, it.at.i + 1} // a scan by ordinal usually continues in the next block
	if it.b == nil || ordinal != it.end || at.i == at.p.count {
		var err error
		if at, err = it.t.blockOfOrdinal(ordinal, fill); err != nil {
			return err
		}
	}
	it.ahead.beforeRead(it.t, at)
	var b *dataBlock
	var err error
	if it.opts.Reuse {
		b, err = it.t.readBlockInto(at, &it.own)
	} else {
		b, err = it.t.getBlock(at, fill)
	}
	if err != nil {
		return err
	}
	it.at, it.b = at, b
	it.first, it.end = at.p.ordinalRange(at.i)
	return nil
}

// Value reads the value of the current entry.
func (it *ScanIter) Value() ([]byte, error) { return it.t.readValue(it.b, it.i) }

// OpenValue returns a handle for the current entry's value, which LeaveLarge may have omitted.
func (it *ScanIter) OpenValue() (*Value, error) { return it.t.openValue(it.b, it.i) }

// Entry returns the current entry. The next move reuses the struct, but its slices stay valid
// unless ScanOptions.Reuse is set.
func (it *ScanIter) Entry() *Entry { return &it.entry }

// Err returns the error that ended the iteration, if any.
func (it *ScanIter) Err() error { return it.err }
