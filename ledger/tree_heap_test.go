//go:build years

package ledger

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tlog"
)

const paymentSegments = 8

// TestHeapPerOldPayment compares two ledgers with equally many evicted segments, so that fixed costs
// cancel out. They have no block cache and no resident budget, because those are bounded.
func TestHeapPerOldPayment(t *testing.T) {
	// The sizes differ by whole pages of the tree, and both have more pages than stay in memory.
	const small, large, maxBytes = 100_000, 100_000 + 1<<18, 0.15
	few, many := measureOldPayments(t, small), measureOldPayments(t, large)
	for i, state := range []string{"after the writes", "after a restart"} {
		perPayment := float64(many[i]-few[i]) / (large - small)
		t.Logf("heap per old payment %s: %.3f bytes (%d for %d payments, %d for %d)", state, perPayment, few[i], small, many[i], large)
		if perPayment > maxBytes {
			t.Errorf("want at most %.2f bytes", maxBytes)
		}
	}
}

// measureOldPayments returns the heap of a ledger that has evicted the payments, before and after a restart.
func measureOldPayments(t *testing.T, payments int) [2]int64 {
	store, c, random := newMemStore(), &cluster{t: t}, rand.New(rand.NewPCG(1, 2))
	r := newReplica(t, func(o *Options) { o.Cold, o.BlockBytes, o.BlockCacheBytes, o.TotalResidentBytes = store, 0, -1, -1 })
	for range paymentSegments {
		for range payments / paymentSegments {
			c.add(mustEncode(t, &Command{IsBatch: true, Ops: []WriteOp{
				{Op: tlog.OpPut, Key: fmt.Appendf(nil, "payment/%016x", random.Uint64()), Value: valueOf(random.Uint64(), 100)},
				{Op: tlog.OpPut, Key: fmt.Appendf(nil, "payer/%d", random.IntN(500)), Value: []byte("1000")},
				{Op: tlog.OpPut, Key: fmt.Appendf(nil, "payee/%d", random.IntN(500)), Value: []byte("1000")},
			}}))
		}
		c.seal(r.l)
	}
	// A memtable is sized like the one before it, and SealBytes would bound that size.
	c.write(1, 10)
	c.seal(r.l)
	c.recordFilters(r.l)
	c.tier(store, r)
	evictAll(t, r.l)
	c.log = nil

	opts := r.l.opts
	written := closeAndMeasure(t, r)
	var err error
	r.l, err = Open(opts)
	testkit.NoError(t, err)
	buildFilters(t, r.l) // opens their files
	restarted := closeAndMeasure(t, r)
	runtime.KeepAlive(opts) // has the disk and the store
	return [2]int64{written, restarted}
}

// closeAndMeasure reads from each segment, drops r's ledger, and returns the heap that this has freed.
func closeAndMeasure(t *testing.T, r *replica) int64 {
	for _, table := range r.l.peekView().tables[:paymentSegments] {
		e, err := table.GetBySeq(table.last, false)
		if err != nil || e.Batch.Count != 3 {
			t.Fatalf("entry %d is in batch %+v: %v", table.last, e.Batch, err)
		}
		_, err = table.Inclusion(0)
		testkit.NoError(t, err)
		_, err = r.l.RootAt(table.last)
		testkit.NoError(t, err)
	}
	open := measureLiveHeap()
	testkit.NoError(t, r.l.Close())
	r.l = nil
	freed := open - measureLiveHeap()
	const treeBytes = 64 << 10 // the fixed part of a tlog.Tree
	if freed < treeBytes {
		t.Fatalf("only %d bytes were freed, so the ledger is still reachable", freed)
	}
	return freed
}

func measureLiveHeap() int64 {
	for range 3 { // pools and cleanups outlive one collection
		runtime.GC()
	}
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
