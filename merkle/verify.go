package merkle

import (
	"errors"
	"fmt"
	"math/bits"
)

// ErrVerify is wrapped by the error for every proof that does not verify.
var ErrVerify = errors.New("merkle: proof does not verify")

// VerifyInclusion checks that leaf is at index in the tree with the given size and root (RFC 9162
// §2.1.3.2). size and root must come from one trusted checkpoint. All errors wrap ErrVerify.
func VerifyInclusion(leaf Hash, index, size uint64, proof []Hash, root Hash) error {
	if index >= size {
		return fmt.Errorf("%w: index %d is out of range for %d leaves", ErrVerify, index, size)
	}
	inner, border := inclusionShape(index, size)
	if want := inner + border; len(proof) != want {
		return fmt.Errorf("%w: got %d hashes, but index %d of %d leaves needs %d", ErrVerify, len(proof), index, size, want)
	}
	h := leaf
	for i, p := range proof {
		if i < inner && index>>i&1 == 0 {
			h = NodeHash(h, p)
		} else {
			h = NodeHash(p, h)
		}
	}
	if h != root {
		return fmt.Errorf("%w: index %d of %d leaves gives root %s, not %s", ErrVerify, index, size, h, root)
	}
	return nil
}

// VerifyConsistency checks that the tree with size from and root fromRoot is a prefix of the tree
// with size to and root toRoot (RFC 9162 §2.1.4.2). If from is 0, the proof must be empty, fromRoot
// must be EmptyRoot, and toRoot is not checked unless to is 0 too. All errors wrap ErrVerify.
func VerifyConsistency(from, to uint64, fromRoot, toRoot Hash, proof []Hash) error {
	if from > to {
		return fmt.Errorf("%w: a tree cannot shrink from %d to %d leaves", ErrVerify, from, to)
	}

	// The empty tree is a prefix of every tree, and every tree is a prefix of itself. These cases
	// have no path, so the roots are compared directly. Two roots for one size are a fork.
	if from == 0 && fromRoot != EmptyRoot() {
		return fmt.Errorf("%w: %s is not the root of the empty tree", ErrVerify, fromRoot)
	}
	if from == to && fromRoot != toRoot {
		return fmt.Errorf("%w: two different roots at %d leaves, %s and %s", ErrVerify, from, fromRoot, toRoot)
	}
	if from == 0 || from == to {
		if len(proof) != 0 {
			return fmt.Errorf("%w: got %d hashes, but a proof from %d to %d leaves needs none", ErrVerify, len(proof), from, to)
		}
		return nil
	}

	// The sizes determine the length of the path. With another length, the path could end at a
	// subtree or above the root, and match the roots of trees that have other sizes.
	start, inner, border := consistencyShape(from, to)
	if want := start + inner + border; len(proof) != want {
		return fmt.Errorf("%w: got %d hashes, but a proof from %d to %d leaves needs %d", ErrVerify, len(proof), from, to, want)
	}

	// Both trees contain the proof's first subtree and every left sibling. Right siblings are only
	// in the new tree. If from is a power of two, that subtree is the whole old tree, and the proof
	// omits its hash (start is 0).
	oldHash := fromRoot
	if start == 1 {
		oldHash = proof[0]
	}
	newHash := oldHash
	path := (from - 1) >> bits.TrailingZeros64(from)
	for i, p := range proof[start:] {
		if i < inner && path>>i&1 == 0 {
			newHash = NodeHash(newHash, p)
		} else {
			oldHash, newHash = NodeHash(p, oldHash), NodeHash(p, newHash)
		}
	}

	// The old root binds the shared hashes to the old tree's leaves. The new root then shows that
	// the new tree has kept them. Either check alone would accept a rewritten history.
	if oldHash != fromRoot {
		return fmt.Errorf("%w: %d of %d leaves give root %s, not %s", ErrVerify, from, to, oldHash, fromRoot)
	}
	if newHash != toRoot {
		return fmt.Errorf("%w: %d leaves give root %s, not %s", ErrVerify, to, newHash, toRoot)
	}
	return nil
}
