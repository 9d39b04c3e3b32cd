package merkle_test

import (
	"errors"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
)

// TestMultiProof checks that the proof of any set of leaves is logarithmic in each gap, and that it
// verifies only unchanged.
func TestMultiProof(t *testing.T) {
	all := make([]merkle.Hash, 600)
	for i := range all {
		all[i] = merkle.LeafHash([]byte(strconv.Itoa(i)))
	}
	node := func(level uint, i uint64) (merkle.Hash, error) {
		return merkle.RootOf(all[i<<level : (i+1)<<level]), nil
	}
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.Uint64Range(1, uint64(len(all))).Draw(t, "size")
		indexes := rapid.SliceOfN(rapid.Uint64Range(0, size-1), 1, 40).Draw(t, "indexes")
		slices.Sort(indexes)
		indexes = slices.Compact(indexes)
		var leaves []merkle.Hash
		limit, next := 0, uint64(0)
		for _, i := range indexes {
			leaves, limit, next = append(leaves, all[i]), limit+2*bits.Len64(i-next), i+1
		}
		limit += 2 * bits.Len64(size-next)
		root := merkle.RootOf(all[:size])
		proof, err := merkle.MultiProof(indexes, size, node)
		if err != nil || len(proof) > limit {
			t.Fatalf("%d hashes, want at most %d: %v", len(proof), limit, err)
		}
		if err := merkle.VerifyMulti(leaves, indexes, size, proof, root); err != nil {
			t.Fatal(err)
		}
		mustReject := func(what string, leaves []merkle.Hash, indexes []uint64, proof []merkle.Hash) {
			if err := merkle.VerifyMulti(leaves, indexes, size, proof, root); !errors.Is(err, merkle.ErrVerify) {
				t.Fatalf("%s: %v", what, err)
			}
		}
		i := rapid.IntRange(0, len(indexes)-1).Draw(t, "leaf")
		for _, index := range []uint64{indexes[i] - 1, indexes[i] + 1, size, math.MaxUint64} {
			mustReject("a shifted index", leaves, slices.Replace(slices.Clone(indexes), i, i+1, index), proof)
		}
		mustReject("another leaf", slices.Replace(slices.Clone(leaves), i, i+1, merkle.Hash{}), indexes, proof)
		mustReject("a missing leaf", leaves[1:], indexes, proof)
		mustReject("a repeated leaf", slices.Insert(slices.Clone(leaves), i, leaves[i]), slices.Insert(slices.Clone(indexes), i, indexes[i]), proof)
		mustReject("no leaves", nil, nil, []merkle.Hash{root})
		mustReject("an extra hash", leaves, indexes, append(slices.Clone(proof), root))
		for j := range proof {
			mustReject("a missing hash", leaves, indexes, slices.Delete(slices.Clone(proof), j, j+1))
			mustReject("another hash", leaves, indexes, slices.Replace(slices.Clone(proof), j, j+1, root))
		}
	})
}

func TestMultiProofErrors(t *testing.T) {
	failure := errors.New("unreadable")
	node := func(uint, uint64) (merkle.Hash, error) { return merkle.Hash{}, failure }
	for _, indexes := range [][]uint64{nil, {9}, {2, 2}, {3, 2}} {
		if _, err := merkle.MultiProof(indexes, 9, node); !errors.Is(err, merkle.ErrRange) {
			t.Errorf("indexes %d: %v", indexes, err)
		}
	}
	if _, err := merkle.MultiProof([]uint64{4}, 9, node); !errors.Is(err, failure) {
		t.Errorf("with unreadable nodes: %v", err)
	}
}
