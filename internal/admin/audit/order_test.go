package audit

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
)

// allLeaves reads a run.
func allLeaves(t testing.TB, run leafRun) (out []merkle.Hash) {
	t.Helper()
	for run.rewind(); ; {
		leaves, err := run.bucket()
		must(t, err)
		if len(leaves) == 0 {
			return out
		}
		out = append(out, leaves...)
	}
}

// TestSeqOrder: leaves that come in any order leave in that of seqs, whether they fit into memory or not, and more than once.
func TestSeqOrder(t *testing.T) {
	leaves := testLeaves(bucketEntries*2 + 1000)
	o := &seqOrder{make: scratchIn(t)}
	for _, memory := range []uint64{1000, 1 << 20} {
		o.memory = memory
		for _, n := range []int{len(leaves), 1, bucketEntries} {
			must(t, o.begin(5, uint64(n)))
			for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(n) {
				must(t, o.put(uint64(5+i), &leaves[i]))
			}
			for range 2 {
				if got := allLeaves(t, o); !slices.Equal(got, leaves[:n]) {
					t.Errorf("%d leaves, %d in memory: they are out of order", n, memory)
				}
			}
		}
	}
	must(t, o.close())
}

// TestSeqOrderRefuses what no segment has.
func TestSeqOrderRefuses(t *testing.T) {
	leaves := testLeaves(3)
	for _, memory := range []uint64{1, 100} {
		o := &seqOrder{make: scratchIn(t), memory: memory}
		must(t, o.begin(5, 3))
		if o.put(4, &leaves[0]) == nil || o.put(8, &leaves[0]) == nil {
			t.Error("an entry of another segment is taken")
		}
		must(t, o.put(6, &leaves[0]))
		must(t, o.put(6, &leaves[1]))
		if _, err := o.bucket(); err == nil {
			t.Error("an entry is there twice")
		}
		must(t, o.close())
	}
}
