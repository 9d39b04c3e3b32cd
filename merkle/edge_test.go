package merkle_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"pgregory.net/rapid"
)

// keeper is a TileReader over the leaves of a tree that keeps the inner nodes it has computed.
type keeper struct {
	leaves []merkle.Hash
	kept   map[uint64]*merkle.Inner
	read   int // leaves
}

func (k *keeper) Inner(tile uint64) (*merkle.Inner, []merkle.Hash, error) {
	if in := k.kept[tile]; in != nil {
		return in, nil, nil
	}
	first := tile * merkle.TileWidth
	leaves, err := k.Leaves(first, int(min(merkle.TileWidth, uint64(len(k.leaves))-first)))
	k.kept[tile] = merkle.InnerOf(leaves)
	return k.kept[tile], leaves, err
}

func (k *keeper) Leaves(first uint64, n int) ([]merkle.Hash, error) {
	k.read += n
	return k.leaves[first : first+uint64(n)], nil
}

// Proofs by an edge and inner nodes that are kept are those of the plain functions, and read 8 leaves.
func TestEdgeProves(t *testing.T) {
	leaves := testLeaves(9000)
	m := newMemTree(leaves)
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.OneOf(rapid.Uint64Range(1, 9000), rapid.SampledFrom([]uint64{1, 255, 256, 257, 8192, 8448})).Draw(t, "size")
		u := merkle.UpperOf(leaves[:size])
		k := &keeper{leaves: leaves[:size], kept: make(map[uint64]*merkle.Inner)}
		edge, err := merkle.NewEdge(size, u.NodesBy(k, size))
		if err != nil || edge.Size() != size || edge.Root() != merkle.RootOf(leaves[:size]) {
			t.Fatalf("edge of %d: size %d, root %s, %v", size, edge.Size(), edge.Root(), err)
		}
		for range 5 {
			index := rapid.Uint64Range(0, size-1).Draw(t, "index")
			want, err := merkle.InclusionProof(index, size, m.at(size))
			if err != nil {
				t.Fatal(err)
			}
			for range 2 {
				k.read = 0
				got, err := edge.InclusionProof(index, u.NodesBy(k, size))
				if err != nil || !slices.Equal(got, want) {
					t.Fatalf("%d of %d: %s, %v, want %s", index, size, got, err, want)
				}
			}
			if k.read > 8 {
				t.Fatalf("%d of %d: the second proof took %d leaves", index, size, k.read)
			}
		}
		if _, err := edge.InclusionProof(size, m.at(size)); !errors.Is(err, merkle.ErrRange) {
			t.Fatal(err)
		}
	})
	if edge, err := merkle.NewEdge(0, nil); err != nil || edge.Root() != merkle.EmptyRoot() {
		t.Error("the edge of the empty tree", err)
	}
}

// A reader of tiles is asked for complete nodes only.
func TestNodesByRange(t *testing.T) {
	leaves := testLeaves(300)
	u := merkle.UpperOf(leaves)
	for _, c := range []struct {
		level uint
		index uint64
	}{{0, 300}, {2, 75}, {4, 18}, {5, 9}, {8, 1}} {
		k := &keeper{leaves: leaves, kept: make(map[uint64]*merkle.Inner)}
		if _, err := u.NodesBy(k, 300)(c.level, c.index); !errors.Is(err, merkle.ErrRange) || k.read > 0 {
			t.Errorf("node %d of level %d: %v, after %d leaves", c.index, c.level, err, k.read)
		}
	}
}
