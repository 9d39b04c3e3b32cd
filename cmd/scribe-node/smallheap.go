package main

import (
	"runtime"
	"runtime/metrics"
)

const (
	// smallHeapBytes is the largest live heap for which a collection takes only a few milliseconds.
	smallHeapBytes = 96 << 20
	// spareGarbageBytes is the amount of garbage that makes collecting a small heap worthwhile.
	spareGarbageBytes = 12 << 20
)

// collectSmallHeap forces a collection if the heap is small and has grown. It is called once a
// second. Without it, a brief spike would set the next collection at five times the spike, and an
// idle node would slowly fill all of that memory with garbage.
func collectSmallHeap() {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(s)
	if live, all := s[0].Value.Uint64(), s[1].Value.Uint64(); live < smallHeapBytes && all > live+spareGarbageBytes {
		runtime.GC()
	}
}
