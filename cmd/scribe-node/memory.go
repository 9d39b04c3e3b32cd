package main

import (
	"math"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// collectorPercent lets the heap grow to five times what is live before the collector runs, as long as that stays below
// the limit. A request leaves a few kilobytes of garbage and nothing else, so it is the frequency that costs.
const collectorPercent = 400

// tuneCollector sets the garbage collector for the configured sizes, and sees to it that it has room, until stop is called.
// The Go runtime's own variables win.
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
				leaveRoom(least, most)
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

// memoryLimit is where the garbage collector begins to work harder, rather than let the heap grow to a multiple of what
// is live: five memtables, the cache, what is read ahead of the object store, and a part of what requests may hold, which
// they seldom do all at once, or what a node has besides. It is a soft limit and refuses nothing.
func memoryLimit(c config.Config) int64 {
	sum := 5*c.Storage.SealBytes + c.Storage.BlockCacheBytes + c.Memory.Scale(objstore.ReadAheadBytes) + max(c.Limits.MaxInflightBytes/4, 64<<20)
	return min(sum, memoryCeiling(c.Memory))
}

// memoryCeiling leaves a quarter of the memory for the program, the kernel's buffers, and what is allocated while the collector runs.
func memoryCeiling(m config.Memory) int64 {
	if m.Bytes == 0 {
		return math.MaxInt64
	}
	return m.Bytes / 4 * 3
}

// fitNode scales the bounds that have no setting.
func fitNode(o *node.Options, m config.Memory) {
	if !m.Small() {
		return
	}
	o.MaxQueueBytes, o.MaxInboxBytes, o.MaxPendingBytes = m.Scale(256<<20), m.Scale(256<<20), uint64(m.Scale(64<<20))
	o.Ledger.MemtableBytes = 5 * o.Ledger.SealBytes
	o.Ledger.ResidentBytes = m.Scale(8 << 20) // of each of some dozen segments
}

// sayMemory logs what a small memory has changed, and what does not fit.
func (p *process) sayMemory() {
	c := &p.config
	p.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_memory_limit_bytes",
		Help: "Memory that the node plans with; 0 when it is not known."}, func() float64 { return float64(c.Memory.Bytes) }))
	if c.Memory.Small() {
		p.logs.Info("sizes that are not set are scaled to "+c.Memory.String(), "max_value_bytes", config.FormatSize(c.Limits.MaxValueBytes),
			"max_batch_bytes", config.FormatSize(c.Limits.MaxBatchBytes), "see", "scribe-node config print")
	}
	if warning := c.MemoryWarning(); warning != "" {
		p.logs.Warn(warning)
	}
}

// leaveRoom sets the limit to least, or so far above what is live that the collector can rest: with a limit at what is
// live or below it, it would run all the time and take up to half of the processors, to free nothing. That is still better than
// to be killed, so the limit never passes most.
func leaveRoom(least, most int64) {
	limit := min(max(least, needed()/4*5), most)
	// A little more or less is not worth a new pace of the collector.
	if now := debug.SetMemoryLimit(-1); limit > now || limit == least || limit < now-now/8 {
		debug.SetMemoryLimit(limit)
	}
}

// needed is what was live when the collector ran last, and what the runtime has besides the heap.
func needed() int64 {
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
