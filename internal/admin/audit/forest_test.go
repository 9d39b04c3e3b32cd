package audit

import (
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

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
