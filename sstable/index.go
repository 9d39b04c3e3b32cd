package sstable

import (
	"encoding/binary"
	"fmt"
	"math"
	"sort"

	"github.com/scribe-ledger/scribe/segfile"
)

// The index maps a (key, seq) or an ordinal to one data block. It has two levels. A partition
// indexes several hundred consecutive data blocks and has a filter for their keys, and the top
// level (topIndex) selects the partition. A partition contains either only OpSegment blocks or
// none.
//
//	count u32
//	per block: offset u64 · stored length u32 (top bit: the separator has a seq)
//	         · first ordinal u32 · end of the separator within the separators u32
//	separators: per block a key, followed by a seq u64 if the top bit is set
//
// The separator of block i sorts after the last entry of block i-1 and at or before the first entry
// of block i, by ascending key and descending seq. If the two keys differ, the separator is the
// shortest prefix of the new key that distinguishes them, and sorts before all versions of that
// key. If one key's versions span the boundary, the separator is that key with the last seq of
// block i-1 minus one. Every (key, seq) therefore maps to exactly one block. The separator of a
// partition's first block is stored in the top level and is empty here. OpSegment blocks have empty
// separators.
const (
	indexRecordLen = 20
	separatorSeq   = 1 << 31
)

// An indexBuilder accumulates one partition as its blocks are written.
type indexBuilder struct {
	records    []byte
	separators []byte
}

func (b *indexBuilder) count() int { return len(b.records) / indexRecordLen }

func (b *indexBuilder) size() int { return 4 + len(b.records) + len(b.separators) }

func (b *indexBuilder) add(h segfile.Handle, ordinal uint64, s separator) {
	length := uint32(h.Length)
	var hasSeq bool
	if b.separators, hasSeq = s.append(b.separators); hasSeq {
		length |= separatorSeq
	}
	b.records = binary.LittleEndian.AppendUint64(b.records, h.Offset)
	b.records = binary.LittleEndian.AppendUint32(b.records, length)
	b.records = binary.LittleEndian.AppendUint32(b.records, uint32(ordinal))
	b.records = binary.LittleEndian.AppendUint32(b.records, uint32(len(b.separators)))
}

// finish returns the encoded partition and resets the builder.
func (b *indexBuilder) finish() []byte {
	dst := binary.LittleEndian.AppendUint32(make([]byte, 0, b.size()), uint32(b.count()))
	dst = append(append(dst, b.records...), b.separators...)
	b.records, b.separators = b.records[:0], b.separators[:0]
	return dst
}

// A blockIndex is the index of one partition. It is immutable and is searched in its encoded form.
type blockIndex struct {
	count      int
	end        uint64 // ordinal after its last entry
	records    []byte
	separators []byte
}

// indexBounds is the top level's description of a partition.
type indexBounds struct {
	first, end      uint64 // ordinals
	blocks          uint64
	dataAt, dataEnd uint64 // file range of its data blocks
	// separators of its first block and of the block after its last; nextSep is empty at the end
	separator, nextSep separator
	keyed              bool // holds puts and deletes, not OpSegment entries
}

