package merkle

import (
	"errors"
	"fmt"
	"math/bits"
)

// ErrRange is returned by provers for an index or size outside the tree.
var ErrRange = errors.New("merkle: outside the tree")

// A NodeFunc returns the hash of the complete subtree over leaves [index<<level, (index+1)<<level).
// A proof requests only subtrees that lie entirely within its tree size, at most about 3·log2(size)
// of them. It requests them from the root downward, so the requests within one 256-leaf tile are
// consecutive.
type NodeFunc func(level uint, index uint64) (Hash, error)

// RootAt returns the root of the tree of the first size leaves. It fails only if the function node
// returns an error.
func RootAt(size uint64, node NodeFunc) (Hash, error) {
	if size == 0 {
		return EmptyRoot(), nil
	}
	return rangeRoot(0, size, node)
}

// rangeRoot returns MTH(D[lo:lo+n]) of RFC 6962 §2.1. n must be positive, and lo a multiple of the
// smallest power of two >= n. The range consists of one complete subtree per set bit of n, largest
// first, and they are combined from the right.
func rangeRoot(lo, n uint64, node NodeFunc) (Hash, error) {
	var root Hash
	for rest := n; rest != 0; rest &= rest - 1 {
		level := uint(bits.TrailingZeros64(rest))
		// rest has no bits below level, so this subtree ends at lo+rest, a multiple of its width.
		h, err := node(level, (lo+rest)>>level-1)
		if err != nil {
			return Hash{}, err
		}
		if rest == n {
			root = h
		} else {
			root = NodeHash(h, root)
		}
	}
	return root, nil
}

// InclusionProof returns the proof for the leaf at index in the tree of the first size leaves,
// ordered from leaf to root. This is PATH(index, D[size]) of RFC 6962 §2.1.1. It returns ErrRange
// unless index < size, and passes on errors from node.
func InclusionProof(index, size uint64, node NodeFunc) ([]Hash, error) {
	if index >= size {
		return nil, fmt.Errorf("%w: index %d is out of range for %d leaves", ErrRange, index, size)
	}
	return inclusionProof(index, size, node, func(from uint64) (Hash, error) { return rangeRoot(from, size-from, node) })
}

// inclusionProof implements InclusionProof for index < size. edge returns the root of the leaves
// from a given index to the end, and is called at most once.
func inclusionProof(index, size uint64, node NodeFunc, edge func(from uint64) (Hash, error)) ([]Hash, error) {
	inner, border := inclusionShape(index, size)
	proof := make([]Hash, inner+border)
	// This is the RFC's recursion, unrolled. [lo, lo+n) is the subtree that contains the leaf, and
	// each iteration splits it. The topmost sibling comes last in the proof, so the proof is filled
	// from the end.
	lo, n := uint64(0), size
	for at := len(proof) - 1; n > 1; at-- {
		k := splitPoint(n)
		level := uint(bits.TrailingZeros64(k))
		var err error
		switch {
		case index >= lo+k:
			proof[at], err = node(level, lo>>level)
			lo, n = lo+k, n-k
		case n == 2*k:
			proof[at], err = node(level, lo>>level+1)
			n = k
		default:
			proof[at], err = edge(lo + k)
			n = k
		}
		if err != nil {
			return nil, err
		}
	}
	return proof, nil
}

// ConsistencyProof returns the proof that the tree of size from is a prefix of the tree of size to.
// This is PROOF(from, D[to]) of RFC 6962 §2.1.2. The proof is empty if the two sizes are equal. It
// is also empty if from is 0, a case that the RFC leaves undefined, because every tree extends the
// empty tree. It returns ErrRange unless from <= to, and passes on errors from node.
func ConsistencyProof(from, to uint64, node NodeFunc) ([]Hash, error) {
	if from > to {
		return nil, fmt.Errorf("%w: cannot prove consistency from %d to %d leaves", ErrRange, from, to)
	}
	if from == 0 || from == to {
		return nil, nil
	}
	start, inner, border := consistencyShape(from, to)
	proof := make([]Hash, start+inner+border)
	// This is SUBPROOF(m, D[lo:lo+n], known), unrolled as in inclusionProof. The verifier knows the
	// old subtree's hash only if the descent never turns right, in which case that subtree is the
	// whole old tree.
	lo, n, known := uint64(0), to, true
	at := len(proof) - 1
	for ; from != lo+n; at-- {
		var err error
		if k := splitPoint(n); from <= lo+k {
			proof[at], err = rangeRoot(lo+k, n-k, node)
			n = k
		} else {
			proof[at], err = rangeRoot(lo, k, node)
			lo, n, known = lo+k, n-k, false
		}
		if err != nil {
			return nil, err
		}
	}
	if !known {
		h, err := rangeRoot(lo, n, node)
		if err != nil {
			return nil, err
		}
		proof[at] = h
	}
	return proof, nil
}

// inclusionShape returns the structure of the proof for index in a tree of size leaves, where index
// < size. The result inner counts the hashes below the point where the path joins the tree's right
// edge. Each is a left or right sibling according to the bits of index. The result border counts
// the hashes above that point, which are all left siblings.
func inclusionShape(index, size uint64) (inner, border int) {
	inner = bits.Len64(index ^ (size - 1))
	return inner, bits.OnesCount64(index >> inner)
}

// consistencyShape returns the structure of the proof between sizes from and to, where 0 < from <
// to. It is the path of the old tree's last leaf, starting at the largest complete subtree that
// ends with that leaf. The proof begins with that subtree's hash (start = 1). If the subtree is the
// whole old tree, the hash is omitted because the verifier already has that root (start = 0).
func consistencyShape(from, to uint64) (start, inner, border int) {
	inner, border = inclusionShape(from-1, to)
	inner -= bits.TrailingZeros64(from)
	if from&(from-1) != 0 {
		start = 1
	}
	return start, inner, border
}
