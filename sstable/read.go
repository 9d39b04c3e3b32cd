package sstable

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
)

// isInKeyRange reports whether key is between the segment's smallest and largest keys.
func (t *Table) isInKeyRange(key []byte) bool {
	return t.props.keys > 0 && bytes.Compare(key, t.props.MinKey) >= 0 && bytes.Compare(key, t.props.MaxKey) <= 0
}

// mayContain checks the filter of the partition for (key, maxSeq), and also returns that partition.
func (t *Table) mayContain(key []byte, hash, maxSeq uint64, fill bool) (*partition, bool, error) {
	if !t.isInKeyRange(key) {
		return nil, false, nil
	}
	p, err := t.getPartition(t.top.search(key, maxSeq), fill)
	if err != nil {
		return nil, false, err
	}
	return p, p.filter.mayContain(hash), nil
}

// GetOptions configures Get. The zero value reads the newest version with its value.
type GetOptions struct {
	Hash uint64 // HashKey of the key, or 0 to compute it
	// From indicates that the caller does not need versions with a lower seq. If the newest version
	// is older, Get may report it as not found, and avoids reading a block when the seq index
	// allows (see since.go).
	From uint64
	// LeaveLarge omits a large value: Entry.Value is nil, but ValueSize and ValueHash are set. The
	// caller then knows the size before fetching it with GetBySeq or OpenValue.
	LeaveLarge bool
	// CachedOnly makes Get return ErrNotCached instead of reading a data block.
	CachedOnly bool
	// LeaveBatch omits Entry.Batch, which can take a read of the batch map.
	LeaveBatch bool
}

// ErrNotCached means that a lookup with GetOptions.CachedOnly needs a block that is not cached.
var ErrNotCached = errors.New("sstable: the block is not cached")

// Get returns the newest version of key with a seq of at most maxSeq, including tombstones. It
// reads at most one block, plus the blocks of a large value.
func (t *Table) Get(key []byte, maxSeq uint64, opts GetOptions) (e Entry, found bool, err error) {
	if maxSeq < max(t.props.FirstSeq, opts.From) || t.props.LastSeq < opts.From {
		return e, false, nil
	}
	if opts.Hash == 0 {
		opts.Hash = HashKey(key)
	}
	p, may, err := t.mayContain(key, opts.Hash, maxSeq, true)
	if err != nil || !may {
		return e, false, err
	}
	at := blockRef{p, p.search(key, maxSeq)}
	if !t.mayHaveSeqSince(at, opts.From) {
		return e, false, nil
	}
	if opts.CachedOnly && !t.cache.contains(t.cacheKey(at)) {
		return e, false, ErrNotCached
	}
	b, err := t.getBlock(at, true)
	if err != nil {
		return e, false, err
	}
	i := b.search(key, maxSeq)
	if i == b.count || b.compareKey(i, key) != 0 {
		return e, false, nil
	}
	t.newTally().Add(1)
	e.Op, e.Seq, e.Key = b.op(i), b.seq(i), new(keyArena).key(b, i)
	if !opts.LeaveBatch {
		e.Batch, err = t.findBatch(e.Seq)
		if err != nil {
			return e, false, err
		}
	}
	err = t.fillContent(&e, b, i, opts.LeaveLarge && b.isLarge(i))
	return e, err == nil, err
}

// Find is like Get, but for building proofs. It also returns the version's ordinal. If there is no
// such version, Find returns the ordinal that the version would have. The entries at ordinal-1 and
// ordinal, where they exist, are then its neighbors. The ordinal is in [SegmentEntries, Entries].
// The entry has ValueHash but no Value.
func (t *Table) Find(key []byte, maxSeq uint64) (e Entry, ordinal uint64, found bool, err error) {
	if t.props.keys == 0 {
		return Entry{}, t.props.Entries, false, nil
	}
	at, err := t.blockOf(key, maxSeq, true)
	if err != nil {
		return Entry{}, 0, false, err
	}
	b, err := t.getBlock(at, true)
	if err != nil {
		return Entry{}, 0, false, err
	}
	i := b.search(key, maxSeq)
	ordinal = at.firstOrdinal() + uint64(i)
	if i == b.count || b.compareKey(i, key) != 0 {
		return Entry{}, ordinal, false, nil
	}
	err = t.fillEntry(&e, b, i, true, &keyArena{}, t.newTally())
	e.ValueHash = b.valueHash(i)
	return e, ordinal, err == nil, err
}

// HasPrefix reports whether the segment has a put or delete of a key with the prefix. It adds
// nothing to the cache.
func (t *Table) HasPrefix(prefix []byte) (bool, error) {
	c := cursor{t: t}
	found := c.seek(prefix, math.MaxUint64) && bytes.HasPrefix(c.b.appendKey(nil, c.i), prefix)
	return found, c.err
}

// GetBySeq returns the entry with the given seq, which must be in the segment. leaveLarge is as in
// GetOptions.
func (t *Table) GetBySeq(seq uint64, leaveLarge bool) (e Entry, err error) {
	b, i, err := t.locateSeq(seq, true)
	if err != nil {
		return e, err
	}
	err = t.fillEntry(&e, b, i, leaveLarge && b.isLarge(i), &keyArena{}, t.newTally())
	return e, err
}

