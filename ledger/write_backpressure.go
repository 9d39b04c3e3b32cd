package ledger

import (
	"math"
	"time"
)

const (
	// maxWriteDelay is the delay of a small write when memory is nearly full. A large write waits
	// up to twice as long.
	maxWriteDelay = 100 * time.Millisecond
	// delayedBytes is the size of a small write. Larger writes are delayed in proportion to their
	// size, because they use as much memory as many small ones.
	delayedBytes = 16 << 10
)

// WriteDelay returns how long a write of the given size should wait before it is proposed. The
// delay is zero while flushing keeps up, and then grows until Backlog rejects writes. Writers thus
// slow to the flush rate instead of stalling for a whole flush.
func (l *Ledger) WriteDelay(bytes int) time.Duration {
	d := l.baseWriteDelay()
	if d == 0 {
		return 0
	}
	if bytes > delayedBytes {
		d = time.Duration(float64(d) * float64(bytes) / delayedBytes)
	}
	d = min(d, 2*maxWriteDelay)
	l.metrics.writeDelays.Inc()
	l.metrics.delaySeconds.Add(d.Seconds())
	return d
}

// baseWriteDelay returns the delay of a small write. It grows cubically as memory use rises between
// two bounds. The lower bound is above the usage of one filling and one flushing memtable, and the
// upper bound is MaxSealed memtables.
func (l *Ledger) baseWriteDelay() time.Duration {
	from, full := l.opts.SealBytes*int64(l.opts.MaxSealed+1)/2, l.opts.SealBytes*int64(l.opts.MaxSealed)
	over := l.memoryBytes() - from
	if over <= 0 || from >= full {
		return 0
	}
	filled := min(1, float64(over)/float64(full-from))
	return time.Duration(filled * filled * filled * float64(maxWriteDelay))
}

// memoryBytes returns the total size of all memtables.
func (s *views) memoryBytes() int64 {
	v := s.peekView()
	sum := v.active.Bytes()
	for _, m := range v.sealed {
		sum += m.mem.Bytes()
	}
	return sum
}

// UnflushedBytes returns an upper bound on the disk space needed to flush the memtables. An entry
// takes more space in a memtable than in a segment.
func (l *Ledger) UnflushedBytes() int64 {
	v := l.peekView()
	sum := v.active.Bytes()
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	for _, s := range v.sealed {
		if s.built == nil {
			sum += s.mem.Bytes()
		}
	}
	return sum
}

// Backlog reports whether writes must wait for the flusher. They must wait if there are too many
// sealed memtables. They must also wait if the active memtable could not be sealed and has reached
// twice its limit, or if the memtables are near MaxMemtableBytes. cause is the flusher's error, or
// nil if the flusher is only slow.
func (l *Ledger) Backlog() (full bool, cause error) {
	v := l.peekView()
	// The last third is for the writes that are already in the log. A leader that cannot flush thus
	// rejects writes before it has to stop applying, and keeps serving reads.
	isNearLimit := len(v.sealed) > 0 && l.MemtableCapacity() < l.opts.MaxMemtableBytes/3
	if len(v.sealed) < l.opts.MaxSealed && v.active.Bytes() < 2*l.opts.SealBytes && !isNearLimit {
		return false, nil
	}
	return true, l.flusher.lastError()
}

// Overfull reports whether the apply loop should pause. It should pause if the memtables exceed
// MemtableBytes and IsFlushing.
func (l *Ledger) Overfull() bool {
	return l.opts.MemtableBytes > 0 && l.memoryBytes() > l.opts.MemtableBytes && l.IsFlushing()
}

// MemtableCapacity returns the bytes that the memtables can take before they reach
// MaxMemtableBytes. The result is negative if they are beyond that limit.
func (l *Ledger) MemtableCapacity() int64 {
	if l.opts.MaxMemtableBytes == 0 {
		return math.MaxInt64
	}
	return l.opts.MaxMemtableBytes - l.memoryBytes()
}

// IsAtMemoryLimit reports whether the apply loop must stop until a flush has freed memory, however
// long that takes. It returns false while only a later entry, a seal or a segment's record, can
// free memory, because stopping would then be permanent. The leader's Backlog bounds the writes
// before that entry.
func (l *Ledger) IsAtMemoryLimit() bool { return l.MemtableCapacity() <= 0 && l.hasFlushWork() }

// IsFlushing reports whether the flusher has work and is not failing. While it fails, applying and
// reads continue until IsAtMemoryLimit.
func (l *Ledger) IsFlushing() bool { return l.hasFlushWork() && l.flusher.lastError() == nil }

// hasFlushWork reports whether the flusher can work on the oldest memtable without another log
// entry.
func (l *Ledger) hasFlushWork() bool {
	sealed := l.peekView().sealed
	if len(sealed) == 0 {
		return false
	}
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	oldest := sealed[len(sealed)-1]
	return oldest.built == nil || oldest.recorded != nil
}

// OverdueSeal reports whether MemtableBytes is set and the active memtable has reached twice
// SealBytes, which happens when the leader seals at a larger size than this member would.
func (l *Ledger) OverdueSeal() bool {
	return l.opts.MemtableBytes > 0 && l.peekView().active.Bytes() >= 2*l.opts.SealBytes
}
