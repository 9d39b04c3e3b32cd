package sstable

import (
	"io"
	"slices"
	"sync"
	"time"
)

const (
	maxScratchBytes  = 8 << 30 // of all copies
	maxCopies        = 16      // admitted at a time
	maxTrackedCopies = 64      // including those that readers are still paying for
	maxLoadedBuckets = 64
	// A copy is in use until it has had no reader for copyInUse, or until all of its readers have
	// reached its end. Only a copy that is not in use is dropped to make space for another, so
	// readers cannot evict each other's copies.
	copyInUse = 10 * time.Second
	copyIdle  = time.Minute // after which Sweep drops a copy; copyInUse if it was read to its end
)

// A ScratchFile holds one copy. Close deletes it, and may be concurrent with reads and writes,
// which then fail.
type ScratchFile interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
}

// TransposerOptions configures a Transposer. All fields are required.
type TransposerOptions struct {
	// MemoryBytes limits the memory: two thirds for passes and for copies that have no file, and
	// one third for the buckets that were read last.
	MemoryBytes uint64
	// SpareBytes returns the disk space that nothing else needs. A new copy takes at most a quarter
	// of it. If there is no spare space, copies are kept in memory and have small windows.
	SpareBytes func() uint64
	CreateFile func() (ScratchFile, error)
	Now        func() time.Time
	OnCopy     func()      // called when a pass starts; the owner should then call Sweep regularly
	OnFailure  func(error) // called when a copy is abandoned; its readers continue without it
}

// A Transposer keeps disposable, seq-ordered copies of the segments that are being read in seq
// order. With random keys, consecutive seqs are in unrelated blocks, so a reader of a segment that
// exceeds the block cache would otherwise read a block for each entry. The readers of a segment
// build its copy and share it. A Transposer is safe for concurrent use and starts no goroutines.
type Transposer struct {
	opts    TransposerOptions
	share   uint64     // a third of the memory
	closeMu sync.Mutex // held while closing dropped files; acquired before mu

	mu      sync.Mutex
	copies  []*seqCopy
	loaded  []*loadedBucket // least recently used first
	dropped []ScratchFile   // not yet closed, which can be slow
	stats   TransposerStats // the counters only
}

// TransposerStats is a snapshot of a Transposer's state and counters.
type TransposerStats struct {
	Copies                 uint64 // complete or being built
	MemoryBytes, DiskBytes uint64 // reserved
	Built                  uint64
	Rejected               uint64 // passes not started for lack of space
	Failed                 uint64
}

// NewTransposer returns a Transposer without copies.
func NewTransposer(opts TransposerOptions) *Transposer {
	return &Transposer{opts: opts, share: max(opts.MemoryBytes/3, smallBucketBytes)}
}

// Stats reports the current usage and the counters.
func (x *Transposer) Stats() TransposerStats {
	x.mu.Lock()
	defer x.mu.Unlock()
	s := x.stats
	s.Copies, s.MemoryBytes, s.DiskBytes = x.usage()
	s.MemoryBytes += x.loadedBytes()
	return s
}

// Forget drops the copies of a table that is being closed. The next Sweep deletes their files.
func (x *Transposer) Forget(t *Table) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.dropIf(func(c *seqCopy) bool { return c.t == t })
}

// Sweep drops the idle copies and deletes the files of all dropped ones. It reports whether any
// copy remains.
func (x *Transposer) Sweep() (remains bool) {
	now := x.opts.Now()
	x.mu.Lock()
	x.dropIf(func(c *seqCopy) bool {
		idle := now.Sub(c.usedAt)
		return idle >= copyIdle || (c.isFinished() && idle >= copyInUse)
	})
	remains = len(x.copies) > 0
	x.mu.Unlock()
	x.closeDropped()
	return remains
}