// At returns the entry at ordinal with its ValueHash. It omits the value if keysOnly is set.
func (t *Table) At(ordinal uint64, keysOnly bool) (Entry, error) {
	if err := t.checkOrdinal(ordinal); err != nil {
		return Entry{}, err
	}
	at, err := t.blockOfOrdinal(ordinal, true)
	if err != nil {
		return Entry{}, err
	}
	b, err := t.getBlock(at, true)
	if err != nil {
		return Entry{}, err
	}
	i := int(ordinal - at.firstOrdinal())
	e := Entry{}
	err = t.fillEntry(&e, b, i, keysOnly, &keyArena{}, t.newTally())
	e.ValueHash = b.valueHash(i)
	return e, err
}

// locateSeq returns the block that contains seq and the entry's position in it.
func (t *Table) locateSeq(seq uint64, fill bool) (*dataBlock, int, error) {
	ordinal, err := t.Ordinal(seq)
	if err != nil {
		return nil, 0, err
	}
	at, err := t.blockOfOrdinal(ordinal, fill)
	if err != nil {
		return nil, 0, err
	}
	b, err := t.getBlock(at, fill)
	if err != nil {
		return nil, 0, err
	}
	i := int(ordinal - at.firstOrdinal())
	if got := b.seq(i); got != seq {
		return nil, 0, t.corruptError(at.handle().Offset, fmt.Errorf("invalid seq index: a lookup of seq %d found seq %d", seq, got))
	}
	return b, i, nil
}

// fillEntry sets e to entry i of b, allocating its key from keys. It counts the entry in visits.
func (t *Table) fillEntry(e *Entry, b *dataBlock, i int, keysOnly bool, keys *keyArena, visits *tally.Tally) error {
	visits.Add(1)
	e.Op, e.Seq, e.Key = b.op(i), b.seq(i), keys.key(b, i)
	return t.completeEntry(e, b, i, keysOnly)
}

// completeEntry is like fillEntry, for an entry that already has its op, seq and key.
func (t *Table) completeEntry(e *Entry, b *dataBlock, i int, keysOnly bool) (err error) {
	e.Batch, err = t.findBatch(e.Seq)
	if err != nil {
		return err
	}
	return t.fillContent(e, b, i, keysOnly)
}

// fillContent is like completeEntry, but does not set the batch.
func (t *Table) fillContent(e *Entry, b *dataBlock, i int, keysOnly bool) error {
	k := b.kindAt(i)
	e.Time, e.ContentType, e.Principal = b.time(i), k.contentType, k.principal
	e.ValueHash, e.Value, e.Leaf = merkle.Hash{}, nil, merkle.Hash{}
	stored := b.storedValue(i)
	if k.flags&flagLarge == 0 {
		e.ValueSize = uint64(len(stored))
		if !keysOnly {
			e.Value = stored
		}
		return nil
	}
	large := b.largeRef(i)
	e.ValueSize, e.ValueHash = large.size, large.hash
	if keysOnly {
		return nil
	}
	var err error
	e.Value, err = t.readLarge(large)
	return err
}

// readValue returns the value of entry i of b, reading it from the source if it is large.
func (t *Table) readValue(b *dataBlock, i int) ([]byte, error) {
	if !b.isLarge(i) {
		return b.storedValue(i), nil
	}
	return t.readLarge(b.largeRef(i))
}

func (t *Table) readLarge(v largeValue) ([]byte, error) {
	run, err := t.file.OpenRun(v.at, v.size)
	if err != nil {
		return nil, err
	}
	return run.All()
}

// valueHash returns the hash of entry i's value. It is stored for large values and computed for
// others.
func (b *dataBlock) valueHash(i int) merkle.Hash {
	if b.isLarge(i) {
		return b.largeRef(i).hash
	}
	return sha256.Sum256(b.storedValue(i))
}

// A keyArena assembles keys from their prefix and suffix, amortizing allocations. Each iterator has
// one. Keys are normally never overwritten. With reuse, each key overwrites the previous one and
// never aliases its block.
type keyArena struct {
	free  []byte
	reuse bool
}

const keyArenaBytes = 4 << 10

// key returns entry i's key. With reuse, it is valid only until the next call.
func (a *keyArena) key(b *dataBlock, i int) []byte {
	prefix, suffix := b.key(i)
	if a.reuse {
		a.free = append(append(a.free[:0], prefix...), suffix...)
		return a.free[:len(a.free):len(a.free)]
	}
	if len(prefix) == 0 {
		return suffix[:len(suffix):len(suffix)]
	}
	n := len(prefix) + len(suffix)
	if n > len(a.free) {
		// Size the first allocation exactly, because a point read needs only one key.
		size := n
		if a.free != nil {
			size = max(n, keyArenaBytes)
		}
		a.free = make([]byte, size)
	}
	key := a.free[:n:n]
	a.free = a.free[n:]
	copy(key[copy(key, prefix):], suffix)
	return key
}
