package subject

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// discardingStore drops the keys of subjects, so that the heap holds only what a node's would.
type discardingStore struct{ objstore.Store }

func (s discardingStore) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if strings.HasPrefix(key, keysPrefix) {
		return objstore.Object{}, nil
	}
	return s.Store.Put(ctx, key, body, opts)
}

func liveHeapMiB() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}

// BenchmarkMillionSubjects creates a million keys, and reports the most memory that was in use.
func BenchmarkMillionSubjects(b *testing.B) {
	const subjects, limitMiB = 1_000_000, 64
	for b.Loop() {
		before, most := liveHeapMiB(), 0.0
		m := newMember(b, newMemLedger(), discardingStore{newMemStore()})
		for i := range subjects {
			if m.write(fmt.Sprintf("customer-%07d@example.com", i), "v"); i%(subjects/10) == subjects/10-1 {
				most = max(most, liveHeapMiB()-before)
			}
		}
		b.ReportMetric(most, "MiB")
		b.ReportMetric(float64(m.Cached()), "cached")
		if most > limitMiB {
			b.Errorf("the keys use %.1f MiB, want under %d", most, limitMiB)
		}
	}
}
