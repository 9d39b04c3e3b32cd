package merkle

import (
	"crypto/sha256"
	"encoding"
	"encoding/binary"
	"hash"
)

// A Hasher computes the same hashes as sha256.Sum256, LeafHash and RootOf, but faster, for callers
// that compute millions. For a short message, sha256.Sum256 spends a third of its time copying and
// padding. A Hasher pads the message itself (FIPS 180-4 §5.1.1), passes whole blocks to
// crypto/sha256, and reads the hash from the digest's state. The zero Hasher is ready to use. It is
// not safe for concurrent use.
type Hasher struct {
	digest digest
	state  []byte
	tail   [4 * sha256.BlockSize]byte                 // the end of a message, with its padding
	nodes  *[TileWidth / 2][2 * sha256.BlockSize]byte // padded messages of interior nodes
}

type digest interface {
	hash.Hash
	encoding.BinaryAppender
}

const (
	// stateAt is the offset of the eight hash words in a digest's encoded state. Package hash keeps
	// that encoding compatible across Go versions.
	stateAt = len("sha\x03")
	// minPadding is the size of the terminator byte and the message's bit length.
	minPadding = 1 + 8
	nodeBytes  = 1 + 2*HashSize
)

// Sum is equivalent to sha256.Sum256.
func (h *Hasher) Sum(data []byte) Hash {
	whole := len(data) &^ (sha256.BlockSize - 1)
	return *h.hashBlocks(data[:whole], padMessage(h.tail[:], copy(h.tail[:], data[whole:]), len(data)))
}

// Leaf is equivalent to [LeafHash].
func (h *Hasher) Leaf(record []byte) Hash {
	if 1+len(record)+minPadding > len(h.tail) {
		return LeafHash(record)
	}
	h.tail[0] = leafPrefix
	n := 1 + copy(h.tail[1:], record)
	return *h.hashBlocks(nil, padMessage(h.tail[:], n, n))
}

// Root is equivalent to [RootOf].
func (h *Hasher) Root(leaves []Hash) Hash {
	n := len(leaves)
	if n < 2 {
		return RootOf(leaves)
	}
	if n > TileWidth || n&(n-1) != 0 {
		k := splitPoint(uint64(n))
		return NodeHash(h.Root(leaves[:k]), h.Root(leaves[k:]))
	}
	if h.nodes == nil {
		h.nodes = new([TileWidth / 2][2 * sha256.BlockSize]byte)
		for i := range h.nodes {
			h.nodes[i][0] = nodePrefix
			padMessage(h.nodes[i][:], nodeBytes, nodeBytes)
		}
	}
	for i := range leaves {
		h.setChild(i, leaves[i])
	}
	for n /= 2; n > 1; n /= 2 {
		for i := range n {
			h.setChild(i, *h.hashBlocks(nil, h.nodes[i][:]))
		}
	}
	return *h.hashBlocks(nil, h.nodes[0][:])
}

// setChild copies hash i of a level into the buffer from which the parent node is hashed.
func (h *Hasher) setChild(i int, child Hash) { *(*Hash)(h.nodes[i/2][1+i%2*HashSize:]) = child }

// hashBlocks hashes a padded message given in two parts. The result is valid until the next call.
func (h *Hasher) hashBlocks(head, tail []byte) *Hash {
	if h.digest == nil {
		h.digest = sha256.New().(digest) // guaranteed by its documentation
	}
	h.digest.Reset()
	if len(head) > 0 {
		h.digest.Write(head)
	}
	h.digest.Write(tail)
	h.state, _ = h.digest.AppendBinary(h.state[:0]) // never fails for SHA-256
	return (*Hash)(h.state[stateAt:])
}

// padMessage pads a message of total bytes whose last n bytes are at the start of b.
func padMessage(b []byte, n, total int) []byte {
	b = b[:(n+minPadding+sha256.BlockSize-1)&^(sha256.BlockSize-1)]
	clear(b[n:])
	b[n] = 0x80
	binary.BigEndian.PutUint64(b[len(b)-8:], uint64(total)*8)
	return b
}
