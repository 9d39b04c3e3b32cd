package sstable

import (
	"encoding/binary"
	"math/bits"
)

// A bloomFilter is a split-block Bloom filter of digests, with a false positive rate of about 0.2%.
// A lookup touches one cache line, which matters because every keyed write probes the filter of
// every segment with unexpired keys. Unlike a keyFilter, it can be built without holding its keys.
type bloomFilter []byte

const (
	bloomBlockBytes = 64
	bloomBitsPerKey = 14
)

func bloomBlocks(keys uint64) uint64 { return keys*bloomBitsPerKey/(8*bloomBlockBytes) + 1 }

// bloomBlockOf returns the number of the block for d in a filter of the given number of blocks.
func bloomBlockOf(d *Digest, blocks uint64) uint64 {
	i, _ := bits.Mul64(d.prefix(), blocks)
	return i
}

// block returns block i.
func (f bloomFilter) block(i uint64) *bloomBlock { return (*bloomBlock)(f[i*bloomBlockBytes:]) }

func (f bloomFilter) blockOf(d *Digest) *bloomBlock {
	return f.block(bloomBlockOf(d, uint64(len(f)/bloomBlockBytes)))
}

// A bloomBlock has eight words. The second half of a digest selects one bit in each.
type bloomBlock [bloomBlockBytes]byte

func (b *bloomBlock) add(d *Digest) {
	for word, selector := 0, binary.LittleEndian.Uint64(d[8:]); word < len(b); word, selector = word+8, selector>>6 {
		b[word+int(selector>>3&7)] |= 1 << (selector & 7)
	}
}

// mayContain reports whether d may be in the set. It has no false negatives.
func (b *bloomBlock) mayContain(d *Digest) bool {
	all := byte(1)
	for word, selector := 0, binary.LittleEndian.Uint64(d[8:]); word < len(b); word, selector = word+8, selector>>6 {
		all &= b[word+int(selector>>3&7)] >> (selector & 7)
	}
	return all != 0
}
