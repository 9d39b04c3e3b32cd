package main

import (
	"runtime"
	"runtime/metrics"
)

const (
	// smallHeapBytes is the live heap up to which a collection costs a few milliseconds.
	smallHeapBytes = 96 << 20
	// spareGarbageBytes is how far a small heap grows before a collection is worth that.
	spareGarbageBytes = 12 << 20
)

// collectSmallHeap runs the collector if the heap is small and has grown. It is called once a second. Else what a few requests held for a
// moment would set the next collection at five times as much, and the garbage of a quiet node would slowly fill all of that.
func collectSmallHeap() {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(s)
	if live, all := s[0].Value.Uint64(), s[1].Value.Uint64(); live < smallHeapBytes && all > live+spareGarbageBytes {
		runtime.GC()
	}
}
