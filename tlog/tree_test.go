package tlog_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	sumdb "golang.org/x/mod/sumdb/tlog"
	"pgregory.net/rapid"
)

// boundedLeaves is a LeafReader that fails for leaves beyond its length.
type boundedLeaves []merkle.Hash

func (b boundedLeaves) ReadLeaves(first uint64, dst []merkle.Hash) error {
	end := first + uint64(len(dst))
	if len(dst) == 0 || end > uint64(len(b)) || first/merkle.TileWidth != (end-1)/merkle.TileWidth {
		return fmt.Errorf("asked for leaves %d to %d of %d", first, end, len(b))
	}
	copy(dst, b[first:end])
	return nil
}

func newTree(t testing.TB, leaves []merkle.Hash) *tlog.Tree {
	tree, err := tlog.NewTree(&tlog.Frontier{}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	tree.Append(leaves...)
	return tree
}

func equal(ours []merkle.Hash, theirs []sumdb.Hash) bool {
	return slices.EqualFunc(ours, theirs, func(a merkle.Hash, b sumdb.Hash) bool { return a == merkle.Hash(b) })
}

// checkTree compares the tree's root and proofs at one size with the oracle. The reader has no
// leaves at or beyond size.
func checkTree(tree *tlog.Tree, leaves []merkle.Hash, sums sumdb.HashReader, size, index, from uint64) error {
	pinned := boundedLeaves(leaves[:size])
	root, err := tree.RootAt(size, pinned)
	if err != nil {
		return err
	}
	if want, err := sumdb.TreeHash(int64(size), sums); err != nil || root != merkle.Hash(want) {
		return fmt.Errorf("size %d: root %s, want %s, %v", size, root, want, err)
	}
	proof, err := tree.Inclusion(index, size, pinned)
	if err != nil {
		return err
	}
	want, err := sumdb.ProveRecord(int64(size), int64(index), sums)
	if err != nil || !equal(proof, want) {
		return fmt.Errorf("index %d of %d: proof %s, want %s, %v", index, size, proof, want, err)
	}
	proof, err = tree.Consistency(from, size, pinned)
	if err != nil {
		return err
	}
	wantTree, err := sumdb.ProveTree(int64(size), int64(from), sums)
	if err != nil || !equal(proof, wantTree) {
		return fmt.Errorf("from %d to %d: proof %s, want %s, %v", from, size, proof, wantTree, err)
	}
	return nil
}

// TestTreeAgrees checks every size of a growing tree at a few indexes. Package merkle's tests cover
// every index.
func TestTreeAgrees(t *testing.T) {
	leaves := testLeaves(oracleSize)
	sums := sumdbHashes(t, leaves)
	tree := newTree(t, nil)
	for i, leaf := range leaves {
		tree.Append(leaf)
		size := uint64(i) + 1
		if f := tree.Frontier(); tree.Size() != size || f.Size() != size || f.Root() != tree.Root() {
			t.Fatalf("size %d, frontier of %d, root %s and %s", tree.Size(), f.Size(), f.Root(), tree.Root())
		}
		for _, at := range []uint64{0, size * 2654435761 % size, size * 40503 >> 7 % size, size - 1} {
			if err := checkTree(tree, leaves, sums, size, at, at+1); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// A tree serves all smaller sizes, however its leaves were batched, with readers pinned at those
// sizes.
func TestTreeServesEarlierSizes(t *testing.T) {
	leaves := testLeaves(6000)
	sums := sumdbHashes(t, leaves)
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Uint64Range(1, uint64(len(leaves))).Draw(t, "n")
		tree, err := tlog.NewTree(&tlog.Frontier{}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		for rest := leaves[:n]; len(rest) > 0; {
			k := rapid.IntRange(1, len(rest)).Draw(t, "batch")
			tree.Append(rest[:k]...)
			rest = rest[k:]
		}
		for range 5 {
			size := rapid.Uint64Range(1, n).Draw(t, "size")
			index := rapid.Uint64Range(0, size-1).Draw(t, "index")
			from := rapid.Uint64Range(1, size).Draw(t, "from")
			if err := checkTree(tree, leaves, sums, size, index, from); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// Segments of any length store the tiles that they complete. Those tiles, the remaining leaves and
// the sealed frontier suffice to recover the tree.
func TestTreeRecovers(t *testing.T) {
	leaves := testLeaves(5000)
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Uint64Range(0, uint64(len(leaves))).Draw(t, "n")
		sealed := rapid.Uint64Range(0, n).Draw(t, "sealed")
		tree, err := tlog.NewTree(&tlog.Frontier{}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		tree.Append(leaves[:sealed]...)
		frontier := tree.Frontier()
		tree.Append(leaves[sealed:n]...)

		var level8 []merkle.Hash
		for first := uint64(0); first < sealed; {
			end := rapid.Uint64Range(first+1, sealed).Draw(t, "segment's end")
			level8 = append(level8, tree.Level8(first, end)...)
			first = end
		}
		tail := leaves[sealed/merkle.TileWidth*merkle.TileWidth : sealed]
		stored, err := tlog.UnmarshalFrontier(frontier.Marshal())
		if err != nil {
			t.Fatal(err)
		}
		again, err := tlog.NewTree(stored, level8, tail)
		if err != nil {
			t.Fatal(err)
		}
		again.Append(leaves[sealed:n]...)
		if again.Size() != n || again.Root() != tree.Root() {
			t.Fatalf("recovered size %d, root %s, want %d, %s", again.Size(), again.Root(), n, tree.Root())
		}
		if n > 0 {
			index := rapid.Uint64Range(0, n-1).Draw(t, "index")
			proof, err := again.Inclusion(index, n, boundedLeaves(leaves[:n]))
			if err != nil {
				t.Fatal(err)
			}
			if err := merkle.VerifyInclusion(leaves[index], index, n, proof, tree.Root()); err != nil {
				t.Fatal(err)
			}
		}

		// Any change to the stored data must be detected.
		corrupt := func(h *merkle.Hash) {
			bit := rapid.IntRange(0, 8*merkle.HashSize-1).Draw(t, "bit")
			h[bit/8] ^= 1 << (bit % 8)
		}
		cases := [][2][]merkle.Hash{
			{append(slices.Clone(level8), merkle.Hash{}), tail},
			{level8, append(slices.Clone(tail), merkle.Hash{})},
		}
		if len(level8) > 0 {
			other := slices.Clone(level8)
			corrupt(&other[rapid.IntRange(0, len(other)-1).Draw(t, "tile")])
			cases = append(cases, [2][]merkle.Hash{other, tail}, [2][]merkle.Hash{level8[1:], tail})
		}
		if len(tail) > 0 {
			other := slices.Clone(tail)
			corrupt(&other[rapid.IntRange(0, len(other)-1).Draw(t, "leaf")])
			cases = append(cases, [2][]merkle.Hash{level8, other}, [2][]merkle.Hash{level8, tail[1:]})
		}
		for i, c := range cases {
			if _, err := tlog.NewTree(stored, c[0], c[1]); !errors.Is(err, tlog.ErrTreeMismatch) {
				t.Fatalf("corruption %d of %d was accepted: %v", i, len(cases), err)
			}
		}
	})
}

func TestLevel8BeyondTheTree(t *testing.T) {
	tree := newTree(t, testLeaves(600))
	for _, c := range []struct {
		first, end uint64
		want       int
	}{
		{0, 600, 2}, {0, 255, 0}, {0, 256, 1}, {255, 256, 1}, {256, 511, 0}, {511, 600, 1}, {512, 600, 0},
		{0, 1 << 40, 2}, {1 << 40, 1 << 41, 0}, {600, 0, 0},
	} {
		if got := tree.Level8(c.first, c.end); len(got) != c.want {
			t.Errorf("seqs %d to %d complete %d tiles, want %d", c.first, c.end, len(got), c.want)
		}
	}
}

func TestTreeRejectsOutOfRange(t *testing.T) {
	leaves := testLeaves(300)
	tree, all := newTree(t, leaves), boundedLeaves(leaves)
	_, err1 := tree.RootAt(301, all)
	_, err2 := tree.Inclusion(0, 301, all)
	_, err3 := tree.Inclusion(300, 300, all)
	_, err4 := tree.Consistency(1, 301, all)
	_, err5 := tree.Consistency(3, 2, all)
	_, err6 := tree.TileHashes(merkle.Tile{Index: 1, Width: 45}, all)
	_, err7 := tree.TileHashes(merkle.Tile{Level: merkle.EntryBundle, Width: 1}, all)
	for i, err := range []error{err1, err2, err3, err4, err5, err6, err7} {
		if !errors.Is(err, merkle.ErrRange) {
			t.Errorf("case %d: %v", i+1, err)
		}
	}
	if root, err := tree.RootAt(0, all); err != nil || root != merkle.EmptyRoot() {
		t.Errorf("the empty tree: %s, %v", root, err)
	}
}

// A corrupt leaf in storage must not reach a proof or a published tile.
func TestTreeRejectsCorruptLeaves(t *testing.T) {
	const size = 3000 // The first tile is no longer recent, so the tree calls the reader.
	leaves := testLeaves(size)
	tree, corrupt := newTree(t, leaves), boundedLeaves(slices.Clone(leaves))
	corrupt[200][0]++

	if _, err := tree.Inclusion(5, size, corrupt); !errors.Is(err, tlog.ErrTreeMismatch) {
		t.Errorf("inclusion proof: got %v", err)
	}
	if _, err := tree.TileHashes(merkle.Tile{Width: merkle.TileWidth}, corrupt); !errors.Is(err, tlog.ErrTreeMismatch) {
		t.Errorf("tile: got %v", err)
	}
}

// hookedLeaves calls a hook before it reads.
type hookedLeaves struct {
	hook func() error
	boundedLeaves
}

func (h hookedLeaves) ReadLeaves(first uint64, dst []merkle.Hash) error {
	if err := h.hook(); err != nil {
		return err
	}
	return h.boundedLeaves.ReadLeaves(first, dst)
}

// The tree may grow while a proof reads leaves. Reading holds no lock, and the proof is for the
// requested size.
func TestTreeGrowsDuringProof(t *testing.T) {
	const size = 3000 // The first tile is no longer recent, so the proof calls the reader.
	leaves := testLeaves(2 * size)
	tree := newTree(t, leaves[:size])
	root, next := tree.Root(), size
	grow := hookedLeaves{boundedLeaves: leaves[:size], hook: func() error {
		tree.Append(leaves[next : next+size]...)
		next += size
		return nil
	}}
	proof, err := tree.Inclusion(5, size, grow)
	if err != nil || next != 2*size {
		t.Fatalf("%d leaves, %v", next, err)
	}
	if err := merkle.VerifyInclusion(leaves[5], 5, size, proof, root); err != nil {
		t.Error(err)
	}
	failed := errors.New("disk gone")
	_, err = tree.Inclusion(5, size, hookedLeaves{hook: func() error { return failed }, boundedLeaves: leaves})
	if !errors.Is(err, failed) {
		t.Errorf("a failing reader: %v", err)
	}
}

// With one writer and several readers, proofs verify at whatever size a reader observes. This test
// is meant for the race detector.
func TestTreeConcurrent(t *testing.T) {
	leaves := testLeaves(4000)
	tree := newTree(t, leaves[:1])
	var readers sync.WaitGroup
	for r := range uint64(3) {
		readers.Go(func() {
			for i := r; ; i += 977 {
				f := tree.Frontier()
				size, root := f.Size(), f.Root()
				index := i % size
				proof, err := tree.Inclusion(index, size, boundedLeaves(leaves[:size]))
				if err == nil {
					err = merkle.VerifyInclusion(leaves[index], index, size, proof, root)
				}
				if err == nil {
					proof, err = tree.Consistency(index+1, size, boundedLeaves(leaves[:size]))
				}
				if err == nil {
					err = merkle.VerifyConsistency(index+1, size, merkle.RootOf(leaves[:index+1]), root, proof)
				}
				if err != nil {
					t.Errorf("index %d of %d: %v", index, size, err)
					return
				}
				if size == uint64(len(leaves)) {
					return
				}
			}
		})
	}
	for rest := leaves[1:]; len(rest) > 0; {
		k := min(len(rest), 1+len(rest)%7)
		tree.Append(rest[:k]...)
		rest = rest[k:]
	}
	readers.Wait()
}

// wrongPeeker is a LeafPeeker that peeks one wrong leaf in every group of eight.
type wrongPeeker struct{ boundedLeaves }

func (w wrongPeeker) PeekLeaves(first uint64, dst []merkle.Hash) bool {
	copy(dst, w.boundedLeaves[first:])
	for i := 0; i < len(dst); i += 8 {
		dst[i][0]++
	}
	return true
}

func TestWrongPeeksAreIgnored(t *testing.T) {
	leaves := make([]merkle.Hash, 1000)
	for i := range leaves {
		leaves[i] = merkle.LeafHash(fmt.Append(nil, i))
	}
	const size = 700
	tree, peeker, root := newTree(t, leaves), wrongPeeker{leaves}, merkle.RootOf(leaves[:size])
	if got, err := tree.RootAt(size, peeker); err != nil || got != root {
		t.Errorf("root %s, want %s: %v", got, root, err)
	}
	if got, err := tree.TileHashes(merkle.Tile{Index: 1, Width: 100}, peeker); err != nil || !slices.Equal(got, leaves[256:356]) {
		t.Errorf("the tile has wrong leaves: %v", err)
	}
	for index := range uint64(size) {
		proof, err := tree.Inclusion(index, size, peeker)
		if err := errors.Join(err, merkle.VerifyInclusion(leaves[index], index, size, proof, root)); err != nil {
			t.Fatalf("entry %d: %v", index, err)
		}
	}
}
