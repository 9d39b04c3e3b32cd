package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/scribe-ledger/scribe/vfs"
)

// comparedBytes is how much of the end of the last batch CheckPath compares. That includes its marker's
// checksum, which depends on everything before it.
const comparedBytes = 32

// CheckPath poisons the log if another file or another log has taken the place of the file that it appends
// to, as when a copy replaces the directory. The next Open would not find the appends since that copy was made.
// The error then wraps ErrPoisoned, and the copy is marked so that Open rejects it. Any other error means
// that the path cannot be looked up, and leaves the log usable. CheckPath is safe for concurrent use.
//
// Different inode numbers only raise the suspicion, because some file systems change the number of a file.
// The log is poisoned only if the file at the path lacks a durable batch.
func (l *Log) CheckPath() error {
	f := l.acquireActiveFile()
	if f == nil {
		return nil
	}
	defer f.release()

	isReplaced, err := l.isReplaced(f, l.appendProbe)
	if errors.Is(err, fs.ErrNotExist) && l.hasLogFilesAtPath() {
		// The path shows either a copy that is older than f, or the original, which has just returned.
		isReplaced, err = l.isReplaced(f, l.appendProbe)
		isReplaced = isReplaced || errors.Is(err, fs.ErrNotExist)
	}
	switch {
	case !l.isActive(f):
		// The log has moved on, and may have removed or reused the file itself.
		return nil
	case isReplaced:
		return l.poisonAsReplaced(f)
	}
	return err
}

// checkPathForRoll is the part of CheckPath that rollFile needs for the previous file f, which may be nil.
// If the log continued in a copy, neither directory would have all entries, and CheckPath would see
// nothing wrong. A file that is missing counts too, because the directory at the path is then not its own.
func (l *Log) checkPathForRoll(f *logFile, probe prober) error {
	if f == nil {
		return nil
	}

	isReplaced, err := l.isReplaced(f, probe)
	switch {
	case isReplaced:
		return l.poisonAsReplaced(f)
	case errors.Is(err, fs.ErrNotExist):
		if l.hasLogFilesAtPath() {
			l.markCopy(f) // The copy is older than f.
		}
		return l.poison(fmt.Errorf("the log file %s was moved or deleted while this node was running, so the log cannot "+
			"start its next file; %s", f.path, replacedAdvice))
	}
	return l.checkWritable() // The probe can fail. Another failed lookup shows nothing.
}

const replacedAdvice = "move the original back before you start the node, because a copy lacks the writes since it was made"

// poisonAsReplaced marks the copy first, because the process may exit as soon as the log is poisoned.
func (l *Log) poisonAsReplaced(f *logFile) error {
	l.markCopy(f)
	return l.poison(fmt.Errorf("the log file %s was replaced by another file while this node was running; %s", f.path, replacedAdvice))
}

// hasLogFilesAtPath reports whether the path of the log's directory shows any log file.
func (l *Log) hasLogFilesAtPath() bool {
	names, _ := l.opts.FS.List(l.opts.Dir) // A failed lookup shows nothing.
	return slices.ContainsFunc(names, func(name string) bool {
		_, isLogFile := parseLogName(name)
		return isLogFile
	})
}

// A prober appends a batch to a file that no earlier copy has, and reports whether it could.
type prober func(*logFile) (bool, error)

// skipProbe is the prober for a file that must not grow.
func skipProbe(*logFile) (bool, error) { return false, nil }

// isReplaced reports whether the file at the path of f lacks the last batch of f.
func (l *Log) isReplaced(f *logFile, probe prober) (bool, error) {
	mayDiffer, err := vfs.MayBeReplaced(f.file, f.path)
	if err != nil || !mayDiffer {
		return false, err
	}

	// The copy of an idle log has the same bytes, so the first suspicion makes a batch that a copy lacks. If
	// the path shows even that one, the numbers mean nothing, and further batches would only fill the log.
	isProbed := false
	if !l.hasUnstableNumbers.Load() {
		isProbed, err = probe(f)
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
	return l.appendProbeLocked(f)
}

// appendProbeLocked is like appendProbe, but the caller must hold appendMu.
func (l *Log) appendProbeLocked(f *logFile) (bool, error) {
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
	at, own, err := l.readLastBatchEnd(f)
	if err != nil {
		return false, err
	}

	// Opening the file after the batch's sync makes a network file system show that batch.
	return l.hasBytesAt(f.path, at, own)
}

// readLastBatchEnd returns the final bytes of the last durable batch of f, and their offset.
func (l *Log) readLastBatchEnd(f *logFile) (at int64, end []byte, err error) {
	l.mu.RLock()
	at = f.batchEnd - comparedBytes
	l.mu.RUnlock()

	end = make([]byte, comparedBytes)
	_, err = f.file.ReadAt(end, at)
	return at, end, err
}

// hasBytesAt reports whether the named file has the wanted bytes at an offset.
func (l *Log) hasBytesAt(name string, at int64, want []byte) (bool, error) {
	other, err := l.opts.FS.Open(name)
	if err != nil {
		return false, err
	}
	defer other.Close()

	// A file with a new number can have cached pages of its own, which lack the batch.
	if err := other.DropCache(); err != nil {
		return false, err
	}
	found := make([]byte, len(want))
	if _, err := other.ReadAt(found, at); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	return bytes.Equal(want, found), nil
}
