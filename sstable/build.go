package sstable

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// A blockBuilder accumulates the entries of one data block.
type blockBuilder struct {
	firstSeq  uint64 // first seq of the segment
	weight    int    // approximate encoded size without prefix compression
	groups    grouping
	seqs      []uint64
	times     []uint64
	kindOf    []uint64
	keys      []byte // full keys
	keyEnds   []uint64
	values    []byte
	valueEnds []uint64
	kinds     []kind
	// unordered indicates that the keys are not sorted, as with OpSegment entries, which are
	// ordered by seq. A group's first and last keys then do not determine its common prefix, so
	// prefix compression is disabled.
	unordered bool
}

func (b *blockBuilder) count() int { return len(b.seqs) }

// isFull reports whether another entry could exceed a format limit.
func (b *blockBuilder) isFull() bool {
	return b.count() == maxBlockEntries || len(b.kinds) == maxBlockKinds
}

// canAdd reports whether e belongs in this block, given a target encoded size. value is the number
// of bytes that e's value occupies in the block. canAdd returns false if the block has reached the
// target. It also returns false if e would exceed the target and would cost more here than in a new
// block. That happens when a dissimilar key shortens the shared prefixes.
//
// A block therefore exceeds the target by less than the size of its last entry plus 17 bytes per
// entry. 17 bytes is the most by which an entry's columns can exceed entryBytes.
func (b *blockBuilder) canAdd(e *Entry, value, target int) bool {
	alone := entryBytes + len(e.Key) + value
	if b.weight+alone <= target {
		return true
	}
	n, size := b.count(), b.weight-b.prefixSavings(&b.groups, b.count())
	if size >= target {
		return false
	}
	groups := b.groups
	groups.add(n, len(e.Key), commonPrefix(b.key(n-1), e.Key))
	with := b.weight + alone - b.prefixSavings(&groups, n+1)
	return with <= target || with <= size+alone
}

// entryBytes is the approximate size of one entry's columns.
const entryBytes = 8

// prefixSavings returns the number of bytes that prefix compression saves for n entries.
func (b *blockBuilder) prefixSavings(groups *grouping, n int) int {
	if b.unordered {
		return 0
	}
	_, saved := groups.bestShift(n)
	return max(saved, 0)
}

// add appends e. If large is nil, the value is stored inline; otherwise large is stored in its
// place.
func (b *blockBuilder) add(e *Entry, large *largeValue) {
	k := kind{flags: byte(e.Op), contentType: e.ContentType, principal: e.Principal}
	if large != nil {
		k.flags |= flagLarge
	}
	place := slices.Index(b.kinds, k)
	if place < 0 {
		place = len(b.kinds)
		b.kinds = append(b.kinds, k)
		b.weight += 3 + len(k.contentType) + len(k.principal)
	}
	values, shared := len(b.values), 0
	if n := b.count(); n > 0 {
		before := b.key(n - 1)
		shared = commonPrefix(before, e.Key)
		b.unordered = b.unordered || (shared < len(before) && (shared == len(e.Key) || before[shared] > e.Key[shared]))
	}
	b.groups.add(b.count(), len(e.Key), shared)
	b.seqs = append(b.seqs, e.Seq-b.firstSeq)
	b.times = append(b.times, uint64(e.Time))
	b.kindOf = append(b.kindOf, uint64(place))
	b.keys = append(b.keys, e.Key...)
	b.keyEnds = append(b.keyEnds, uint64(len(b.keys)))
	if large != nil {
		b.values = large.append(b.values)
	} else {
		b.values = append(b.values, e.Value...)
	}
	b.valueEnds = append(b.valueEnds, uint64(len(b.values)))
	b.weight += entryBytes + len(e.Key) + len(b.values) - values
}

func (b *blockBuilder) key(i int) []byte {
	at := uint64(0)
	if i > 0 {
		at = b.keyEnds[i-1]
	}
	return b.keys[at:b.keyEnds[i]]
}

// finish appends the encoded block to dst and resets the builder.
func (b *blockBuilder) finish(dst []byte) []byte {
	n, shift := b.count(), b.bestShift()
	keyLen, oneKeyLen := uniformLength(b.keyEnds)
	valueLen, oneValueLen := uniformLength(b.valueEnds)
	valueLen++
	if !oneKeyLen {
		keyLen = 0
	}
	if !oneValueLen {
		valueLen = 0
	}
	baseSeq, baseTime := b.rebaseColumns()

	dst = append(binary.AppendUvarint(dst, uint64(n)), byte(shift))
	dst = binary.AppendUvarint(dst, keyLen)
	dst = binary.AppendUvarint(dst, valueLen)
	dst = binary.AppendUvarint(dst, baseSeq)
	dst = binary.AppendVarint(dst, baseTime)
	widths := len(dst)
	dst = append(dst, make([]byte, 5)...)
	dst = b.appendKinds(dst)
	for i := 0; i < n; i += 1 << shift {
		p := b.groupPrefix(i, shift)
		dst = append(binary.AppendUvarint(dst, uint64(len(p))), p...)
	}
	suffixes := b.stripPrefixes(shift)
	columns := [5][]uint64{b.seqs, b.times, b.kindOf, b.keyEnds, b.valueEnds}
	if oneKeyLen {
		columns[3] = nil
	}
	if oneValueLen {
		columns[4] = nil
	}
	for c, values := range columns {
		width := byte(0)
		if len(values) > 0 {
			width = byte(bits.Len64(slices.Max(values))+7) / 8
		}
		dst[widths+c] = width
		for _, v := range values {
			var word [8]byte
			binary.LittleEndian.PutUint64(word[:], v)
			dst = append(dst, word[:width]...)
		}
	}
	dst = append(append(dst, suffixes...), b.values...)
	b.reset()
	return dst
}

