package tlog

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/scribe-ledger/scribe/merkle"
)

// MaxTreeSize is the largest size that UnmarshalFrontier accepts. It is far beyond any ledger and
// ensures that appending cannot overflow.
const MaxTreeSize = 1 << 62

// MaxFrontierBytes is the maximum length of an encoded frontier.
const MaxFrontierBytes = 8 + 62*merkle.HashSize

// A Frontier is the right edge of a tree, also known as its compact range: the roots of its maximal
// complete subtrees, one per set bit of the size. It suffices to append leaves and compute the
// root.
//
// The zero Frontier is the empty tree. It is a plain 2 KiB value that can be copied by assignment.
type Frontier struct {
	size  uint64
	nodes [64]merkle.Hash // for each set bit l of size, the root of the complete subtree of 2^l leaves
}

// Size returns the number of leaves.
func (f *Frontier) Size() uint64 { return f.size }

// Append adds a leaf. It computes one NodeHash on average and at most log2(size).
func (f *Frontier) Append(leaf merkle.Hash) { f.appendNode(0, leaf, nil) }

// AppendLeaves adds leaves and returns the hashes of the tiles that they complete, which are nodes
// at level merkle.TileHeight.
func (f *Frontier) AppendLeaves(leaves []merkle.Hash) (tiles []merkle.Hash) {
	for _, leaf := range leaves {
		tile := f.appendNode(0, leaf, nil)
		if f.size%merkle.TileWidth == 0 {
			tiles = append(tiles, tile)
		}
	}
	return tiles
}

// AppendSubtree adds a complete subtree of 2^level leaves, given its root. The current size must be
// a multiple of 2^level.
func (f *Frontier) AppendSubtree(level uint, root merkle.Hash) {
	if f.size&(1<<level-1) != 0 {
		panic("tlog: appended subtree is not aligned with the tree size")
	}
	f.appendNode(level, root, nil)
}

// appendNode adds a complete subtree and returns the hash of any tile that it completes. Unless kept
// is nil, it stores the new nodes below that tile's hash in kept.
func (f *Frontier) appendNode(level uint, node merkle.Hash, kept *tileNodes) (tile merkle.Hash) {
	// This is binary addition: each carry joins two subtrees.
	added := uint64(1) << level
	for {
		index := f.size >> level
		if level == merkle.TileHeight {
			tile = node
		}
		if level < merkle.TileHeight && kept != nil {
			*kept.at(level, index) = node
		}
		hasLeftSibling := index%2 == 1
		if !hasLeftSibling {
			break
		}
		node = merkle.NodeHash(f.nodes[level], node)
		level++
	}
	f.nodes[level] = node
	f.size += added
	return tile
}

// Root returns the root of the tree.
func (f *Frontier) Root() merkle.Hash {
	// RootAt fails only if the NodeFunc does, and it requests only the subtrees of the set bits.
	root, _ := merkle.RootAt(f.size, func(level uint, _ uint64) (merkle.Hash, error) { return f.nodes[level], nil })
	return root
}

// Clone returns an independent copy.
func (f *Frontier) Clone() *Frontier {
	c := *f
	return &c
}

// Marshal returns the binary encoding of f: the size as a big-endian u64, then the nodes from left
// to right, largest subtree first.
func (f *Frontier) Marshal() []byte {
	dst := make([]byte, 0, 8+bits.OnesCount64(f.size)*merkle.HashSize)
	dst = binary.BigEndian.AppendUint64(dst, f.size)
	for rest := f.size; rest != 0; {
		level := bits.Len64(rest) - 1
		dst = append(dst, f.nodes[level][:]...)
		rest &^= 1 << level
	}
	return dst
}

// UnmarshalFrontier decodes the frontier that occupies all of b. It returns ErrMalformed if the
// size exceeds MaxTreeSize or there is not exactly one node per set bit of the size.
func UnmarshalFrontier(b []byte) (*Frontier, error) {
	if len(b) < 8 {
		return nil, fmt.Errorf("%w: frontier of %d bytes is truncated", ErrMalformed, len(b))
	}
	size, nodes := binary.BigEndian.Uint64(b), b[8:]
	if size > MaxTreeSize {
		return nil, fmt.Errorf("%w: frontier of %d leaves is too large", ErrMalformed, size)
	}
	if want := bits.OnesCount64(size) * merkle.HashSize; len(nodes) != want {
		return nil, fmt.Errorf("%w: frontier of %d leaves with %d bytes of nodes, want %d",
			ErrMalformed, size, len(nodes), want)
	}
	f := &Frontier{size: size}
	for rest := size; rest != 0; {
		level := bits.Len64(rest) - 1
		nodes = nodes[copy(f.nodes[level][:], nodes):]
		rest &^= 1 << level
	}
	return f, nil
}
