package ledger

import (
	"errors"
	"fmt"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// sweepInterval is the time between searches for idle copies, while there are any copies.
const sweepInterval = 5 * time.Second

// seqCopies is the ledger's sstable.Transposer, with the scratch files and the timer that it needs.
// The files are temporary files in the segment directory, so Open removes any left by a crash.
type seqCopies struct {
	*sstable.Transposer
	dir    *directory
	spare  func() uint64 // Options.SpareBytes
	manual bool
	files  atomic.Uint64 // number of the last file

	mu     sync.Mutex
	timer  *time.Timer // nil unless a sweep is scheduled; guarded by mu
	closed bool        // guarded by mu
}

// copiesFor returns new copies, or those of Options.Earlier, whose tables may be shared.
func copiesFor(o Options, dir *directory) *seqCopies {
	if o.Earlier != nil {
		o.Earlier.segments.copies.Sweep()
		return o.Earlier.segments.copies
	}
	c, logger := &seqCopies{dir: dir, spare: o.SpareBytes, manual: o.Manual}, o.Logger
	c.Transposer = sstable.NewTransposer(sstable.TransposerOptions{
		MemoryBytes: uint64(max(o.BlockCacheBytes, 0)) / 8 * 3,
		SpareBytes:  c.spareBytes,
		CreateFile:  c.createFile,
		Now:         o.Now,
		OnCopy:      c.scheduleSweep,
		OnFailure: func(err error) {
			logger.Warn("abandoned the copy of a segment in seq order; its readers read the segment directly", "error", err)
		},
	})
	return c
}

// DropScratch deletes the scratch files that speed up reads in seq order, and reports whether there
// were any. The owner calls it when disk space is short.
func (l *Ledger) DropScratch() bool { return l.segments.copies.DropFiles() }

func (c *seqCopies) spareBytes() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.spare == nil {
		return 0
	}
	return c.spare()
}

func (c *seqCopies) createFile() (sstable.ScratchFile, error) {
	name := path.Join(c.dir.segmentDir(), fmt.Sprintf("seq-order-%d%s", c.files.Add(1), temporarySuffix))
	f, err := c.dir.fs.Create(name)
	if err != nil {
		return nil, err
	}
	return &scratchFile{File: f, name: name, dir: c.dir}, nil
}

func (c *seqCopies) scheduleSweep() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer == nil && !c.closed && !c.manual {
		c.timer = time.AfterFunc(sweepInterval, c.sweep)
	}
}

func (c *seqCopies) sweep() {
	c.mu.Lock()
	c.timer = nil
	c.mu.Unlock()
	if c.Sweep() {
		c.scheduleSweep()
	}
}

// close deletes the files. Iterators that are still open create no new files.
func (c *seqCopies) close() {
	c.mu.Lock()
	c.closed = true
	if c.timer != nil {
		c.timer.Stop()
	}
	c.mu.Unlock()
	c.DropFiles()
}

// A scratchFile is a file that Close deletes.
type scratchFile struct {
	vfs.File
	name string
	dir  *directory
}

func (f *scratchFile) Close() error {
	// Do not pause between the steps, because a reader or the log may be waiting for the space.
	return errors.Join(f.File.Close(), f.dir.removeFile(f.name, func(time.Duration) error { return nil }))
}
