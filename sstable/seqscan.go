package sstable

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
)

// SeqOptions configures BySeq.
type SeqOptions struct {
	From       uint64     // first seq
	End        uint64     // seq after the last; 0 means the end of the segment
	Only       *Selection // nil selects all entries
	KeysOnly   bool       // omit values
	LeaveLarge bool       // as in ScanOptions
	Background bool       // as in ScanOptions
	// Copies supplies seq-ordered copies of the segments that are too large for the block cache. If
	// it is nil, an entry of such a segment may cost a block read.
	Copies *Transposer
	// Subjects, if it is not empty and the table has a subject index, replaces Only: it selects the
	// values of these distinct subjects. The pointer keeps the options comparable.
	Subjects *[]SubjectID
	// FirstOfSubject changes the meaning of Subjects: Only applies, and the iterator may skip all but
	// the first selected value of each subject.
	FirstOfSubject bool
}

// A SeqIter iterates over entries in seq order, with their leaf hashes. Call Next until it returns
// false, then check Err. It is not safe for concurrent use.
type SeqIter struct {
	subset
	opts      SeqOptions
	next, end uint64 // the seqs that remain
	yielded   int

	// The seqs come from places if the subset was sorted, and otherwise from the seq index.
	isSorted bool
	places   []place
	seqs     ordinalReader
	// isBySubject indicates that places is refilled from the subject index.
	isBySubject bool
	// isByKey indicates that one key is selected. versions then has the ordinals that remain.
	isByKey  bool
	versions ordinalRange

	copied   copyReader
	jumps    jumpCounter
	isCached bool // the subset fits in the block cache
	b        *dataBlock
	inBlock  ordinalRange // the ordinals of b
	ahead    readAhead
	leaves   leafReader
	leafTile uint64 // the tile of the last entry that was read from a block
	keys     keyArena
	visits   tally.Tally

	entry   Entry
	stored  []byte // the current entry's value, or the reference to it if isLarge
	isLarge bool
	err     error
}

// lookupEntries is the number of entries that an iterator yields before it counts as a scan. A
// lookup of a few entries neither loads a bucket of a copy nor counts toward building a copy.
const lookupEntries = 4

// BySeq iterates in ledger order. Its cost depends on the entries that it yields. If opts.Only
// selects many entries, it also searches the seq index, which costs a few bytes per seq.
func (t *Table) BySeq(opts SeqOptions) *SeqIter {
	it := &SeqIter{opts: opts, next: max(opts.From, t.props.FirstSeq), end: t.props.LastSeq + 1}
	if !opts.Background {
		it.visits = tally.New(t.visits)
	}
	if opts.End > 0 {
		it.end = min(it.end, opts.End)
	}
	if opts.Subjects != nil && len(*opts.Subjects) > 0 && t.HasSubjectIndex() {
		it.t, it.isBySubject = t, true
		if opts.FirstOfSubject {
			it.isBySubject, it.err = it.findFirstPlaces()
		}
		if it.isBySubject || it.err != nil {
			it.isSorted = true
			return it
		}
	}
	if key, ok := opts.Only.singleKey(); ok {
		it.t, it.isByKey, it.isCached = t, true, true
		it.ahead.keysOnly = opts.KeysOnly
		it.versions, it.err = t.findVersions(key, it.next, it.end)
		return it
	}
	it.subset, it.err = t.resolve(opts.Only)
	if it.err != nil || it.next >= it.end {
		return it
	}
	it.isSorted = it.isWorthSorting(it.end - it.next)
	if it.isSorted {
		it.places, it.err = it.sortPlaces(it.next, it.end)
		it.visits.Add(int(it.entries))
	} else {
		it.copied = newCopyReader(opts.Copies, it.subset)
	}
	it.isCached, it.ahead.keysOnly = it.fitsInCache(), opts.KeysOnly
	return it
}

// Next moves to the next entry.
func (it *SeqIter) Next() bool {
	if it.err != nil {
		return false
	}
	seq, ordinal, ok := it.nextPlace()
	if !ok {
		return false
	}
	it.yielded++
	e := &it.entry
	if r := it.copied.find(seq, it.yielded > lookupEntries); r != nil {
		it.err = it.t.fillFromRecord(e, seq, r, &it.visits)
		it.stored, it.isLarge = r.storedValue(), r.isLarge()
	} else {
		it.err = it.readEntry(seq, ordinal)
	}
	if it.err != nil {
		return false
	}
	if it.opts.KeysOnly {
		e.Value = nil
	} else if it.isLarge && !it.opts.LeaveLarge {
		e.Value, it.err = it.Value()
	}
	return it.err == nil
}

