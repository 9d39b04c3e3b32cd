package main

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

// The memory limit rises with the live heap and drops again afterwards.
func TestMemoryLimitFollowsLiveHeap(t *testing.T) {
	runtime.GC()
	least := 2*liveMemoryBytes() + 16<<20 // other tests may have left live data
	big := 4 * least
	before := debug.SetMemoryLimit(least)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
	adjustMemoryLimit(least, math.MaxInt64)
	if got := debug.SetMemoryLimit(-1); got != least {
		t.Errorf("small live heap: limit is %d MiB, want %d", got>>20, least>>20)
	}
	live := make([]byte, big)
	runtime.GC()
	adjustMemoryLimit(least, math.MaxInt64)
	if got := debug.SetMemoryLimit(-1); got < big/4*5 || got > big/4*5+least {
		t.Errorf("%d MiB live: limit is %d MiB", big>>20, got>>20)
	}
	adjustMemoryLimit(least, big)
	if got := debug.SetMemoryLimit(-1); got != big {
		t.Errorf("under a ceiling of %d MiB the limit is %d MiB", big>>20, got>>20)
	}
	runtime.KeepAlive(live)
	live = nil
	runtime.GC()
	adjustMemoryLimit(least, math.MaxInt64)
	if got := debug.SetMemoryLimit(-1); got != least {
		t.Errorf("after freeing: limit is %d MiB, want %d", got>>20, least>>20)
	}
}

// The collector is tuned for the configured sizes unless GOGC and GOMEMLIMIT are set.
func TestCollectorIsTuned(t *testing.T) {
	limit, percent := debug.SetMemoryLimit(-1), debug.SetGCPercent(100)
	t.Cleanup(func() {
		debug.SetMemoryLimit(limit)
		debug.SetGCPercent(percent)
	})
	c := config.Default()
	variables := map[string]string{"GOGC": "50", "GOMEMLIMIT": "1GiB"}
	tuneCollector(c, func(name string) string { return variables[name] })()
	if l, p := debug.SetMemoryLimit(-1), debug.SetGCPercent(100); l != limit || p != 100 {
		t.Errorf("environment was overridden: limit %d, percent %d", l, p)
	}
	tuneCollector(c, func(string) string { return "" })()
	if l, p := debug.SetMemoryLimit(-1), debug.SetGCPercent(100); l != memoryLimit(c) || p != collectorPercent {
		t.Errorf("limit %d, percent %d", l, p)
	}
}
