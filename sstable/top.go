package sstable

import (
	"encoding/binary"
	"fmt"
	"sort"

	"github.com/scribe-ledger/scribe/segfile"
)

// The top level of the index locates the partitions and selects the one to search. It is small,
// about 50 bytes per 8 MiB of data, and is always in memory.
//
//	count u32
//	per partition: end of its data blocks u64 · first ordinal u32 · data blocks u32
//	             · index length u32 · filter length u32 (0: no filter)
//	             · end of its separator u32 (top bit: it has a seq)
//	separators
//
// The partitions' blocks directly follow the seq tiles, each index followed by its filter. Lengths
// are those of the stored blocks. A partition's separator is that of its first data block. It is
// empty for the first partition of keys and all earlier ones.
const (
	topRecordLen = 28

	maxPartitionBlocks = 1024    // data blocks
	maxPartitionKeys   = 1 << 16 // distinct keys in one filter
	maxPartitionBytes  = 96 << 10
)

type partitionRef struct {
	indexBounds
	index  segfile.Handle
	filter segfile.Handle // Length is 0 if there is no filter
}

type topIndex struct {
	parts []partitionRef
	keyed int // first partition of puts and deletes, or len(parts) if there is none
	bytes uint64
}

// A topBuilder accumulates the top level as partitions are closed.
type topBuilder struct {
	records    []byte
	separators []byte
}

func (b *topBuilder) add(dataEnd, firstOrdinal uint64, blocks int, index, filter uint64, s separator) {
	le := binary.LittleEndian
	var hasSeq bool
	b.separators, hasSeq = s.append(b.separators)
	end := uint32(len(b.separators))
	if hasSeq {
		end |= separatorSeq
	}
	b.records = le.AppendUint64(b.records, dataEnd)
	for _, v := range [...]uint32{uint32(firstOrdinal), uint32(blocks), uint32(index), uint32(filter), end} {
		b.records = le.AppendUint32(b.records, v)
	}
}

func (b *topBuilder) finish() []byte {
	dst := binary.LittleEndian.AppendUint32(nil, uint32(len(b.records)/topRecordLen))
	return append(append(dst, b.records...), b.separators...)
}

