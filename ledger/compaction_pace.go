package ledger

import (
	"sync"
	"time"
)

const (
	// busyFanIn is the factor by which compactionLimits.FanIn grows under heavy write load.
	busyFanIn = 4
	// Write load is heavy when the flusher is busy for at least 1/busyShare of the time.
	busyShare = 6
	// maxFill is the longest interval between full memtables that counts as heavy load, however
	// slow the machine is.
	maxFill = 30 * time.Second
	// A segment with at least this many versions per key comes from a load that overwrites keys.
	overwriteVersions = 4
)

// compactionPace detects write load that is heavy for this machine. Under such load, compactions
// are proposed later and have more inputs, so each entry is rewritten fewer times while the CPU is
// busy. This affects only what a leader proposes, never what a replica builds.
//
// A load that overwrites keys is exempt. The segments of such a load all have the same keys, so a
// scan reads each key from every segment. A backlog of these segments would multiply the cost of
// reads.
type compactionPace struct {
	mu         sync.Mutex
	last       time.Time     // when the last full memtable was flushed; guarded by mu
	gap        time.Duration // interval between the last two such flushes; guarded by mu
	flushTime  time.Duration // duration of the last flush; guarded by mu
	overwrites bool          // the last segment has many versions per key; guarded by mu
}

// recordFlush records the flush of a full memtable with these numbers of entries and distinct keys.
func (p *compactionPace) recordFlush(now time.Time, took time.Duration, entries, keys uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gap, p.last, p.flushTime = now.Sub(p.last), now, took
	p.overwrites = entries >= overwriteVersions*keys
}

// shouldDefer reports whether small compactions should wait: the last two full memtables were
// flushed in quick succession, the next one is not overdue, and the load writes mostly new keys.
func (p *compactionPace) shouldDefer(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gap < min(busyShare*p.flushTime, maxFill) && now.Sub(p.last) < 2*p.gap && !p.overwrites
}
