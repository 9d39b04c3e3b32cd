package main

import (
	"runtime"
	"runtime/debug"
	"testing"
	"weak"
)

func TestGarbageOfASmallHeapIsCollected(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.GC()
	runtime.GC() // the second collection empties sync.Pools
	garbage := weak.Make(new([2 * spareGarbageBytes]byte))
	if collectSmallHeap(); garbage.Value() != nil {
		t.Error("garbage was not collected")
	}
}
