package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/vfs"
)

// comparedBytes is how much of the end of the last batch CheckPath compares. That includes its marker's
// checksum, which depends on everything before it.
const comparedBytes = 32

// CheckPath poisons the log if the path of the file that it appends to names another file, as after a copy
// of the directory has taken its place. The next Open would not find the appends since that copy was made.
// The error then wraps ErrPoisoned. Any other error means that the path cannot be looked up, and leaves the
// log usable. CheckPath is safe for concurrent use.
//
// Different inode numbers only raise the suspicion, because some file systems change the number of a file.
// The log is poisoned only if the file at the path lacks a durable batch.
func (l *Log) CheckPath() error {
	f := l.acquireActiveFile()
	if f == nil {
		return nil
	}
	defer f.release()

	isReplaced, err := l.isReplaced(f)
	switch {
	case !l.isActive(f):
		// The log has moved on, and may have removed or reused the file itself.
		return nil
	case isReplaced:
		return l.poison(fmt.Errorf("the log file %s was replaced by another file while this node was running; move the "+
			"original back before you start the node, because a copy lacks the writes since it was made", f.path))
	}
	return err
}

// isReplaced reports whether the file at the path of f lacks the last batch of f.
func (l *Log) isReplaced(f *logFile) (bool, error) {
	mayDiffer, err := vfs.MayBeReplaced(f.file, f.path)
	if err != nil || !mayDiffer {
		return false, err
	}

	// The copy of an idle log has the same bytes, so the first suspicion makes a batch that a copy lacks. If
	// the path shows even that one, the numbers mean nothing, and further batches would only fill the log.
	isProbed := false
	if !l.hasUnstableNumbers.Load() {
		isProbed, err = l.appendProbe(f)
		if err != nil {
			return false, err
		}
	}

	hasBatch, err := l.hasLastBatchAtPath(f)
	if err != nil {
		return false, err
	}
	if hasBatch && isProbed {
		l.hasUnstableNumbers.Store(true)
	}
	return !hasBatch, nil
}

// appendProbe appends a batch that repeats the hard state, and reports whether f could take one. It does
// not start a new file, because that would change the directory that may be a copy.
func (l *Log) appendProbe(f *logFile) (bool, error) {
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	if err := l.checkWritable(); err != nil {
		return false, err
	}
	if !l.isActive(f) || !f.hasSpace(BatchBytes(nil)) {
		return false, nil
	}

	l.mu.RLock()
	hard := l.index.hard
	l.mu.RUnlock()
	return true, l.appendTo(f, &hard, nil)
}

// hasLastBatchAtPath reports whether the file at the path of f has the end of the last durable batch.
func (l *Log) hasLastBatchAtPath(f *logFile) (bool, error) {
	l.mu.RLock()
	at := f.batchEnd - comparedBytes
	l.mu.RUnlock()

	var own, found [comparedBytes]byte
	if _, err := f.file.ReadAt(own[:], at); err != nil {
		return false, err
	}

	// Opening the file after the batch's sync makes a network file system show that batch.
	other, err := l.opts.FS.Open(f.path)
	if err != nil {
		return false, err
	}
	defer other.Close()

	// A file with a new number can have cached pages of its own, which lack the batch.
	if err := other.DropCache(); err != nil {
		return false, err
	}
	if _, err := other.ReadAt(found[:], at); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	return bytes.Equal(own[:], found[:]), nil
}
