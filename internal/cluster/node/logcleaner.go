package node

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	// prepareRetry is how often the log cleaner retries preallocation on a full disk.
	prepareRetry = time.Second
	// trimInterval is how often retention is reevaluated while no new entries are flushed.
	trimInterval = time.Second
	// maxFlushMarks limits the resolution with which the age of the flushed log is tracked.
	maxFlushMarks = 256
)

// logCleaner preallocates the next log file and removes the files whose entries are in segments, so
// that the log writer does not have to wait for either task. It also monitors free disk space,
// notices a deleted or replaced log, and keeps the IDENTITY file up to date.
// It is woken by ticks, and by writes that fill a log file or
// use much space.
//
// Unflushed entries are always kept. Flushed entries let a lagging member catch up without a
// snapshot, so they are retained within limits on size and age, unless the disk is nearly full.
type logCleaner struct {
	opts       *Options
	log        *wal.Log
	status     *atomic.Pointer[raft.Status]
	rebuilding *atomic.Bool
	space      *diskSpace
	lifecycle  *lifecycle
	identity   *datadir.Dir
	inbox      *inbox
	disk       *diskMonitor
	fail       func(error)

	jobs      condition.Jobs
	wakeup    chan struct{} // capacity 1
	compacted atomic.Uint64 // the core needs no entries up to this index; set by the raft loop

	// Owned by the log cleaner's goroutine, and by Open before that starts.
	trimmed   uint64    // the files up to this index have been removed
	checkedAt time.Time // when retention was last evaluated
	flushes   flushHistory
	retry     stepwise.Timer // set while the disk is full, to skip preallocation on every write's wakeup
}

func (c *logCleaner) wake() { signal(c.wakeup) }

// step implements [Driver.CleanLogStep].
func (c *logCleaner) step() (worked bool, err error) {
	if err := c.lifecycle.err(); err != nil {
		return false, err
	}
	if c.rebuilding.Load() {
		return false, nil
	}
	if err := c.checkLogFile(); err != nil {
		c.fail(err)
		return false, err
	}
	c.refreshFreeSpace()
	c.updateIdentity()
	if !c.lifecycle.caughtUp.Load() {
		// The first log file is enough for startup. Allocating a second would compete for the disk.
		return false, nil
	}
	worked = c.trimLog()
	if worked || c.retry.IsDue(c.opts.Now()) {
		c.retry = stepwise.Timer{}
		if !c.prepareNextFile() {
			c.retry.Set(c.opts.Now(), prepareRetry)
		}
	}
	return worked, nil
}

// checkLogFile returns an error if a restart would not find what the log appends.
func (c *logCleaner) checkLogFile() error {
	if err := c.log.CheckDeleted(); err != nil {
		return err
	}

	err := c.log.CheckPath()
	if errors.Is(err, wal.ErrPoisoned) {
		return err
	}
	// The directory may only have been renamed, or its file system may be unreachable. Either loses nothing.
	c.jobs.RecordFinal(logPathJob, "", err)
	return nil
}

// pause returns how long to wait for a wakeup before the next step, or 0 if there is no limit.
func (c *logCleaner) pause() time.Duration {
	if c.retry == (stepwise.Timer{}) {
		return 0
	}
	return c.retry.Remaining(c.opts.Now())
}

// refreshFreeSpace updates the free space estimate, and reclaims log space if the disk is low.
func (c *logCleaner) refreshFreeSpace() { c.disk.refreshFreeSpace(c.reclaimSpace) }

// updateIdentity brings the IDENTITY file up to date with the membership and the feature level.
func (c *logCleaner) updateIdentity() {
	err := c.identity.NoteMembers(c.status.Load())
	c.jobs.Record(membersJob, c.opts.Now(), err)
	level := c.identity.Level()
	if err := c.identity.MarkRequestedLevel(); err != nil && !vfs.IsShortage(err) {
		c.fail(err)
	}
	if c.identity.Level() > level {
		c.inbox.wake() // the raft loop waits to propose the level
	}
}

// prepareNextFile preallocates the next log file and reports whether one is ready.
func (c *logCleaner) prepareNextFile() bool {
	if c.log.Prepared() {
		c.jobs.Forget(preallocationJob)
		c.disk.recordAllocation(nil)
		return true
	}
	err := c.disk.checkSpaceForFile(c.log.FileBytes())
	if err == nil {
		if err = c.log.Prepare(); err != nil && !vfs.IsShortage(err) {
			// If the error is fatal, the log's Err reports it and Append returns it again.
			c.jobs.Record(preallocationJob, c.opts.Now(), err)
			c.opts.Logger.Warn("failed to preallocate the next log file; will retry", "error", err)
			return false
		}
	}
	c.jobs.Forget(preallocationJob) // The disk monitor reports a shortage.
	c.disk.recordAllocation(err)
	return err == nil
}

