package prove

import (
	"math/bits"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
)

// proveInShares returns the multi-proof of ascending ordinals. For a local segment, each leaf tile is
// a read of the file, so it divides the tiles among goroutines and joins their proofs.
func (t *link) proveInShares(h *ledger.ReadHandle, ordinals []uint64) ([]merkle.Hash, error) {
	_, isSegment := t.SortedTree.(ledger.SegmentTree)
	if !isSegment || t.IsCold() || len(ordinals) < 2*ledger.MinShare {
		return t.MultiProof(ordinals)
	}

	var starts []int // the index of each tile's first ordinal, and then the number of ordinals
	for i, ordinal := range ordinals {
		if i == 0 || ordinal/merkle.TileWidth != ordinals[i-1]/merkle.TileWidth {
			starts = append(starts, i)
		}
	}
	tiles := len(starts)
	starts = append(starts, len(ordinals))

	proofs := make([][]merkle.Hash, tiles) // nil unless a share starts with that tile
	if err := h.ForShares(tiles, false, func(from, to int) (err error) {
		proofs[from], err = t.MultiProof(ordinals[starts[from]:starts[to]])
		return err
	}); err != nil {
		return nil, err
	}

	joined := proofs[0]
	for tile := 1; tile < tiles; tile++ {
		if i := starts[tile]; proofs[tile] != nil {
			joined = joinMultiProofs(joined, proofs[tile], ordinals[i-1], ordinals[i], t.Entries)
		}
	}
	return joined, nil
}

// joinMultiProofs returns the multi-proof of the leaves of two multi-proofs in a tree of size leaves.
// The last leaf of left is a, and the first leaf of right is b, which must be greater. The result may
// reuse the memory of left.
//
// A multi-proof lists subtrees from left to right. So left ends with the right siblings of the path
// to a, lowest first, and right starts with the left siblings of the path to b, highest first. The
// siblings below the fork of the two paths cover exactly the leaves between a and b. Each of the
// others covers leaves that the other proof accounts for, and is dropped.
func joinMultiProofs(left, right []merkle.Hash, a, b, size uint64) []merkle.Hash {
	fork := bits.Len64(a^b) - 1 // the level at which the ancestors of a and b are siblings

	for level := fork; level < bits.Len64(size-1); level++ {
		ancestor := a >> level
		hasRightSibling := ancestor%2 == 0 && (ancestor+1)<<level < size
		if hasRightSibling {
			left = left[:len(left)-1]
		}
	}
	leftSiblings := bits.OnesCount64(b >> fork)
	return append(left, right[leftSiblings:]...)
}
