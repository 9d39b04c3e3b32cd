package merkle_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"pgregory.net/rapid"
)

// cachingReader is a TileReader that caches the inner nodes it computes.
type cachingReader struct {
	leaves []merkle.Hash
	kept   map[uint64]*merkle.Inner
	read   int // number of leaves read
}

func (k *cachingReader) Inner(tile uint64) (*merkle.Inner, []merkle.Hash, error) {
	if in := k.kept[tile]; in != nil {
		return in, nil, nil
	}
	first := tile * merkle.TileWidth
	leaves, err := k.Leaves(first, int(min(merkle.TileWidth, uint64(len(k.leaves))-first)))
	k.kept[tile] = merkle.InnerOf(leaves)
	return k.kept[tile], leaves, err
}

func (k *cachingReader) Leaves(first uint64, n int) ([]merkle.Hash, error) {
	k.read += n
	return k.leaves[first : first+uint64(n)], nil
}

// Proofs built from an Edge and cached inner nodes equal those of the plain functions, and read at
// most 8 leaves.
func TestEdgeProves(t *testing.T) {
	leaves := testLeaves(9000)
	m := newMemTree(leaves)
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.OneOf(rapid.Uint64Range(1, 9000), rapid.SampledFrom([]uint64{1, 255, 256, 257, 8192, 8448})).Draw(t, "size")
		u := merkle.UpperOf(leaves[:size])
		k := &cachingReader{leaves: leaves[:size], kept: make(map[uint64]*merkle.Inner)}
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

// A multi-proof from an Edge equals that of the plain function, and requests at most one node per hash.
func TestEdgeMultiProof(t *testing.T) {
	m := newMemTree(testLeaves(2000))
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.Uint64Range(1, 2000).Draw(t, "size")
		indexes := rapid.SliceOfN(rapid.Uint64Range(0, size-1), 1, 5).Draw(t, "indexes")
		slices.Sort(indexes)
		indexes = slices.Compact(indexes)
		want, err := merkle.MultiProof(indexes, size, m.at(size))
		if err != nil {
			t.Fatal(err)
		}
		edge, err := merkle.NewEdge(size, m.at(size))
		if err != nil {
			t.Fatal(err)
		}
		requests := 0
		got, err := edge.MultiProof(indexes, func(level uint, index uint64) (merkle.Hash, error) {
			requests++
			return m.at(size)(level, index)
		})
		if err != nil || !slices.Equal(got, want) || requests > len(want) {
			t.Fatalf("%v of %d: %s from %d nodes, %v, want %s", indexes, size, got, requests, err, want)
		}
		if _, err := edge.MultiProof([]uint64{size}, m.at(size)); !errors.Is(err, merkle.ErrRange) {
			t.Fatal(err)
		}
	})
}

// Requests for incomplete nodes fail without reading a tile.
func TestNodesByRange(t *testing.T) {
	leaves := testLeaves(300)
	u := merkle.UpperOf(leaves)
	for _, c := range []struct {
		level uint
		index uint64
	}{{0, 300}, {2, 75}, {4, 18}, {5, 9}, {8, 1}} {
		k := &cachingReader{leaves: leaves, kept: make(map[uint64]*merkle.Inner)}
		if _, err := u.NodesBy(k, 300)(c.level, c.index); !errors.Is(err, merkle.ErrRange) || k.read > 0 {
			t.Errorf("node %d of level %d: %v, after %d leaves", c.index, c.level, err, k.read)
		}
	}
}