// nextPlace returns the seq and ordinal of the next selected entry, or false at the end or after an
// error.
func (it *SeqIter) nextPlace() (seq, ordinal uint64, ok bool) {
	if it.isByKey {
		return it.nextVersion()
	}
	if it.isBySubject && len(it.places) == 0 && it.next < it.end {
		it.err = it.findSubjectPlaces()
	}
	if it.isSorted {
		if len(it.places) == 0 || it.err != nil {
			return 0, 0, false
		}
		p := it.places[0]
		it.places = it.places[1:]
		return it.t.props.FirstSeq + uint64(p>>32), uint64(uint32(p)), true
	}
	for it.next < it.end {
		seq = it.next
		it.next++
		ordinal, it.err = it.seqs.read(it.t, seq)
		if it.err != nil {
			break
		}
		if it.contains(ordinal) {
			return seq, ordinal, true
		}
		it.skipUnselected()
	}
	return 0, 0, false
}

// skipUnselected advances over the seqs of the current seq tile that are certainly not selected. It
// is the inner loop of a search, so it leaves the end of the tile and corrupt ordinals to nextPlace.
func (it *SeqIter) skipUnselected() {
	width, entries := it.t.seqs.itemBytes, it.t.props.Entries
	mask := uint32(1<<(8*width) - 1)
	rest := it.seqs.tile[(it.next-it.t.props.FirstSeq-it.seqs.at*seqTileWidth)*width:]
	next := it.next
	for ; next < it.end && len(rest) >= 4; next, rest = next+1, rest[width:] {
		if ordinal := uint64(le.Uint32(rest) & mask); ordinal >= entries || it.contains(ordinal) {
			break
		}
	}
	it.next = next
}

// readEntry loads an entry from its block, without a large value.
func (it *SeqIter) readEntry(seq, ordinal uint64) (err error) {
	t, e := it.t, &it.entry
	var cost uint64
	if ordinal < it.inBlock.first || ordinal >= it.inBlock.end {
		if cost, err = it.seekBlock(ordinal); err != nil {
			return err
		}
	}
	i := int(ordinal - it.inBlock.first)
	if got := it.b.seq(i); got != seq {
		offset := t.seqs.tileHandle((seq - t.props.FirstSeq) / seqTileWidth).Offset
		return t.corruptError(offset, fmt.Errorf("invalid seq index: a lookup of seq %d found seq %d", seq, got))
	}
	it.stored, it.isLarge = it.b.storedValue(i), it.b.isLarge(i)
	if err := t.fillEntry(e, it.b, i, it.isLarge, &it.keys, &it.visits); err != nil {
		return err
	}
	tile := ordinal / merkle.TileWidth
	switch {
	case t.isAbridged:
		// The tile is the only source of the hash, so it is worth caching whatever the table's size.
		e.Leaf, err = it.leaves.read(t, ordinal, true)
	case it.isCached || tile == it.leafTile:
		e.Leaf, err = it.leaves.read(t, ordinal, it.isCached)
	default:
		// Hashing one entry costs far less than reading a tile for it.
		e.Sum()
		e.Leaf, it.leafTile = e.LeafHash(), tile
	}
	if cost > 0 && !it.isBySubject && it.yielded > lookupEntries {
		it.copied.charge(seq, cost)
	}

	it.jumps.count(it.inBlock.first)
	if it.jumps.entries == jumpBatch {
		it.copied.chargeJumps(seq, it.jumps.jumps, jumpBatch)
		it.jumps.entries, it.jumps.jumps = 0, 0
	}
	return err
}

// seekBlock makes the block that contains ordinal current, and returns the cost of reading it.
func (it *SeqIter) seekBlock(ordinal uint64) (cost uint64, err error) {
	t := it.t
	at, err := t.blockOfOrdinal(ordinal, true)
	if err != nil {
		return 0, err
	}
	if it.isByKey || (it.opts.Only == nil && !it.isBySubject) {
		it.ahead.beforeRead(t, at) // effective for one key, or if the keys ascend with the seqs
	}
	b := t.cachedBlock(at)
	if b == nil {
		cost = t.missCost()
		if t.prefetcher != nil && t.prefetcher.IsPrefetched(int64(at.handle().Offset)) {
			cost = localMissCost
		}
		if b, err = t.readBlockInto(at, new(dataBlock)); err != nil {
			return 0, err
		}
		t.cache.put(t.cacheKey(at), cacheValue{block: b})
	}
	it.b = b
	it.inBlock.first, it.inBlock.end = at.p.ordinalRange(at.i)
	return cost, nil
}

// Value reads the value of the current entry.
func (it *SeqIter) Value() ([]byte, error) {
	if !it.isLarge {
		return it.stored, nil
	}
	large, _ := parseLarge(it.stored) // validated with its block
	return it.t.readLarge(large)
}

// Entry returns the current entry. The next move reuses the struct, but its slices stay valid.
func (it *SeqIter) Entry() *Entry { return &it.entry }

// Err returns the error that ended the iteration, if any.
func (it *SeqIter) Err() error { return it.err }
