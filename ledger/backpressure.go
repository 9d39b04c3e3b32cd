package ledger

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// maxWriteDelay is how long a small write waits when memory is all but full; a large one waits up to twice that.
	maxWriteDelay = 100 * time.Millisecond
	// delayedBytes is a small write. A larger one waits longer, in proportion: it fills as much memory as many small ones.
	delayedBytes = 16 << 10
)

// WriteDelay is how long a write of so many bytes should wait before it is proposed, because the flusher is falling behind.
// It is 0 as long as memtables are flushed as fast as they fill, and then grows until Backlog refuses writes. So writers
// settle at the speed of the flusher, and do not all stop for the length of a flush.
func (l *Ledger) WriteDelay(bytes int) time.Duration {
	d := l.delay()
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

// delay is the wait of a small write. It grows with the cube of how much is filled between two bounds. The lower bound is not
// reached while one memtable fills and another is flushed; at the upper one there are MaxSealed memtables.
func (l *Ledger) delay() time.Duration {
	from, full := l.opts.SealBytes*int64(l.opts.MaxSealed+1)/2, l.opts.SealBytes*int64(l.opts.MaxSealed)
	over := l.memoryBytes() - from
	if over <= 0 || from >= full {
		return 0
	}
	filled := min(1, float64(over)/float64(full-from))
	return time.Duration(filled * filled * filled * float64(maxWriteDelay))
}

// memoryBytes is what all memtables hold.
func (l *Ledger) memoryBytes() int64 {
	v := l.peek()
	sum := v.active.Bytes()
	for _, s := range v.sealed {
		sum += s.mem.Bytes()
	}
	return sum
}

const (
	// mergeMarginBytes is what a merge leaves free beside what the entries in memory will take, for the log and the manifest.
	mergeMarginBytes = 16 << 20
	// mergeScratchBytes is what a merge's scratch file takes for an entry, rounded up.
	mergeScratchBytes = 64
)

// UnflushedBytes is an upper bound of what the segments of the entries in memory will take on disk: a memtable counts more
// for an entry than a segment stores.
func (l *Ledger) UnflushedBytes() int64 {
	v := l.peek()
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

// checkSpace says why a merge of these segments must wait. A merge is of no use before it is complete, and until then it must
// not take the space that flushes need. It may take the space that clients' writes are refused for. The error is one of
// vfs.IsNoSpace. Where the file system does not tell its free space, the merge is tried.
func (c *compactor) checkSpace(inputs []*table) error {
	var need int64
	for _, t := range inputs {
		info := t.Info()
		need += int64(info.Bytes) + mergeScratchBytes*int64(info.Entries)
	}
	space, err := c.l.opts.FS.Space(c.l.opts.Dir)
	leave := mergeMarginBytes + c.l.UnflushedBytes()
	if err != nil || space.Free >= uint64(need+leave) {
		return nil
	}
	return fmt.Errorf("%w: %d bytes to write, and %d to leave for the entries in memory, do not fit into %d",
		vfs.ErrReserved, need, leave, space.Free)
}

// Backlog says whether writes must wait for the flusher: there are too many sealed memtables, or the active one has grown to
// twice its bound because it could not be sealed. cause is the flusher's error; nil when it is merely busy.
func (l *Ledger) Backlog() (full bool, cause error) {
	v := l.peek()
	if len(v.sealed) < l.opts.MaxSealed && v.active.Bytes() < 2*l.opts.SealBytes {
		return false, nil
	}
	return true, l.flusher.lastError()
}

// Overfull says whether applying should wait: the memtables pass MemtableBytes, and the flusher can drop the oldest one without a
// further entry of the log, or has yet to build it. A flusher that fails is not waited for, so that reads go on.
func (l *Ledger) Overfull() bool {
	sealed := l.peek().sealed
	if l.opts.MemtableBytes == 0 || len(sealed) == 0 || l.memoryBytes() <= l.opts.MemtableBytes {
		return false
	}
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	oldest := sealed[len(sealed)-1]
	return l.flusher.err == nil && (oldest.built == nil || oldest.recorded != nil)
}

// OverdueSeal says whether the active memtable has outgrown its share of MemtableBytes, because the leader seals later than this member would.
func (l *Ledger) OverdueSeal() bool {
	return l.opts.MemtableBytes > 0 && l.peek().active.Bytes() >= 2*l.opts.SealBytes
}
