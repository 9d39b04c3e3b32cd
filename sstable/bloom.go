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

// blockOf returns the block of d, and the bits that select one bit in each of its 8-byte words.
func (f bloomFilter) blockOf(d *Digest) (block *[bloomBlockBytes]byte, selector uint64) {
	i, _ := bits.Mul64(d.prefix(), uint64(len(f)/bloomBlockBytes))
	return (*[bloomBlockBytes]byte)(f[i*bloomBlockBytes:]), binary.LittleEndian.Uint64(d[8:])
}

func (f bloomFilter) add(d *Digest) {
	block, selector := f.blockOf(d)
	for word := 0; word < bloomBlockBytes; word, selector = word+8, selector>>6 {
		block[word+int(selector>>3&7)] |= 1 << (selector & 7)
	}
}

// mayContain reports whether d may be in the set. It has no false negatives.
func (f bloomFilter) mayContain(d *Digest) bool {
	block, selector := f.blockOf(d)
	all := byte(1)
	for word := 0; word < bloomBlockBytes; word, selector = word+8, selector>>6 {
		all &= block[word+int(selector>>3&7)] >> (selector & 7)
	}
	return all != 0
}
