package merkle

import (
	"fmt"
	"slices"
)

// MultiProof returns one proof for the leaves at indexes in the tree of the first size leaves. The
// proof holds the roots of the largest subtrees that contain none of those leaves, from left to
// right, so a gap of n leaves costs at most 2·log2(n)+1 hashes. It returns ErrRange unless indexes
// is non-empty, strictly ascending and below size, and passes on errors from node.
func MultiProof(indexes []uint64, size uint64, node NodeFunc) ([]Hash, error) {
	return multiProof(indexes, size, func(lo, n uint64) (Hash, error) { return rangeRoot(lo, n, node) })
}

// A subtreeFunc returns the root of the subtree of the leaves [lo, lo+n).
type subtreeFunc func(lo, n uint64) (Hash, error)

func multiProof(indexes []uint64, size uint64, root subtreeFunc) ([]Hash, error) {
	if err := checkIndexes(indexes, size); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRange, err)
	}
	return appendMultiProof(make([]Hash, 0, multiProofLen(indexes, 0, size)), indexes, 0, size, root)
}

// appendMultiProof appends the proof for the subtree of the leaves [lo, lo+n), which contains all
// of indexes.
func appendMultiProof(proof []Hash, indexes []uint64, lo, n uint64, root subtreeFunc) ([]Hash, error) {
	switch uint64(len(indexes)) {
	case n:
		return proof, nil
	case 0:
		h, err := root(lo, n)
		return append(proof, h), err
	}
	k := splitPoint(n)
	left, _ := slices.BinarySearch(indexes, lo+k)
	proof, err := appendMultiProof(proof, indexes[:left], lo, k, root)
	if err != nil {
		return nil, err
	}
	return appendMultiProof(proof, indexes[left:], lo+k, n-k, root)
}

// VerifyMulti checks a proof from MultiProof: that each of leaves is at the corresponding index in
// the tree with the given size and root. As with VerifyInclusion, size and root must come from one
// trusted source. All errors wrap ErrVerify.
func VerifyMulti(leaves []Hash, indexes []uint64, size uint64, proof []Hash, root Hash) error {
	if len(leaves) != len(indexes) {
		return fmt.Errorf("%w: %d leaves for %d indexes", ErrVerify, len(leaves), len(indexes))
	}
	if err := checkIndexes(indexes, size); err != nil {
		return fmt.Errorf("%w: %w", ErrVerify, err)
	}
	if want := multiProofLen(indexes, 0, size); len(proof) != want {
		return fmt.Errorf("%w: proof of %d leaves has %d hashes, want %d", ErrVerify, len(leaves), len(proof), want)
	}
	// subtree consumes the leaves and proof hashes that lie in [lo, lo+n).
	var subtree func(indexes []uint64, lo, n uint64) Hash
	subtree = func(indexes []uint64, lo, n uint64) (h Hash) {
		switch uint64(len(indexes)) {
		case n:
			h, leaves = RootOf(leaves[:n]), leaves[n:]
			return h
		case 0:
			h, proof = proof[0], proof[1:]
			return h
		}
		k := splitPoint(n)
		left, _ := slices.BinarySearch(indexes, lo+k)
		return NodeHash(subtree(indexes[:left], lo, k), subtree(indexes[left:], lo+k, n-k))
	}
	if got := subtree(indexes, 0, size); got != root {
		return fmt.Errorf("%w: %d of %d leaves give root %s, not %s", ErrVerify, len(indexes), size, got, root)
	}
	return nil
}

// multiProofLen returns the number of hashes that appendMultiProof appends.
func multiProofLen(indexes []uint64, lo, n uint64) int {
	switch uint64(len(indexes)) {
	case n:
		return 0
	case 0:
		return 1
	}
	k := splitPoint(n)
	left, _ := slices.BinarySearch(indexes, lo+k)
	return multiProofLen(indexes[:left], lo, k) + multiProofLen(indexes[left:], lo+k, n-k)
}

// checkIndexes returns an error unless indexes is non-empty, strictly ascending and below size.
func checkIndexes(indexes []uint64, size uint64) error {
	if len(indexes) == 0 {
		return fmt.Errorf("no index is given for a tree of %d leaves", size)
	}
	for i, index := range indexes {
		if index >= size || (i > 0 && index <= indexes[i-1]) {
			return fmt.Errorf("index %d is out of order, or out of range for %d leaves", index, size)
		}
	}
	return nil
}
