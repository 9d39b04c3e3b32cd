package tlog_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
)

// Roots and proofs within the eight newest tiles need no stored leaf, and those of the tile before do.
func TestRecentTilesNeedNoReader(t *testing.T) {
	const (
		size        = 20*merkle.TileWidth + 77
		firstRecent = 13 * merkle.TileWidth
	)
	leaves := testLeaves(size)
	tree := newTree(t, leaves)
	var noLeaves boundedLeaves
	for index := uint64(firstRecent); index < size; index += 37 {
		root, err := tree.RootAt(index+1, noLeaves)
		if err != nil || root != merkle.RootOf(leaves[:index+1]) {
			t.Fatalf("root of %d leaves: %s, %v", index+1, root, err)
		}
		inclusion, err := tree.Inclusion(index, size, noLeaves)
		if err != nil {
			t.Fatal(err)
		}
		if err := merkle.VerifyInclusion(leaves[index], index, size, inclusion, tree.Root()); err != nil {
			t.Fatalf("inclusion of %d: %v", index, err)
		}
		consistency, err := tree.Consistency(index+1, size, noLeaves)
		if err != nil {
			t.Fatal(err)
		}
		if err := merkle.VerifyConsistency(index+1, size, root, tree.Root(), consistency); err != nil {
			t.Fatalf("consistency from %d: %v", index+1, err)
		}
	}
	if _, err := tree.Inclusion(firstRecent-1, size, noLeaves); err == nil {
		t.Error("the tree keeps more than eight tiles")
	}
}
