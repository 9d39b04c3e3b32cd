package merkle

import (
	"crypto/sha256"
	"math/bits"
)

// Domain separation prefixes (RFC 6962 §2.1), which prevent confusing a leaf with an interior node.
const (
	leafPrefix = 0x00
	nodePrefix = 0x01
)

// LeafHash returns the hash of a leaf, SHA-256(0x00 || record), as defined in RFC 6962 §2.1.
func LeafHash(record []byte) Hash {
	// Most records fit. One Sum256 of a stack buffer is faster than a hash.Hash and does not
	// allocate.
	var buf [512]byte
	if len(record) < len(buf) {
		buf[0] = leafPrefix
		n := copy(buf[1:], record)
		return sha256.Sum256(buf[:1+n])
	}
	h := sha256.New()
	h.Write([]byte{leafPrefix})
	h.Write(record)
	var sum Hash
	h.Sum(sum[:0])
	return sum
}

// NodeHash returns the hash of an interior node, SHA-256(0x01 || left || right), as defined in RFC
// 6962 §2.1.
func NodeHash(left, right Hash) Hash {
	var buf [1 + 2*HashSize]byte
	buf[0] = nodePrefix
	copy(buf[1:], left[:])
	copy(buf[1+HashSize:], right[:])
	return sha256.Sum256(buf[:])
}

// EmptyRoot returns the root of the empty tree, which is the SHA-256 of the empty string (RFC 6962
// §2.1).
func EmptyRoot() Hash { return sha256.Sum256(nil) }

// RootOf returns the root of the tree with the given leaves (MTH in RFC 6962 §2.1).
func RootOf(leaves []Hash) Hash {
	if len(leaves) == 0 {
		return EmptyRoot()
	}
	if len(leaves) == 1 {
		return leaves[0]
	}
	if len(leaves) == TileWidth {
		return rootOfTile((*[TileWidth]Hash)(leaves))
	}
	k := splitPoint(uint64(len(leaves)))
	return NodeHash(RootOf(leaves[:k]), RootOf(leaves[k:]))
}

// rootOfTile is a non-recursive RootOf for the common case of a full tile.
func rootOfTile(leaves *[TileWidth]Hash) Hash {
	var nodes [TileWidth / 2]Hash
	var buf [1 + 2*HashSize]byte
	buf[0] = nodePrefix
	for i := range nodes {
		copy(buf[1:], leaves[2*i][:])
		copy(buf[1+HashSize:], leaves[2*i+1][:])
		nodes[i] = sha256.Sum256(buf[:])
	}
	for n := len(nodes) / 2; n > 0; n /= 2 {
		for i := range n {
			copy(buf[1:], nodes[2*i][:])
			copy(buf[1+HashSize:], nodes[2*i+1][:])
			nodes[i] = sha256.Sum256(buf[:])
		}
	}
	return nodes[0]
}

// splitPoint returns the largest power of two less than n, where RFC 6962 §2.1 divides n leaves. n
// must be greater than 1.
func splitPoint(n uint64) uint64 { return 1 << (bits.Len64(n-1) - 1) }
