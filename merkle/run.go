package merkle

import "fmt"

// VerifyRun checks that leaves are at consecutive positions, starting at first, in the tree with
// the given size and root. It takes the inclusion proofs of the first and last leaves, verifies
// both, and uses them for the subtrees to the left and right of the run. As with VerifyInclusion,
// size and root must come from one trusted source. All errors wrap ErrVerify.
func VerifyRun(leaves []Hash, first, size uint64, firstProof, lastProof []Hash, root Hash) error {
	n := uint64(len(leaves))
	if n == 0 || first >= size || n > size-first {
		return fmt.Errorf("%w: run of %d leaves at index %d does not fit in %d leaves", ErrVerify, n, first, size)
	}
	if err := VerifyInclusion(leaves[0], first, size, firstProof, root); err != nil {
		return err
	}
	if err := VerifyInclusion(leaves[n-1], first+n-1, size, lastProof, root); err != nil {
		return err
	}
	// A subtree entirely outside the run is a sibling on the path of the nearer end, so its hash is
	// in that proof.
	var subtree func(lo, width uint64, depth int) Hash
	subtree = func(lo, width uint64, depth int) Hash {
		switch {
		case lo+width <= first:
			return firstProof[len(firstProof)-depth]
		case lo >= first+n:
			return lastProof[len(lastProof)-depth]
		case lo >= first && lo+width <= first+n:
			return RootOf(leaves[lo-first : lo-first+width])
		}
		k := splitPoint(width)
		return NodeHash(subtree(lo, k, depth+1), subtree(lo+k, width-k, depth+1))
	}
	if got := subtree(0, size, 0); got != root {
		return fmt.Errorf("%w: run of %d leaves at index %d of %d gives root %s, not %s", ErrVerify, n, first, size, got, root)
	}
	return nil
}
