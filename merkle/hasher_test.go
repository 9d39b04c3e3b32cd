package merkle

import (
	"crypto/sha256"
	"testing"
)

// TestHasher compares Hasher with the plain functions at all lengths around block and tile
// boundaries.
func TestHasher(t *testing.T) {
	var h Hasher
	var data []byte
	var leaves []Hash
	for n := range 600 {
		sum := Hash(sha256.Sum256(data))
		if h.Sum(data) != sum || h.Leaf(data) != LeafHash(data) || h.Root(leaves) != RootOf(leaves) {
			t.Fatalf("Hasher differs at %d bytes or leaves", n)
		}
		data, leaves = append(data, sum[0]), append(leaves, sum)
	}
}
