package ledger

import (
	"sync"
	"time"
)

const (
	// busyFanIn is the factor by which Limits.FanIn grows while writes come fast.
	busyFanIn = 4
	// Writes come fast when the flusher works for one part in busyShare of the time, or more.
	busyShare = 6
	// maxFill bounds the time between two full memtables while writes come fast, on however slow a machine.
	maxFill = 30 * time.Second
)

// compactionPace says whether writes come fast for this machine. Then merges are proposed later and are wider, so that each entry
// is merged fewer times while the processor is busy with writes. It influences only what a leader proposes, never what a
// replica builds.
type compactionPace struct {
	mu   sync.Mutex
	last time.Time     // when a full memtable had been flushed; guarded by mu
	gap  time.Duration // from the one before to it; guarded by mu
	took time.Duration // how long its flush took; guarded by mu
}

// Flushed notes that a full memtable was flushed.
func (p *compactionPace) Flushed(now time.Time, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gap, p.last, p.took = now.Sub(p.last), now, took
}

// Fast says that the last two full memtables followed each other fast, and that the next one is not overdue.
func (p *compactionPace) Fast(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gap < min(busyShare*p.took, maxFill) && now.Sub(p.last) < 2*p.gap
}
