package main

import (
	"runtime"
	"runtime/debug"
)

// startGCPercent is the collector's setting until the first collection. Go scales its minimum heap
// of 4 MiB by this percentage, so that collection starts at about 12 MiB.
const startGCPercent = 300

// postponeFirstCollection lets a short command finish without a garbage collection. Initialization
// alone takes most of Go's minimum heap, so nearly every command would otherwise pay for one.
//
// The first collection restores the previous percentage, so long commands need do nothing. A memory
// limit applies throughout. The function does nothing if GOGC is set.
func postponeFirstCollection(getenv func(string) string) {
	if getenv("GOGC") != "" {
		return
	}

	previous := debug.SetGCPercent(startGCPercent)
	// The cleanup of an unreachable object runs after the first collection. The object has a
	// pointer, because the runtime lets tiny objects without pointers share memory with live ones.
	runtime.AddCleanup(new(*byte), restoreGCPercent, previous)
}

// restoreGCPercent replaces startGCPercent with percent. It keeps any other setting, which a
// command such as the gateway has chosen in the meantime.
func restoreGCPercent(percent int) {
	if current := debug.SetGCPercent(percent); current != startGCPercent {
		debug.SetGCPercent(current)
	}
}
