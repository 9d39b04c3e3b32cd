package sstable

import (
	"encoding/binary"
	"fmt"

	"github.com/FastFilter/xorfilter"
	"github.com/cespare/xxhash/v2"
)

// A keyFilter is a partition's binary fuse filter, with 8-bit fingerprints of the xxhash64 of each
// key. It uses about 9.5 bits per key and has a false positive rate of 1/256. A partition without a
// filter may contain any key.
//
//	seed u64 · segment length u32 · segment count u32 · fingerprints
type keyFilter struct {
	fuse *xorfilter.BinaryFuse[uint8] // nil if there is no filter
}

const filterHeaderLen = 16

// HashKey returns the hash used for filter lookups. A caller that searches many tables can compute
// it once and pass it in GetOptions.Hash.
func HashKey(key []byte) uint64 { return xxhash.Sum64(key) }

// A filterBuilder builds successive filters, reusing its memory.
type filterBuilder struct {
	hashes []uint64
	fuse   xorfilter.BinaryFuseBuilder
}

func (b *filterBuilder) add(key []byte) { b.hashes = append(b.hashes, HashKey(key)) }

func (b *filterBuilder) count() int { return len(b.hashes) }

// finish returns the filter for the added keys, or nil if there are none, and resets the builder.
func (b *filterBuilder) finish() []byte {
	defer func() { b.hashes = b.hashes[:0] }()
	if len(b.hashes) == 0 {
		return nil
	}
	// The builder tolerates duplicate hashes. Its seeds are fixed, so the filter depends only on
	// the keys.
	fuse, err := xorfilter.BuildBinaryFuse[uint8](&b.fuse, b.hashes)
	if err != nil {
		return nil // 100 seeds failed, which is astronomically unlikely; omitting the filter is still correct
	}
	for _, h := range b.hashes {
		if !fuse.Contains(h) {
			return nil
		}
	}
	dst := binary.LittleEndian.AppendUint64(nil, fuse.Seed)
	dst = binary.LittleEndian.AppendUint32(dst, fuse.SegmentLength)
	dst = binary.LittleEndian.AppendUint32(dst, fuse.SegmentCount)
	return append(dst, fuse.Fingerprints...)
}

// parseFilter decodes a filter and checks that lookups stay within the fingerprints. The filter
// retains b. The caller wraps errors in a *vfs.CorruptError.
func parseFilter(b []byte) (keyFilter, error) {
	if len(b) == 0 {
		return keyFilter{}, nil
	}
	if len(b) < filterHeaderLen {
		return keyFilter{}, fmt.Errorf("filter of %d bytes is truncated", len(b))
	}
	f := &xorfilter.BinaryFuse[uint8]{
		Seed:          binary.LittleEndian.Uint64(b),
		SegmentLength: binary.LittleEndian.Uint32(b[8:]),
		SegmentCount:  binary.LittleEndian.Uint32(b[12:]),
		Fingerprints:  b[filterHeaderLen:],
	}
	f.SegmentLengthMask = f.SegmentLength - 1
	f.SegmentCountLength = f.SegmentCount * f.SegmentLength
	// A key's three slots are in three consecutive segments, starting in one of the first
	// SegmentCount.
	if l, n := uint64(f.SegmentLength), uint64(f.SegmentCount); l == 0 || l&(l-1) != 0 || n == 0 ||
		(n+2)*l != uint64(len(f.Fingerprints)) {
		return keyFilter{}, fmt.Errorf("filter has an invalid layout: %d segments of length %d in %d bytes", n, l, len(b))
	}
	return keyFilter{f}, nil
}

// mayContain reports whether hash may be in the set. It has no false negatives.
func (f keyFilter) mayContain(hash uint64) bool { return f.fuse == nil || f.fuse.Contains(hash) }
