package audit

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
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

		// Duplicates must not let a bucket grow without a limit, or spill into its neighbor.
		testkit.NoError(t, o.startSegment(5, 3))
		var err error
		for i := 0; i < 2*bucketEntries && err == nil; i++ {
			err = o.addLeaf(6, &leaves[0])
		}
		if !isCorruption(err) {
			t.Errorf("an overfull bucket gives %v", err)
		}
		testkit.NoError(t, o.close())
	}
}

// TestChunksMustBeInOrder covers two chunks of a segment that are each sorted. A lookup in such a file
// could miss a key that it has.
func TestChunksMustBeInOrder(t *testing.T) {
	var last orderCheck
	commit := func(key string) error {
		var w chunkWalker
		testkit.NoError(t, w.order.checkNext(&sortKey{tlog.OpPut, 1, []byte(key)}))
		return w.commitLeaves(nil, &last, "segment")
	}

	testkit.NoError(t, commit("a"))
	testkit.NoError(t, commit("c"))
	if err := commit("b"); !isCorruption(err) {
		t.Errorf("got %v, want a finding", err)
	}
}
