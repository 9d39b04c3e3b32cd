package sim

import (
	"runtime"
	"runtime/debug"
)

// memoryPerProcessor is several times the live heap of one simulated cluster.
const memoryPerProcessor = 1 << 30

// LimitMemory gives the collector a soft limit, for a process that runs many simulations with a high GOGC.
//
// The runtime refers to the sync.Pool fields of a closed node or ledger, which therefore survives one
// collection. The survivors raise the goal of the next collection, so the heap would grow without bound.
func LimitMemory() {
	debug.SetMemoryLimit(int64(runtime.GOMAXPROCS(0)) * memoryPerProcessor)
}