// trimLog removes the log files that neither the ledger nor the core needs, and reports whether it
// removed any.
func (c *logCleaner) trimLog() bool {
	flushed, now := c.compacted.Load(), c.opts.Now()
	isNew := c.flushes.record(flushed, now)
	if !isNew && now.Sub(c.checkedAt) < trimInterval && !now.Before(c.checkedAt) {
		return false
	}
	c.checkedAt = now
	return c.removeFilesThrough(c.currentRetention(now).trimIndex(flushed, c.log.Spans()))
}

// reclaimSpace frees the spare log files and the files retained for lagging members. It reports
// whether it freed any files.
func (c *logCleaner) reclaimSpace() bool {
	dropped := c.removeFilesThrough(logRetention{}.trimIndex(c.compacted.Load(), c.log.Spans()))
	return c.log.RemoveSurplus() > 0 || dropped
}

// removeFilesThrough removes the log files up to index and reports whether there were any.
func (c *logCleaner) removeFilesThrough(index uint64) bool {
	if index <= c.trimmed {
		return false
	}
	err := c.log.Trim(index)
	c.jobs.Record(logTrimJob, c.opts.Now(), err)
	if err != nil {
		c.opts.Logger.Warn("failed to remove old log files; will retry", "error", err)
		c.flushes = c.flushes[:0]
		return false
	}
	c.trimmed = index
	return true
}

// currentRetention returns how much of the flushed log to retain. Nothing is retained if there is
// no other member or the disk is nearly full.
func (c *logCleaner) currentRetention(now time.Time) logRetention {
	r := logRetention{bytes: max(c.opts.KeepLogBytes, 0), aged: c.flushes.expiredIndex(now, max(c.opts.KeepLogAge, 0))}
	if usage := c.space.lastUsage(); usage.IsNearWatermark() {
		// On a small disk, the log would otherwise displace every segment and every compaction.
		r.bytes = min(r.bytes, int64(usage.HeadroomBytes/2))
	}
	st := c.status.Load()
	switch {
	case len(st.Members.Members) <= 1 || c.disk.logFull.Load() || c.space.low.Load() ||
		c.disk.checkSpaceForFile(c.log.FileBytes()) != nil:
		r.bytes = 0
	case st.Role == raft.Leader:
		// Only the leader knows which entries the members still need. A follower retains entries
		// regardless of need, because it may become the leader at any time.
		r.needed = raft.MaxIndex
		for _, p := range st.Peers {
			r.needed = min(r.needed, p.Match)
		}
	}
	return r
}

// A logRetention describes how much of the flushed log to keep.
type logRetention struct {
	bytes  int64
	needed uint64 // no other member needs the entries up to this index
	aged   uint64 // the entries up to this index exceed the age limit
}

// trimIndex returns the index up to which log files can be removed. A file must be flushed before
// it can be removed. A flushed file is removable if it is unneeded, too old or over the size limit.
// spans describes the log's files. The last file is never removed.
func (r logRetention) trimIndex(flushed uint64, spans []wal.Span) (index uint64) {
	var kept int64
	for i := len(spans) - 2; i >= 0; i-- {
		s := spans[i]
		if s.Last > flushed {
			continue
		}
		kept += s.Bytes
		if s.Last <= r.needed || s.Last <= r.aged || kept > r.bytes {
			return s.Last // this file and all older ones
		}
	}
	return 0
}

// flushHistory records when each part of the log was flushed to segments, oldest first.
type flushHistory []flushMark

// A flushMark records that the entries up to index were in segments at the given time.
type flushMark struct {
	index uint64
	at    time.Time
}

// record notes that the entries up to index are in segments now, and reports whether the flushed
// index has advanced.
func (h *flushHistory) record(index uint64, now time.Time) (isNew bool) {
	marks := *h
	if n := len(marks); n > 0 && marks[n-1].index >= index {
		return false
	}
	if len(marks) == maxFlushMarks {
		// Drop every other mark. The affected entries then appear younger than they are.
		kept := marks[:0]
		for i := 1; i < maxFlushMarks; i += 2 {
			kept = append(kept, marks[i])
		}
		marks = kept
	}
	*h = append(marks, flushMark{index, now})
	return true
}

// expiredIndex returns the index up to which all entries have been in segments for longer than age.
func (h flushHistory) expiredIndex(now time.Time, age time.Duration) (index uint64) {
	for _, mark := range h {
		if now.Sub(mark.at) <= age {
			break
		}
		index = mark.index
	}
	return index
}
