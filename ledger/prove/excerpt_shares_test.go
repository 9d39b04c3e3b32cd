package prove

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
)

// TestJoinMultiProofs divides every set of leaves of the small trees at every place.
func TestJoinMultiProofs(t *testing.T) {
	node := func(level uint, index uint64) (merkle.Hash, error) {
		return merkle.Hash{byte(level), byte(index)}, nil
	}
	for size := uint64(2); size <= 11; size++ {
		prove := func(leaves []uint64) []merkle.Hash {
			proof, err := merkle.MultiProof(leaves, size, node)
			if err != nil {
				t.Fatal(err)
			}
			return proof
		}

		for set := 1; set < 1<<size; set++ {
			var leaves []uint64
			for leaf := range size {
				if set>>leaf&1 == 1 {
					leaves = append(leaves, leaf)
				}
			}
			want := prove(leaves)
			for i := 1; i < len(leaves); i++ {
				got := joinMultiProofs(prove(leaves[:i]), prove(leaves[i:]), leaves[i-1], leaves[i], size)
				if !slices.Equal(got, want) {
					t.Fatalf("leaves %d and %d of %d: got %v, want %v", leaves[:i], leaves[i:], size, got, want)
				}
			}
		}
	}
}
