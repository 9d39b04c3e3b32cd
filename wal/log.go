package wal

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/raft"
)

var (
	// ErrPoisoned is wrapped by every error after a failed write or sync. The log accepts no more
	// writes. The process should exit so that the next Open verifies the files.
	ErrPoisoned = errors.New("wal: the log is poisoned by an earlier failure")
	// ErrClosed is returned by a log after Close.
	ErrClosed = errors.New("wal: the log is closed")
	// ErrOrder indicates that a batch does not continue the log, because of a gap, a decreasing
	// term, a changed vote within a term, or a trimmed index. It is a caller error; the log is
	// unchanged and usable.
	ErrOrder = errors.New("wal: the batch does not continue the log")
)

// A Log is an open write-ahead log. One goroutine appends, and any number of others may call the
// remaining methods concurrently.
//
// Locks are taken in one of two orders: appendMu → trimMu → mu, or prepareMu → mu. The spare pool's
// lock is always taken last.
type Log struct {
	opts    Options
	metrics *metrics
	spares  sparePool
	owner   Owner // set by Open
	inPlace bool  // new files are overwritten in place; set by Open

	countsNames atomic.Bool // the file system has reported that a file has a name
	// hasUnstableNumbers indicates that the file system has given one file two inode numbers.
	hasUnstableNumbers atomic.Bool
	markCopyOnce       sync.Once

	prepareMu    sync.Mutex // serializes Prepare
	appendMu     sync.Mutex // held during Append, Reset and Close; guards buf and batchEntries
	buf          []byte
	batchEntries []pendingEntry // positions of the batch's entries
	trimMu       sync.Mutex     // held during Trim and any other removal from index.files; guards origin
	origin       origin         // content of the origin file; id is 0 if the file does not exist

	mu     sync.RWMutex // guards the fields below; never held during I/O
	index  logIndex
	err    error
	closed bool
}

// activeFile returns the file being appended to, or nil if there is none yet. The caller must hold
// mu or be opening the log.
func (l *Log) activeFile() *logFile {
	if n := len(l.index.files); n > 0 {
		return l.index.files[n-1]
	}
	return nil
}

// checkWritable returns an error if the log is closed or poisoned.
func (l *Log) checkWritable() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return ErrClosed
	}
	return l.err
}

// Err returns the error that poisoned the log, or nil.
func (l *Log) Err() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.err
}

// poison makes all later appends fail with err, unless the log is already poisoned, and returns the
// stored error.
func (l *Log) poison(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err == nil {
		l.err = fmt.Errorf("%w: %w", ErrPoisoned, err)
		l.opts.Logger.Error("write-ahead log poisoned", "dir", l.opts.Dir, "error", err)
	}
	return l.err
}

// HardState returns the latest durable hard state.
func (l *Log) HardState() raft.HardState {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.index.hard
}

// FirstIndex returns the index of the first entry, or LastIndex()+1 if the log is empty.
func (l *Log) FirstIndex() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.index.first()
}

// LastIndex returns the index of the last entry, or FirstIndex()-1 if the log is empty.
func (l *Log) LastIndex() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.index.next - 1
}

// Capacity returns the size, in BatchBytes, of the largest batch that can be appended without
// creating a file, using either the active file or a ready spare.
func (l *Log) Capacity() int64 { return max(l.spares.largestSize()-headerSize, l.ActiveCapacity()) }

// ActiveCapacity returns the size, in BatchBytes, of the largest batch that fits in the active
// file.
func (l *Log) ActiveCapacity() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if f := l.activeFile(); f != nil && !f.sealed {
		return max(int64(len(f.buf))-f.end, 0)
	}
	return 0
}

// DiskBytes returns the disk space used by the log files and ready spares.
func (l *Log) DiskBytes() int64 {
	sum := l.spares.totalSize()
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, f := range l.index.files {
		sum += int64(len(f.buf))
	}
	return sum
}

// FileBytes returns the size of a log file. A larger batch gets a file sized to fit it.
func (l *Log) FileBytes() int64 { return l.opts.FileBytes }

// Close syncs the last note and closes each file once no reader is using it. It returns the error
// that poisoned the log, if any. Later calls return nil.
func (l *Log) Close() error {
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return nil
	}
	l.closed = true
	err, f := l.err, l.activeFile()
	l.mu.Unlock()
	if err == nil && f != nil && f.end > f.batchEnd {
		if serr := f.sync(l.opts.Method, f.batchEnd, f.end-f.batchEnd); serr != nil {
			err = l.poison(fmt.Errorf("sync %s: %w", f.path, serr))
		}
	}
	l.releaseResources()
	return err
}

// releaseResources releases the files and unregisters the metrics of a log that is closed or failed
// to open.
func (l *Log) releaseResources() {
	l.trimMu.Lock()
	defer l.trimMu.Unlock()
	l.mu.RLock()
	files := l.index.files
	l.mu.RUnlock()
	for _, f := range files {
		f.release()
	}
	l.metrics.Unregister()
}