func (b *blockBuilder) reset() {
	b.weight, b.groups, b.unordered = 0, grouping{}, false
	b.seqs, b.times, b.kindOf = b.seqs[:0], b.times[:0], b.kindOf[:0]
	b.keys, b.keyEnds = b.keys[:0], b.keyEnds[:0]
	b.values, b.valueEnds, b.kinds = b.values[:0], b.valueEnds[:0], b.kinds[:0]
}

// rebaseColumns makes seqs and times relative to their minimums, which it returns.
func (b *blockBuilder) rebaseColumns() (seq uint64, time int64) {
	if b.count() == 0 {
		return 0, 0
	}
	seq, time = slices.Min(b.seqs), int64(b.times[0])
	for _, t := range b.times {
		time = min(time, int64(t))
	}
	for i := range b.seqs {
		b.seqs[i] -= seq
		b.times[i] -= uint64(time)
	}
	return seq, time
}

func (b *blockBuilder) appendKinds(dst []byte) []byte {
	var strings []string
	place := func(s string) uint64 {
		if s == "" {
			return 0
		}
		if i := slices.Index(strings, s); i >= 0 {
			return uint64(i) + 1
		}
		strings = append(strings, s)
		return uint64(len(strings))
	}
	kinds := binary.AppendUvarint(nil, uint64(len(b.kinds)))
	for _, k := range b.kinds {
		kinds = append(kinds, k.flags)
		kinds = binary.AppendUvarint(kinds, place(k.contentType))
		kinds = binary.AppendUvarint(kinds, place(k.principal))
	}
	dst = binary.AppendUvarint(dst, uint64(len(strings)))
	for _, s := range strings {
		dst = append(append(dst, byte(len(s))), s...)
	}
	return append(dst, kinds...)
}

// groupPrefix returns the common key prefix of the group starting at entry i. Keys are sorted, so
// the first and last determine it.
func (b *blockBuilder) groupPrefix(i, shift int) []byte {
	if b.unordered {
		return nil
	}
	first, last := b.key(i), b.key(min(i+1<<shift, b.count())-1)
	return first[:commonPrefix(first, last)]
}

// bestShift returns the group shift that minimizes the size of the keys.
func (b *blockBuilder) bestShift() int {
	if b.unordered || b.count() == 0 {
		return maxGroupShift
	}
	shift, _ := b.groups.bestShift(b.count())
	return shift
}

// stripPrefixes removes the group prefixes from the keys and recomputes the key ends.
func (b *blockBuilder) stripPrefixes(shift int) []byte {
	out, at, cut := b.keys[:0], uint64(0), 0
	for i, end := range b.keyEnds {
		if i&(1<<shift-1) == 0 {
			// groupPrefix cannot be used here, because earlier ends have already been recomputed.
			last := b.keyEnds[min(i+1<<shift, len(b.keyEnds))-1]
			lastAt := at
			if n := min(i+1<<shift, len(b.keyEnds)); n-i > 1 {
				lastAt = b.keyEnds[n-2]
			}
			cut = 0
			if !b.unordered {
				cut = commonPrefix(b.keys[at:end], b.keys[lastAt:last])
			}
		}
		out = append(out, b.keys[int(at)+cut:end]...) // only moves bytes toward the front
		b.keyEnds[i] = uint64(len(out))
		at = end
	}
	return out
}

// uniformLength reports whether all items delimited by ends have the same length, and returns it.
func uniformLength(ends []uint64) (length uint64, ok bool) {
	if len(ends) == 0 {
		return 0, true
	}
	for i, end := range ends {
		if end != uint64(i+1)*ends[0] {
			return 0, false
		}
	}
	return ends[0], true
}

func commonPrefix(a, b []byte) int {
	n := min(len(a), len(b))
	i := 0
	for ; i+8 <= n; i += 8 {
		if x := binary.LittleEndian.Uint64(a[i:]) ^ binary.LittleEndian.Uint64(b[i:]); x != 0 {
			return i + bits.TrailingZeros64(x)/8
		}
	}
	for ; i < n; i++ {
		if a[i] != b[i] {
			break
		}
	}
	return i
}
