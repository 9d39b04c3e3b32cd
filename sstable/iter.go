package sstable

import (
	"bytes"
	"math"

	"github.com/scribe-ledger/scribe/merkle"
)

// IterOptions configures an Iter. The zero value iterates over every version of every key, with
// values.
type IterOptions struct {
	Lower, Upper []byte // [Lower, Upper); an empty Lower or a nil Upper is unbounded
	KeysOnly     bool   // omit values (see Iter.Value), and do not read the blocks of large values
	// LeaveLarge omits large values until Iter.Value is called. The source still prefetches them.
	LeaveLarge bool
	// Newest returns only the newest version of each key with Seq <= AsOf, and skips keys that have
	// none.
	Newest bool
	AsOf   uint64 // used only with Newest
	Leaves bool   // fill Entry.Leaf
	// NoFill adds nothing to the block cache. It is meant for compaction and other full scans.
	NoFill bool
	// Reuse makes an entry's slices valid only until the next move. A long scan then caches only
	// some of its blocks and reads the rest into reused memory.
	Reuse bool
}

// An Iter iterates over puts and deletes by ascending key and descending seq, skipping OpSegment
// entries. Positioning methods report whether the iterator is on an entry. False means either the
// end or a permanent error, which Err returns. A new or exhausted Iter is unpositioned: Next then
// acts as First, and Prev as Last. An Iter is not safe for concurrent use.
type Iter struct {
	opts   IterOptions
	cursor cursor
	leaves leafReader
	keys   keyArena
	entry  Entry // the last entry returned; its key stays valid when the cursor moves
}

// Iter returns an iterator with the given options. It retains the bounds' slices.
func (t *Table) Iter(opts IterOptions) *Iter {
	return &Iter{opts: opts, keys: keyArena{reuse: opts.Reuse}, cursor: cursor{t: t, fill: !opts.NoFill, reuse: opts.Reuse,
		ahead: readAhead{upper: opts.Upper, keysOnly: opts.KeysOnly}}}
}

// First moves to the first entry.
func (it *Iter) First() bool {
	if len(it.opts.Lower) > 0 {
		return it.settleForward(it.cursor.seek(it.opts.Lower, math.MaxUint64))
	}
	return it.settleForward(it.cursor.first())
}

// Last moves to the last entry.
func (it *Iter) Last() bool {
	if it.opts.Upper != nil {
		return it.settleBackward(it.cursor.seekBefore(it.opts.Upper))
	}
	return it.settleBackward(it.cursor.last())
}

// SeekGE moves to the first entry whose key is at or after key.
func (it *Iter) SeekGE(key []byte) bool {
	if bytes.Compare(key, it.opts.Lower) < 0 {
		key = it.opts.Lower
	}
	return it.settleForward(it.cursor.seek(key, math.MaxUint64))
}

// SeekLT moves to the last entry whose key is before key.
func (it *Iter) SeekLT(key []byte) bool {
	if it.opts.Upper != nil && bytes.Compare(key, it.opts.Upper) > 0 {
		key = it.opts.Upper
	}
	return it.settleBackward(it.cursor.seekBefore(key))
}

// Next moves to the next entry.
func (it *Iter) Next() bool {
	if !it.cursor.isValid() {
		return it.First()
	}
	if it.opts.Newest {
		return it.settleForward(it.cursor.seekPast(it.entry.Key))
	}
	return it.settleForward(it.cursor.next())
}

// Prev moves to the previous entry.
func (it *Iter) Prev() bool {
	if !it.cursor.isValid() {
		return it.Last()
	}
	if it.opts.Newest {
		return it.settleBackward(it.cursor.prevKey(it.entry.Key))
	}
	return it.settleBackward(it.cursor.prev())
}

// settleForward moves to the first visible entry at or after the cursor.
func (it *Iter) settleForward(ok bool) bool {
	for ok && it.isBelowUpper() {
		if !it.opts.Newest || it.cursor.seq() <= it.opts.AsOf {
			return it.loadEntry()
		}
		// The cursor arrived from an earlier key, so this is the key's newest version, and it is
		// too new. Seek to the version as of AsOf, or to the next key.
		ok = it.cursor.seek(it.cursor.key(), it.opts.AsOf)
	}
	it.cursor.b = nil
	return false
}

// settleBackward moves to the first visible entry at or before the cursor.
func (it *Iter) settleBackward(ok bool) bool {
	for ok && it.isAboveLower() {
		if !it.opts.Newest {
			return it.loadEntry()
		}
		// The cursor is on the oldest version of its key.
		key := it.keys.key(it.cursor.b, it.cursor.i)
		if it.cursor.seq() <= it.opts.AsOf {
			return it.cursor.seekNewest(key, it.opts.AsOf) && it.loadEntry()
		}
		ok = it.cursor.prevKey(key)
	}
	it.cursor.b = nil
	return false
}

func (it *Iter) isBelowUpper() bool {
	return it.opts.Upper == nil || it.cursor.compareKey(it.opts.Upper) < 0
}

func (it *Iter) isAboveLower() bool {
	return len(it.opts.Lower) == 0 || it.cursor.compareKey(it.opts.Lower) >= 0
}

// loadEntry fills it.entry from the cursor.
func (it *Iter) loadEntry() bool {
	c := &it.cursor
	err := c.t.fillEntry(&it.entry, c.b, c.i, it.opts.KeysOnly || it.opts.LeaveLarge && c.b.isLarge(c.i), &it.keys)
	if err == nil && it.opts.Leaves {
		it.entry.Leaf, err = it.leaves.read(c.t, c.ordinal(), c.fill)
	}
	if err != nil {
		c.err, c.b = err, nil
	}
	return err == nil
}

// Entry returns the current entry. The next move reuses the struct, but its slices stay valid
// unless IterOptions.Reuse is set.
func (it *Iter) Entry() *Entry { return &it.entry }

// Ordinal returns the current entry's position in segment order. The iterator must be on an entry.
func (it *Iter) Ordinal() uint64 { return it.cursor.ordinal() }

// Leaf reads the current entry's leaf hash, for scans that need only some of them.
func (it *Iter) Leaf() (merkle.Hash, error) {
	return it.leaves.read(it.cursor.t, it.Ordinal(), it.cursor.fill)
}

// Value reads the current entry's value, which a keys-only scan omits.
func (it *Iter) Value() ([]byte, error) { return it.cursor.t.readValue(it.cursor.b, it.cursor.i) }

// Err returns the error that ended the iteration, if any.
func (it *Iter) Err() error { return it.cursor.err }

// Close releases the iterator's blocks.
func (it *Iter) Close() error {
	it.cursor.b = nil
	return it.cursor.err
}
