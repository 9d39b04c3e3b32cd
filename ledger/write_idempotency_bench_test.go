package ledger

import (
	"flag"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/vfs"
)

var retainedKeys = flag.Int("retained-keys", 10_000_000, "writes of BenchmarkRetainedKeyMemory")

// BenchmarkRetainedKeyMemory reports the live heap that idempotency keys add to a flushed ledger:
// for the window of recent keys with its copy in the manifest, and for retaining all keys.
func BenchmarkRetainedKeyMemory(b *testing.B) {
	unkeyed, window := heapAfterWrites(b, false, 0), heapAfterWrites(b, true, 0)
	b.ReportMetric((window-unkeyed)/(1<<20), "MiB-window")
	b.ReportMetric((heapAfterWrites(b, true, time.Hour)-window)/(1<<20), "MiB-retained")
}

func heapAfterWrites(b *testing.B, keyed bool, retention time.Duration) float64 {
	l, err := Open(Options{FS: vfs.NewOS(), Dir: b.TempDir(), ClusterID: testCluster, Manual: true, CompactFanIn: -1, BlockCacheBytes: -1})
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	apply := func(data []byte) { mustApply(b, l, l.AppliedIndex()+1, data) }
	flush := func() {
		apply(SealNow())
		for range 2 { // build, then install
			if err := flushAll(l); err != nil {
				b.Fatal(err)
			}
			for _, d := range l.BuiltRoots() {
				apply(RecordCommand(d).Data)
			}
		}
	}
	for n := 0; n < *retainedKeys; {
		cmd := &Command{Retention: retention}
		for i := range uint64(4000) {
			if cmd.Ops, n = append(cmd.Ops, op("k")), n+1; keyed {
				cmd.Claims = append(cmd.Claims, &command.Claim{Key: fmt.Sprintf("%036d", n), FirstSeq: i, Count: 1})
			}
		}
		if apply(mustEncode(b, cmd)); l.peekView().active.Bytes() >= l.opts.SealBytes {
			flush()
		}
	}
	flush()
	if o, err := l.FindOutcome(fmt.Sprintf("%036d", 1)); err != nil || (o != nil) != (retention > 0) { // loads every filter
		b.Fatalf("the first write's outcome is %+v, %v", o, err)
	}
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // frees the buffers in pools
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
