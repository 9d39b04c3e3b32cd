package audit

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
)

// allLeaves reads a run.
func allLeaves(t testing.TB, run leafRun) (out []merkle.Hash) {
	t.Helper()
	for run.rewind(); ; {
		leaves, err := run.nextBucket()
		testkit.NoError(t, err)
		if len(leaves) == 0 {
			return out
		}
		out = append(out, leaves...)
	}
}

// TestSeqSorter checks that leaves are returned in seq order, in memory and spilled, and again
// after a rewind.
func TestSeqSorter(t *testing.T) {
	leaves := testLeaves(bucketEntries*2 + 1000)
	o := &seqSorter{newScratch: scratchIn(t)}
	for _, memory := range []uint64{1000, 1 << 20} {
		o.memory = memory
		for _, n := range []int{len(leaves), 1, bucketEntries} {
			testkit.NoError(t, o.startSegment(5, uint64(n)))
			for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(n) {
				testkit.NoError(t, o.addLeaf(uint64(5+i), &leaves[i]))
			}
			for range 2 {
				if got := allLeaves(t, o); !slices.Equal(got, leaves[:n]) {
					t.Errorf("%d leaves, %d in memory: they are out of order", n, memory)
				}
			}
		}
	}
	testkit.NoError(t, o.close())
}

// TestSeqSorterRejectsInvalidSeqs covers out-of-range and duplicate seqs.
func TestSeqSorterRejectsInvalidSeqs(t *testing.T) {
	leaves := testLeaves(3)
	for _, memory := range []uint64{1, 100} {
		o := &seqSorter{newScratch: scratchIn(t), memory: memory}
		testkit.NoError(t, o.startSegment(5, 3))
		if o.addLeaf(4, &leaves[0]) == nil || o.addLeaf(8, &leaves[0]) == nil {
			t.Error("an out-of-range entry was accepted")
		}
		testkit.NoError(t, o.addLeaf(6, &leaves[0]))
		testkit.NoError(t, o.addLeaf(6, &leaves[1]))
		if _, err := o.nextBucket(); err == nil {
			t.Error("a duplicate entry was accepted")
		}
		testkit.NoError(t, o.close())
	}
}