// parseIndex decodes a partition and validates its ranges and order. The result retains b. The
// caller wraps errors in a *vfs.CorruptError.
func parseIndex(b []byte, in *indexBounds) (*blockIndex, error) {
	// The count must match the top level's and fit in b, or slicing the records would panic.
	if len(b) < 4 || uint64(binary.LittleEndian.Uint32(b)) != in.blocks || in.blocks == 0 ||
		in.blocks > uint64(len(b)-4)/indexRecordLen {
		return nil, fmt.Errorf("index partition of %d bytes does not hold the expected %d blocks", len(b), in.blocks)
	}

	n := 4 + in.blocks*indexRecordLen
	ix := &blockIndex{count: int(in.blocks), end: in.end, records: b[4:n], separators: b[n:]}
	end, sepEnd, lastSep := in.dataAt, uint32(0), in.separator
	for i := range ix.count {
		// Blocks must not overlap, because the cache identifies a block by its offset. Gaps are
		// allowed: large values are stored before their block.
		h, sepLen := ix.blockHandle(i), int64(ix.separatorEnd(i))-int64(sepEnd)
		if h.Offset < end || h.Offset > in.dataEnd || h.Length > in.dataEnd-h.Offset || h.Length == 0 {
			return nil, fmt.Errorf("block %d at %d, %d bytes, is out of bounds or order", i, h.Offset, h.Length)
		}
		end = h.Offset + h.Length

		// byOrdinal needs ascending ordinals that begin with the partition's first.
		ord := ix.firstOrdinal(i)
		isInOrder := (i == 0 && ord == in.first) || (i > 0 && ord > ix.firstOrdinal(i-1))
		if !isInOrder || ord >= in.end {
			return nil, fmt.Errorf("block %d begins at entry %d, which is out of order or outside [%d, %d)", i, ord, in.first, in.end)
		}

		// The first block's separator is in the top level, and OpSegment blocks have none. All
		// others need a key, in addition to the 8 bytes of a seq if they have one. separatorAt
		// relies on these bounds.
		empty := i == 0 || !in.keyed
		if sepLen < 0 || uint64(ix.separatorEnd(i)) > uint64(len(ix.separators)) ||
			(ix.hasSeq(i) && sepLen <= 8) || empty != (sepLen == 0) {
			return nil, fmt.Errorf("separator of block %d has an invalid length of %d bytes", i, sepLen)
		}
		sepEnd = ix.separatorEnd(i)
		if empty {
			continue
		}

		// Unordered separators would send search to the wrong block, where a stored key would
		// appear to be absent.
		sep := ix.separatorAt(i)
		if !sep.isAfter(lastSep.key, lastSep.seq) {
			return nil, fmt.Errorf("separator of block %d is out of order", i)
		}
		lastSep = sep
	}

	switch {
	case uint64(sepEnd) != uint64(len(ix.separators)):
		return nil, fmt.Errorf("index has %d bytes after its last separator", len(ix.separators)-int(sepEnd))
	case end != in.dataEnd:
		// Large values precede their block, so bytes after the last block would belong to no entry.
		return nil, fmt.Errorf("indexed blocks end at %d, but the partition's data ends at %d", end, in.dataEnd)
	case in.keyed && len(in.nextSep.key) > 0 && !in.nextSep.isAfter(lastSep.key, lastSep.seq):
		// The top level would send searches for the last block's keys to the next partition.
		return nil, fmt.Errorf("the partition's last separator does not precede the next partition's first")
	}
	return ix, nil
}

func (ix *blockIndex) uint32At(i, at int) uint32 {
	return binary.LittleEndian.Uint32(ix.records[i*indexRecordLen+at:])
}

func (ix *blockIndex) blockHandle(i int) segfile.Handle {
	return segfile.Handle{
		Offset: binary.LittleEndian.Uint64(ix.records[i*indexRecordLen:]),
		Length: uint64(ix.uint32At(i, 8) &^ separatorSeq),
	}
}

func (ix *blockIndex) hasSeq(i int) bool { return ix.uint32At(i, 8)&separatorSeq != 0 }

func (ix *blockIndex) firstOrdinal(i int) uint64 { return uint64(ix.uint32At(i, 12)) }

func (ix *blockIndex) separatorEnd(i int) uint32 { return ix.uint32At(i, 16) }

// ordinalRange returns the ordinals [first, end) of block i.
func (ix *blockIndex) ordinalRange(i int) (first, end uint64) {
	if i+1 == ix.count {
		return ix.firstOrdinal(i), ix.end
	}
	return ix.firstOrdinal(i), ix.firstOrdinal(i + 1)
}

func (ix *blockIndex) separatorAt(i int) separator {
	var start uint32
	if i > 0 {
		start = ix.separatorEnd(i - 1)
	}
	return parseSeparator(ix.separators[start:ix.separatorEnd(i)], ix.hasSeq(i))
}

// search returns the block for (key, seq), which must belong to the partition.
func (ix *blockIndex) search(key []byte, seq uint64) int {
	lo, hi := 1, ix.count // find the first block whose separator is after (key, seq)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if s := ix.separatorAt(mid); s.isAfter(key, seq) {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	return lo - 1
}

// byOrdinal returns the block that contains ordinal, which must be in the partition.
func (ix *blockIndex) byOrdinal(ordinal uint64) int {
	return sort.Search(ix.count, func(i int) bool { return ix.firstOrdinal(i) > ordinal }) - 1
}

// hasSeparatorSeq reports whether a top-level separator end has the flag for a seq.
func hasSeparatorSeq(end uint32) bool { return end&separatorSeq != 0 }

func parseSeparator(b []byte, hasSeq bool) separator {
	if hasSeq {
		n := len(b) - 8
		return separator{b[:n:n], binary.LittleEndian.Uint64(b[n:])}
	}
	return separator{b, math.MaxUint64}
}
