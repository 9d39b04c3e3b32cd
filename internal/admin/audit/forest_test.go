package audit

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
)

// TestForest checks that one pass yields every segment's root, for any nesting of segments and any
// batching of entries.
func TestForest(t *testing.T) {
	leaves := testLeaves(3000)
	rapid.Check(t, func(t *rapid.T) {
		first := rapid.Uint64Range(0, 1<<40).Draw(t, "first")
		n := rapid.IntRange(1, len(leaves)).Draw(t, "entries")
		var spans []span
		for range rapid.IntRange(1, 12).Draw(t, "segments") {
			a, b := rapid.IntRange(0, n-1).Draw(t, "from"), rapid.IntRange(0, n-1).Draw(t, "to")
			spans = append(spans, span{first + uint64(min(a, b)), first + uint64(max(a, b))})
		}
		f, err := newForest(spans)
		if err != nil {
			t.Fatal(err)
		}
		order := rand.New(rand.NewPCG(uint64(n), 1)).Perm(n)
		var sheaves []*leafBatch
		for i, at := range order {
			if i == 0 || rapid.IntRange(0, 400).Draw(t, "cut") == 0 {
				sheaves = append(sheaves, &leafBatch{})
			}
			sheaves[len(sheaves)-1].add(first+uint64(at), leaves[at])
		}
		for _, s := range sheaves {
			s.groupByTree(f)
			s.assignPositions()
		}
		for _, s := range sheaves {
			s.hashGroups()
			s.appendToTrees()
		}
		roots := f.completeRoots()
		for _, s := range spans {
			var own []merkle.Hash
			for _, at := range order {
				if seq := first + uint64(at); s.first <= seq && seq <= s.last {
					own = append(own, leaves[at])
				}
			}
			if roots[s] != merkle.RootOf(own) {
				t.Fatalf("segment %v of %d entries has another root", s, len(own))
			}
		}
	})
}

// TestForestIsBounded checks that too many segments over one entry are rejected.
func TestForestIsBounded(t *testing.T) {
	var spans []span
	for i := range uint64(maxLevels + 1) {
		spans = append(spans, span{0, i + 10})
	}
	if _, err := newForest(spans); err == nil {
		t.Error("it has no bound")
	}
	if f, err := newForest(slices.Repeat(spans[:1], 100)); err != nil || len(f.levels) != 1 {
		t.Errorf("one segment that is recorded often: %v", err)
	}
}

// TestRuns checks that each entry of a span is yielded once, in segment order, whether its run is
// in memory or spilled.
func TestRuns(t *testing.T) {
	r := &runStore{newScratch: scratchIn(t), memory: 3000, maxFileBytes: 12_000}
	keys := []string{"a", "b", "", "bb", "a"}
	for seq := range uint64(500) {
		testkit.NoError(t, r.add(2, seq, []byte(keys[seq%5]), merkle.LeafHash([]byte{byte(seq), byte(seq >> 8)})))
	}
	testkit.NoError(t, r.dropOldest())
	_, missing := r.openStreams(span{0, 499})
	if missing == nil || missing.first != 0 || missing.last < 50 || missing.last > 450 {
		t.Fatalf("%v is missing", missing)
	}
	for _, want := range []span{{missing.last + 1, 499}, {400, 450}, {499, 499}} {
		from, missing := r.openStreams(want)
		if missing != nil {
			t.Fatalf("of %v %v is missing", want, missing)
		}
		var seqs []uint64
		f, err := newForest([]span{want})
		testkit.NoError(t, err)
		testkit.NoError(t, mergeStreams(t.Context(), from, want, f, func(seq uint64, leaf *merkle.Hash) error {
			seqs = append(seqs, seq)
			if *leaf != merkle.LeafHash([]byte{byte(seq), byte(seq >> 8)}) {
				t.Errorf("entry %d has another leaf", seq)
			}
			return nil
		}))
		if !slices.IsSortedFunc(seqs, func(a, b uint64) int {
			return cmp.Or(cmp.Compare(keys[a%5], keys[b%5]), cmp.Compare(b, a))
		}) || uint64(len(seqs)) != want.last-want.first+1 {
			t.Errorf("%v gives %v", want, seqs)
		}
	}
	testkit.NoError(t, r.close())
}
