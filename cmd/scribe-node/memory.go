package main

import (
	"math"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// collectorPercent lets the heap grow to five times the live size between collections, subject to
// the memory limit. A request leaves only a few kilobytes of garbage, so collection frequency
// dominates the cost.
const collectorPercent = 400

// tuneCollector configures the garbage collector for the configured sizes and keeps adjusting it
// until stop is called. GOGC and GOMEMLIMIT take precedence.
func tuneCollector(c config.Config, getenv func(string) string) (stop func()) {
	if getenv("GOGC") == "" {
		debug.SetGCPercent(collectorPercent)
	}
	if getenv("GOMEMLIMIT") != "" {
		return func() {}
	}
	least, most := memoryLimit(c), memoryCeiling(c.Memory)
	debug.SetMemoryLimit(least)
	stopped, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				if getenv("GOGC") == "" {
					collectSmallHeap()
				}
				adjustMemoryLimit(least, most)
			case <-stopped:
				return
			}
		}
	}()
	return func() {
		close(stopped)
		<-ended
	}
}

// memoryLimit returns the soft limit at which the collector starts to run more often. It is the sum
// of five memtables, the block cache, object store read-ahead and an allowance for requests. The
// allowance is a quarter of the in-flight request budget, which is rarely fully used. It is at
// least 64 MiB, to cover general overhead. Exceeding the limit rejects no requests.
func memoryLimit(c config.Config) int64 {
	sum := 5*c.Storage.SealBytes + c.Storage.BlockCacheBytes + c.Memory.Scale(objstore.ReadAheadBytes) + max(c.Limits.MaxInflightBytes/4, 64<<20)
	return min(sum, memoryCeiling(c.Memory))
}

// memoryCeiling reserves a quarter of the memory for the binary, kernel buffers and allocations
// during a collection.
func memoryCeiling(m config.Memory) int64 {
	if m.Bytes == 0 {
		return math.MaxInt64
	}
	return m.Bytes / 4 * 3
}

// reportMemory registers the memory metric, and logs scaled sizes and settings that do not fit.
func (p *process) reportMemory() {
	c := &p.config
	p.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_memory_limit_bytes",
		Help: "Memory that the node is sized for; 0 if unknown."}, func() float64 { return float64(c.Memory.Bytes) }))
	if c.Memory.Small() {
		p.logs.Info("unset sizes are scaled to "+c.Memory.String(), "max_value_bytes", config.FormatSize(c.Limits.MaxValueBytes),
			"max_batch_bytes", config.FormatSize(c.Limits.MaxBatchBytes), "see", "scribe-node config print")
	}
	if warning := c.MemoryWarning(); warning != "" {
		p.logs.Warn(warning)
	}
}

// adjustMemoryLimit sets the memory limit to a value between least and most that leaves headroom
// above the live heap. With a limit at or below the live size, the collector would run constantly
// and use up to half of the CPU without freeing anything. Constant collection is still better than
// being killed, so the limit never exceeds most.
func adjustMemoryLimit(least, most int64) {
	limit := min(max(least, liveMemoryBytes()/4*5), most)
	// Ignore small decreases, which are not worth repacing the collector.
	if now := debug.SetMemoryLimit(-1); limit > now || limit == least || limit < now-now/8 {
		debug.SetMemoryLimit(limit)
	}
}

// liveMemoryBytes returns the live heap after the last collection plus the runtime's non-heap
// memory.
func liveMemoryBytes() int64 {
	const live, total = "/gc/heap/live:bytes", "/memory/classes/total:bytes"
	heap := []string{"/memory/classes/heap/objects:bytes", "/memory/classes/heap/unused:bytes",
		"/memory/classes/heap/free:bytes", "/memory/classes/heap/released:bytes"}
	samples := []metrics.Sample{{Name: live}, {Name: total}}
	for _, name := range heap {
		samples = append(samples, metrics.Sample{Name: name})
	}
	metrics.Read(samples)
	sum := int64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
	for _, s := range samples[2:] {
		sum -= int64(s.Value.Uint64())
	}
	return sum
}
