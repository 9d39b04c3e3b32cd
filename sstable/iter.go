package sstable

import (
	"bytes"
	"cmp"
	"fmt"
	"math"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// IterOptions configures an Iter. The zero value iterates over all keys in ascending order, with
// values.
type IterOptions struct {
	Lower, Upper []byte // [Lower, Upper); an empty Lower or a nil Upper is unbounded
	Reverse      bool   // iterate in descending key order
	// Versions from seq Until on are ignored, unless Until is 0. A key is skipped if its newest
	// remaining version is below Since.
	Since, Until uint64
	AllDeletes   bool // skip no tombstone
	KeysOnly     bool // omit values (see Iter.Value), and do not read the blocks of large values
	// LeaveLarge omits large values until Iter.Value is called. The source still prefetches them.
	LeaveLarge bool
	// Lazy makes a move fill only the entry's key, seq and op. Iter.Load fills the rest.
	Lazy bool
	// Reuse makes an entry's slices valid only until the next move. A long scan then caches only
	// some of its blocks and reads the rest into reused memory.
	Reuse bool
	// Yield, if set, is called at short intervals while a move reads blocks without finding an entry.
	// An error ends the iteration.
	Yield func() error
}

// yieldBlocks is the number of blocks between calls of IterOptions.Yield.
const yieldBlocks = 32

// An Iter iterates over the newest version of each key. It yields every newest version that is a
// put, but skips the tombstones in blocks that it does not need to read. [Iter.HasSkippedDelete]
// detects the skipped tombstones.
//
// Next and Seek report whether the iterator is on an entry. False means either the end or a
// permanent error, which Err returns. An Iter is not safe for concurrent use.
type Iter struct {
	blockWalk
	started bool
	keys    keyArena
	visits  tally.Tally
	entry   Entry

	holder     *cursor // on the loaded entry in its data block; nil if a head block has the entry
	referenced *cursor // resolves the references of head blocks
	deletes    *cursor // looks up skipped tombstones
	leaves     leafReader
	leafAt     uint64 // ordinal of the last entry whose leaf was requested
}

// Iter returns an iterator that is positioned before the first key. It retains the bounds' slices.
func (t *Table) Iter(opts IterOptions) *Iter {
	it := &Iter{keys: keyArena{reuse: opts.Reuse}, visits: tally.New(t.visits)}
	it.init(t, opts)
	return it
}

// Next moves to the next key in the iterator's direction.
func (it *Iter) Next() bool {
	switch {
	case !it.started && it.opts.Reverse:
		return it.seek(it.opts.Upper)
	case !it.started:
		return it.seek(it.opts.Lower)
	case it.b == nil:
		return false
	}
	it.skippedDeletes = it.hidesDeletes
	it.i += it.step
	return it.settle()
}

// Seek moves to the first key at or after key, within the bounds. A reverse iterator moves to the
// last key before key.
func (it *Iter) Seek(key []byte) bool {
	switch {
	case !it.opts.Reverse && bytes.Compare(key, it.opts.Lower) < 0:
		key = it.opts.Lower
	case it.opts.Reverse && it.opts.Upper != nil && bytes.Compare(key, it.opts.Upper) > 0:
		key = it.opts.Upper
	case key == nil:
		key = []byte{}
	}
	return it.seek(key)
}

// seek is Seek for a key within the bounds. A nil key selects the first key in either direction.
func (it *Iter) seek(key []byte) bool {
	it.started, it.skippedDeletes = true, false
	if !it.seekBlock(key) {
		return false
	}
	if key != nil {
		it.i = it.b.search(key, math.MaxUint64)
		if it.opts.Reverse {
			it.i--
		}
	}
	return it.settle()
}

// settle moves to the first visible entry, starting with the current one.
func (it *Iter) settle() bool {
	for blocks := 1; ; blocks++ {
		for ; 0 <= it.i && it.i < it.b.count; it.i += it.step {
			it.visits.Add(1)
			if !it.isVisible() {
				continue
			}
			if !it.isInBounds() {
				it.b = nil
				return false
			}
			it.entry.Op, it.entry.Seq, it.entry.Key = it.b.op(it.i), it.b.seq(it.i), it.keys.key(it.b, it.i)
			return it.opts.Lazy || it.Load()
		}
		if blocks%yieldBlocks == 0 && it.opts.Yield != nil {
			it.err = it.opts.Yield()
		}
		if !it.nextBlock() {
			return false
		}
	}
}

// isVisible reports whether the current entry is a version that the options select.
func (it *Iter) isVisible() bool {
	return it.b.seq(it.i) >= it.opts.Since && (it.isInHeads || it.b.isNewestAsOf(it.i, it.separator, it.asOf))
}

// isInBounds reports whether the current entry precedes the bound at which iteration stops.
func (it *Iter) isInBounds() bool {
	if it.opts.Reverse {
		return len(it.opts.Lower) == 0 || it.compareKey(it.opts.Lower) >= 0
	}
	return it.opts.Upper == nil || it.compareKey(it.opts.Upper) < 0
}

// HasSkippedDelete reports whether the newest version of key is a tombstone that the last move has
// skipped. The move must have passed key without stopping at it. The result is false after an
// error, and may be false for a tombstone below IterOptions.Since.
func (it *Iter) HasSkippedDelete(key []byte) bool {
	if !it.skippedDeletes || it.err != nil {
		return false
	}
	c, may := it.sideCursor(&it.deletes, true), true
	if !c.blockCovers(key, it.asOf) {
		_, may, c.err = it.t.mayContain(key, HashKey(key), it.asOf, true)
	}
	found := may && c.seek(key, it.asOf) && c.compareKey(key) == 0 && c.b.op(c.i) == tlog.OpDelete
	it.err = c.err
	return found
}

// sideCursor returns *c, which it creates on first use.
func (it *Iter) sideCursor(c **cursor, keysOnly bool) *cursor {
	if *c == nil {
		*c = &cursor{t: it.t, fill: true, reuse: it.opts.Reuse, ahead: readAhead{upper: it.opts.Upper, keysOnly: keysOnly}}
	}
	return *c
}

// Load completes the current entry of a lazy iterator, and reports whether it succeeded.
func (it *Iter) Load() bool {
	e, c := &it.entry, &it.cursor
	it.holder = c
	if it.isInHeads && len(it.b.storedValue(it.i)) > 0 {
		it.holder = nil
	} else if it.isInHeads {
		c = it.sideCursor(&it.referenced, it.opts.KeysOnly)
		it.holder = c
		if !c.seek(e.Key, e.Seq) || c.b.seq(c.i) != e.Seq || c.b.op(c.i) != e.Op || c.compareKey(e.Key) != 0 {
			it.err = cmp.Or(c.err, it.t.corruptError(it.t.summariesOffset(), fmt.Errorf("head block refers to a wrong entry %d", e.Seq)))
			return it.stop()
		}
	}
	it.err = it.t.completeEntry(e, c.b, c.i, it.opts.KeysOnly || (it.opts.LeaveLarge && c.b.isLarge(c.i)))
	if it.err != nil {
		return it.stop()
	}
	if it.holder == nil { // the stored value begins with the leaf hash
		e.ValueSize -= merkle.HashSize
		if e.Value != nil {
			e.Value = e.Value[merkle.HashSize:]
		}
	}
	return true
}

// Entry returns the current entry. The next move reuses the struct, but its slices stay valid
// unless IterOptions.Reuse is set.
func (it *Iter) Entry() *Entry { return &it.entry }

// An entry that is more than maxLeafStride ordinals from the previous one would share its leaf tile
// with few other visited entries. Hashing the entry is then cheaper than reading the tile, unless
// its value exceeds maxRehashBytes.
const (
	maxLeafStride  = 16
	maxRehashBytes = 2 << 10
)

// Leaf returns the leaf hash of the current entry, which must be loaded.
func (it *Iter) Leaf() (merkle.Hash, error) {
	c := it.holder
	if c == nil {
		return merkle.Hash(it.b.storedValue(it.i)), nil
	}
	ordinal, previous := c.ordinal(), it.leafAt
	it.leafAt = ordinal
	isNearPrevious := max(ordinal, previous)-min(ordinal, previous) <= maxLeafStride
	if it.t.isAbridged || isNearPrevious || len(c.b.storedValue(c.i)) > maxRehashBytes {
		return it.leaves.read(it.t, ordinal, true)
	}
	return c.b.computeLeaf(c.i), nil
}

// Value reads the value of the current entry, which must be loaded. A keys-only scan omits it.
func (it *Iter) Value() ([]byte, error) {
	if c := it.holder; c != nil {
		return it.t.readValue(c.b, c.i)
	}
	return it.b.storedValue(it.i)[merkle.HashSize:], nil
}

// Err returns the error that ended the iteration, if any.
func (it *Iter) Err() error { return it.err }

// lastVisibleSeq returns the seq as of which the iterator reads a segment that ends at last.
func (o *IterOptions) lastVisibleSeq(last uint64) uint64 { return min(cmp.Or(o.Until, last+1)-1, last) }