// parseTop decodes and validates the top level. The index and filter blocks occupy [at, end), and
// the data blocks [0, dataEnd). The result retains b. The caller wraps errors in a
// *vfs.CorruptError.
func parseTop(b []byte, entries, segments, at, end, dataEnd uint64) (*topIndex, error) {
	if len(b) < 4 {
		return nil, fmt.Errorf("top index of %d bytes is truncated", len(b))
	}

	// The count is checked against the bytes present before it sizes an allocation.
	n := uint64(binary.LittleEndian.Uint32(b))
	if n == 0 || n > uint64(len(b)-4)/topRecordLen {
		return nil, fmt.Errorf("top index of %d partitions is invalid or does not fit in %d bytes", n, len(b))
	}

	records, separators := b[4:4+n*topRecordLen], b[4+n*topRecordLen:]
	t := &topIndex{parts: make([]partitionRef, n), keyed: int(n), bytes: end - at}
	le := binary.LittleEndian
	// A partition's data, index and separator each begin where the previous partition's end. data,
	// at and sepEnd are those three positions.
	var data, sepEnd uint64
	for i := range t.parts {
		p, r := &t.parts[i], records[i*topRecordLen:]
		p.dataAt, p.dataEnd = data, le.Uint64(r)
		p.first, p.blocks = uint64(le.Uint32(r[8:])), uint64(le.Uint32(r[12:]))
		p.index = segfile.Handle{Offset: at, Length: uint64(le.Uint32(r[16:]))}
		p.filter = segfile.Handle{Offset: at + p.index.Length, Length: uint64(le.Uint32(r[20:]))}
		sep := le.Uint32(r[24:])
		next := uint64(sep &^ separatorSeq)
		p.keyed = p.first >= segments

		isInOrder := (i == 0 && p.first == 0) || (i > 0 && p.first > t.parts[i-1].first)
		switch {
		case p.dataEnd <= data || p.dataEnd > dataEnd:
			return nil, fmt.Errorf("partition %d has an invalid data range, %d to %d; the data ends at %d", i, data, p.dataEnd, dataEnd)
		case !isInOrder || p.first >= entries:
			// byOrdinal needs ascending ordinals from 0 to find a partition for every entry.
			return nil, fmt.Errorf("partition %d begins at entry %d of %d, which is out of order or out of range", i, p.first, entries)
		case p.blocks == 0 || p.blocks > maxPartitionBlocks:
			return nil, fmt.Errorf("partition %d has an invalid count of %d blocks", i, p.blocks)
		case p.index.Length == 0 || p.index.Length > end-at || p.filter.Length > end-at-p.index.Length:
			return nil, fmt.Errorf("partition %d is out of bounds", i)
		case next < sepEnd || next > uint64(len(separators)) || (hasSeparatorSeq(sep) && next-sepEnd <= 8):
			// parseSeparator takes the last 8 bytes as the seq, and a key must precede them.
			return nil, fmt.Errorf("separator of partition %d ends at invalid offset %d", i, next)
		}
		p.separator = parseSeparator(separators[sepEnd:next], hasSeparatorSeq(sep))

		// The OpSegment entries come first in a table, and the puts and deletes must begin a new
		// partition. search ignores the partitions before t.keyed, so it would never find a key in
		// one of them.
		if p.keyed && t.keyed == int(n) {
			t.keyed = i
			if p.first != segments {
				return nil, fmt.Errorf("no partition begins with the first key")
			}
		}

		// search compares only the separators after the first partition of keys, and nextSeparator
		// takes an empty one for the end of the table.
		needsSeparator := i > t.keyed
		hasSeparator := len(p.separator.key) > 0
		if hasSeparator != needsSeparator {
			return nil, fmt.Errorf("separator of partition %d has an invalid length of %d bytes", i, next-sepEnd)
		}
		if needsSeparator {
			// Unordered separators would send search to the wrong partition, where a stored key
			// would appear to be absent.
			if last := t.parts[i-1].separator; !p.separator.isAfter(last.key, last.seq) {
				return nil, fmt.Errorf("separator of partition %d is out of order", i)
			}
			t.parts[i-1].nextSep = p.separator
		}

		if i > 0 {
			t.parts[i-1].end = p.first
		}
		data, sepEnd, at = p.dataEnd, next, at+p.index.Length+p.filter.Length
	}
	t.parts[n-1].end = entries

	// search requires a partition of keys if the table has any key.
	if segments < entries && t.keyed == int(n) {
		return nil, fmt.Errorf("top index has no partition for the %d entries that have keys", entries-segments)
	}
	// The partitions must account for every byte. Verify reads the data partition by partition, and
	// would not check bytes that belong to none.
	if at != end || data != dataEnd || sepEnd != uint64(len(separators)) {
		return nil, fmt.Errorf("top index is inconsistent: partitions end at %d (expected %d), and their data at %d (expected %d)", at, end, data, dataEnd)
	}
	return t, nil
}

// search returns the partition for (key, seq). The table must have at least one key.
func (t *topIndex) search(key []byte, seq uint64) int {
	lo, hi := t.keyed+1, len(t.parts)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if t.parts[mid].separator.isAfter(key, seq) {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	return lo - 1
}

// byOrdinal returns the partition that contains ordinal, which must be less than the number of
// entries.
func (t *topIndex) byOrdinal(ordinal uint64) int {
	return sort.Search(len(t.parts), func(i int) bool { return t.parts[i].first > ordinal }) - 1
}

// nextSeparator returns the separator of the block after block i, and reports whether there is one.
func (p *partition) nextSeparator(i int) (separator, bool) {
	if i+1 < p.count {
		return p.separatorAt(i + 1), true
	}
	return p.ref.nextSep, len(p.ref.nextSep.key) > 0
}

// A partition is a loaded index partition and its filter. It is immutable.
type partition struct {
	*blockIndex
	number int
	ref    *partitionRef
	filter keyFilter
	memory int
}

// separatorOf returns the separator of block i, taking the first block's from the top level.
func (p *partition) separatorOf(i int) separator {
	if i == 0 {
		return separator{p.ref.separator.key, p.ref.separator.seq}
	}
	return p.separatorAt(i)
}
