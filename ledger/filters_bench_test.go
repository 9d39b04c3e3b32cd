package ledger

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
)

// BenchmarkCheckNewKey looks up a new key and a new idempotency key beside evicted segments. In a real
// ledger, only the newest segments have idempotency keys that are still retained.
func BenchmarkCheckNewKey(b *testing.B) {
	for _, retention := range []time.Duration{0, time.Hour} {
		for _, segments := range []int{48, 480} {
			b.Run(fmt.Sprintf("retention=%v/segments=%d", retention, segments), func(b *testing.B) {
				store := newMemStore()
				c, r := &cluster{t: b}, newReplica(b, func(o *Options) {
					o.Cold, o.BlockBytes, o.SealBytes = store, 0, 1<<20
					o.IsAtFloor = func() bool { return true }
					o.thresholds = threshold.Lower(map[string]int{"ledger.minFilterEntries": 2})
				})
				for n := range segments {
					ops := []WriteOp{op(fmt.Sprint("a", n)), op(fmt.Sprint("z", n))}
					c.add(mustEncode(b, &Command{Ops: ops, IdempotencyKey: fmt.Sprint(n), Retention: retention}))
					c.seal(r.l)
				}
				buildFilters(b, r.l)
				c.tier(store, r)
				evictAll(b, r.l)
				for i := 0; b.Loop(); i++ {
					key := fmt.Sprint("new", i)
					if _, err := r.l.Check(b.Context(), &Command{Ops: []WriteOp{deletion(key)}, IdempotencyKey: key}); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