// DropFiles drops the copies on disk and deletes their files. It reports whether there were any.
func (x *Transposer) DropFiles() (freed bool) {
	x.mu.Lock()
	x.dropIf(func(c *seqCopy) bool { return c.chunkBytes > 0 })
	x.mu.Unlock()
	return x.closeDropped()
}

func (x *Transposer) closeDropped() (closed bool) {
	x.closeMu.Lock()
	defer x.closeMu.Unlock()
	x.mu.Lock()
	files := x.dropped
	x.dropped = nil
	x.mu.Unlock()
	for _, f := range files {
		_ = f.Close() // the contents are disposable
	}
	return len(files) > 0
}

// dropIf drops the copies that match. The caller must hold mu.
func (x *Transposer) dropIf(matches func(*seqCopy) bool) {
	x.copies = slices.DeleteFunc(x.copies, func(c *seqCopy) bool {
		if !matches(c) {
			return false
		}
		c.isDropped.Store(true)
		if c.file != nil {
			x.dropped = append(x.dropped, c.file)
		}
		return true
	})
	x.loaded = slices.DeleteFunc(x.loaded, func(b *loadedBucket) bool { return b.copy.isDropped.Load() })
}

// abandon drops a copy after an error. The error is not returned to the reader. If it concerns a
// block that the reader needs, the reader gets the same error when it reads that block.
func (x *Transposer) abandon(c *seqCopy, err error) {
	x.mu.Lock()
	isNew := !c.isDropped.Load() // otherwise the error may come from closing the file
	if isNew {
		x.stats.Failed++
		x.dropIf(func(other *seqCopy) bool { return other == c })
	}
	x.mu.Unlock()
	if isNew {
		x.opts.OnFailure(err)
	}
	x.closeDropped()
}

// findCopy returns the tracked copy of s that covers seq, or nil.
func (x *Transposer) findCopy(s *subset, seq uint64) *seqCopy {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.findLocked(s, seq)
}

func (x *Transposer) findLocked(s *subset, seq uint64) *seqCopy {
	for _, c := range x.copies {
		if c.covers(seq) && c.isOf(s) {
			return c
		}
	}
	return nil
}

// getBucket returns the bucket of a ready copy that covers seq, or nil if it is unavailable.
func (x *Transposer) getBucket(c *seqCopy, seq uint64, mayLoad bool) *loadedBucket {
	if c.isDropped.Load() {
		return nil
	}
	b := x.findLoaded(c, seq)
	if b == nil && mayLoad {
		var err error
		if b, err = c.loadBucket(seq); err != nil {
			x.abandon(c, err)
		}
	}
	if b != nil {
		x.keepLoaded(b)
	}
	return b
}

// findLoaded returns the bucket of c that covers seq if it is in memory.
func (x *Transposer) findLoaded(c *seqCopy, seq uint64) *loadedBucket {
	x.mu.Lock()
	defer x.mu.Unlock()
	if i := slices.IndexFunc(x.loaded, func(b *loadedBucket) bool { return b.copy == c && b.covers(seq) }); i >= 0 {
		return x.loaded[i]
	}
	return nil
}

// keepLoaded makes b the most recently used bucket, because the next page probably starts in it.
func (x *Transposer) keepLoaded(b *loadedBucket) {
	c, now := b.copy, x.opts.Now()
	x.mu.Lock()
	defer x.mu.Unlock()
	if c.isDropped.Load() {
		return
	}
	c.usedAt = now
	c.enterBucket(b.first)
	x.loaded = append(slices.DeleteFunc(x.loaded, func(old *loadedBucket) bool { return old.copy == c && old.first == b.first }), b)
	for len(x.loaded) > maxLoadedBuckets || (len(x.loaded) > 1 && x.loadedBytes() > x.share) {
		x.loaded = slices.Delete(x.loaded, 0, 1)
	}
}

func (x *Transposer) loadedBytes() (sum uint64) {
	for _, b := range x.loaded {
		sum += b.memoryBytes()
	}
	return sum
}
