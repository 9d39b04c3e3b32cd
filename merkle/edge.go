package merkle

import (
	"fmt"
	"math/bits"
)

// An Edge is the right edge of a tree of a given size, which all proofs in that tree share. A proof
// built from it requests one complete node per level and computes no hashes. An Edge is immutable
// and safe for concurrent use.
type Edge struct {
	size uint64
	// for each set bit l of size: the root of the subtree of 2^l leaves and everything to its right
	roots [64]Hash
}

// NewEdge computes the edge of the tree of the first size leaves. It fails only if the function
// node returns an error.
func NewEdge(size uint64, node NodeFunc) (*Edge, error) {
	e := &Edge{size: size}
	var root Hash
	for rest := size; rest != 0; rest &= rest - 1 {
		level := uint(bits.TrailingZeros64(rest))
		h, err := node(level, rest>>level-1) // see rangeRoot
		if err != nil {
			return nil, err
		}
		if rest == size {
			root = h
		} else {
			root = NodeHash(h, root)
		}
		e.roots[level] = root
	}
	return e, nil
}

// Size returns the number of leaves.
func (e *Edge) Size() uint64 { return e.size }

// Root returns the root of the tree.
func (e *Edge) Root() Hash {
	if e.size == 0 {
		return EmptyRoot()
	}
	return e.roots[bits.Len64(e.size)-1]
}

// MultiProof is like the [MultiProof] function for this tree.
func (e *Edge) MultiProof(indexes []uint64, node NodeFunc) ([]Hash, error) {
	return multiProof(indexes, e.size, func(lo, n uint64) (Hash, error) {
		level := bits.Len64(n) - 1
		isStored := lo+n == e.size && e.size&(1<<level) != 0
		if isStored {
			return e.roots[level], nil
		}
		return rangeRoot(lo, n, node)
	})
}

// InclusionProof is like the [InclusionProof] function for this tree.
func (e *Edge) InclusionProof(index uint64, node NodeFunc) ([]Hash, error) {
	if index >= e.size {
		return nil, fmt.Errorf("%w: index %d is out of range for %d leaves", ErrRange, index, e.size)
	}
	return inclusionProof(index, e.size, node, func(from uint64) (Hash, error) {
		return e.roots[bits.Len64(e.size-from)-1], nil
	})
}
