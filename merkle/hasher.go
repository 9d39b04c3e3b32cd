package merkle

import (
	"crypto/sha256"
	"encoding"
	"encoding/binary"
	"hash"
)

// Hasher computes the same hashes as sha256.Sum256, LeafHash and RootOf, for callers that compute millions. A third of the time of
// sha256.Sum256 of a short message goes into copies and padding. A Hasher pads the message itself (FIPS 180-4 §5.1.1) and gives
// crypto/sha256 whole blocks, after which the digest's state is the hash. The zero Hasher is ready, and is for one goroutine.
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
	// stateAt is where the eight words stand in a digest's encoded state, which package hash keeps compatible between versions of Go.
	stateAt = len("sha\x03")
	// minPadding is the byte that ends a message, and its length in bits.
	minPadding = 1 + 8
	nodeBytes  = 1 + 2*HashSize
)

// Sum is sha256.Sum256.
func (h *Hasher) Sum(data []byte) Hash {
	whole := len(data) &^ (sha256.BlockSize - 1)
	return *h.blocks(data[:whole], pad(h.tail[:], copy(h.tail[:], data[whole:]), len(data)))
}

// Leaf is LeafHash.
func (h *Hasher) Leaf(record []byte) Hash {
	if 1+len(record)+minPadding > len(h.tail) {
		return LeafHash(record)
	}
	h.tail[0] = leafPrefix
	n := 1 + copy(h.tail[1:], record)
	return *h.blocks(nil, pad(h.tail[:], n, n))
}

// Root is RootOf.
func (h *Hasher) Root(leaves []Hash) Hash {
	n := len(leaves)
	if n < 2 {
		return RootOf(leaves)
	}
	if n > TileWidth || n&(n-1) != 0 {
		k := split(uint64(n))
		return NodeHash(h.Root(leaves[:k]), h.Root(leaves[k:]))
	}
	if h.nodes == nil {
		h.nodes = new([TileWidth / 2][2 * sha256.BlockSize]byte)
		for i := range h.nodes {
			h.nodes[i][0] = nodePrefix
			pad(h.nodes[i][:], nodeBytes, nodeBytes)
		}
	}
	for i := range leaves {
		h.setChild(i, leaves[i])
	}
	for n /= 2; n > 1; n /= 2 {
		for i := range n {
			h.setChild(i, *h.blocks(nil, h.nodes[i][:]))
		}
	}
	return *h.blocks(nil, h.nodes[0][:])
}

// setChild puts hash i of a level into the message of its parent.
func (h *Hasher) setChild(i int, child Hash) { *(*Hash)(h.nodes[i/2][1+i%2*HashSize:]) = child }

// blocks hashes a padded message in two parts. The result is valid until the next call.
func (h *Hasher) blocks(head, tail []byte) *Hash {
	if h.digest == nil {
		h.digest = sha256.New().(digest) // as its documentation promises
	}
	h.digest.Reset()
	if len(head) > 0 {
		h.digest.Write(head)
	}
	h.digest.Write(tail)
	h.state, _ = h.digest.AppendBinary(h.state[:0]) // SHA-256 has no error
	return (*Hash)(h.state[stateAt:])
}

// pad pads a message of total bytes whose last n stand at the beginning of b.
func pad(b []byte, n, total int) []byte {
	b = b[:(n+minPadding+sha256.BlockSize-1)&^(sha256.BlockSize-1)]
	clear(b[n:])
	b[n] = 0x80
	binary.BigEndian.PutUint64(b[len(b)-8:], uint64(total)*8)
	return b
}
