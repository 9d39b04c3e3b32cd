package merkle_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"pgregory.net/rapid"
)

// run holds the arguments of VerifyRun.
type run struct {
	leaves      []merkle.Hash
	first, size uint64
	from, to    []merkle.Hash
	root        merkle.Hash
}

func (r *run) verify() error {
	return merkle.VerifyRun(r.leaves, r.first, r.size, r.from, r.to, r.root)
}

func newRun(t rapid.TB, m *memTree, leaves []merkle.Hash, first, n, size uint64) run {
	r := run{leaves: slices.Clone(leaves[first : first+n]), first: first, size: size, root: merkle.RootOf(leaves[:size])}
	var err error
	if r.from, err = merkle.InclusionProof(first, size, m.at(size)); err != nil {
		t.Fatal(err)
	}
	if r.to, err = merkle.InclusionProof(first+n-1, size, m.at(size)); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestRunVerifies(t *testing.T) {
	const most = 24
	leaves := testLeaves(most)
	m := newMemTree(leaves)
	for size := range uint64(most + 1) {
		for first := range size {
			for n := uint64(1); n <= size-first; n++ {
				if r := newRun(t, m, leaves, first, n, size); r.verify() != nil {
					t.Fatalf("%d leaves from %d of %d: %v", n, first, size, r.verify())
				}
			}
		}
	}
}

// Any change to a run is rejected, in particular to a middle leaf, which neither proof contains.
func TestRunRejectsChanges(t *testing.T) {
	leaves := testLeaves(300)
	m := newMemTree(leaves)
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.Uint64Range(1, uint64(len(leaves))).Draw(t, "size")
		first := rapid.Uint64Range(0, size-1).Draw(t, "first")
		n := rapid.Uint64Range(1, min(size-first, 40)).Draw(t, "leaves")
		r := newRun(t, m, leaves, first, n, size)
		wantRejected := func(what string) {
			if err := r.verify(); !errors.Is(err, merkle.ErrVerify) {
				t.Fatalf("%s: %v", what, err)
			}
		}
		if err := r.verify(); err != nil {
			t.Fatal(err)
		}
		bit := rapid.IntRange(0, 8*merkle.HashSize-1).Draw(t, "bit")
		for what, hashes := range map[string][]merkle.Hash{"leaf": r.leaves, "first proof": r.from, "last proof": r.to} {
			for i := range hashes {
				hashes[i][bit/8] ^= 1 << (bit % 8)
				wantRejected(what)
				hashes[i][bit/8] ^= 1 << (bit % 8)
			}
		}
		whole := r
		if n > 1 {
			i := rapid.IntRange(0, int(n)-2).Draw(t, "swapped")
			r.leaves[i], r.leaves[i+1] = r.leaves[i+1], r.leaves[i]
			wantRejected("two leaves swapped")
			r.leaves[i], r.leaves[i+1] = r.leaves[i+1], r.leaves[i]
			r.leaves = slices.Delete(slices.Clone(whole.leaves), i, i+1)
			wantRejected("a leaf left out")
		}
		r = whole
		r.first++
		wantRejected("moved on")
		r = whole
		r.leaves = append(slices.Clone(r.leaves), r.leaves[0])
		wantRejected("a leaf too many")
		r = whole
		r.leaves = nil
		wantRejected("no leaves")
	})
}
