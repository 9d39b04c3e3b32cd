package wal

import (
	"fmt"

	"github.com/scribe-ledger/scribe/vfs"
)

// CheckDeleted poisons the log if the file that it appends to has been deleted, and then returns the
// error. Appends to that file succeed, but nobody can open it again. A renamed file is not deleted, and
// a file system that cannot tell causes no error. CheckDeleted is safe for concurrent use.
func (l *Log) CheckDeleted() error {
	f := l.acquireActiveFile()
	if f == nil {
		return nil
	}
	defer f.release()
	names, err := vfs.CountNames(f.file)
	if names > 0 {
		l.countsNames.Store(true)
	}
	if err != nil || names > 0 || !l.countsNames.Load() {
		return nil
	}
	if !l.isActive(f) {
		// The log has moved on, and has removed the file itself.
		return nil
	}
	return l.poison(fmt.Errorf("the log file %s was deleted while this node was running; stop a node before you move its data directory", f.path))
}

// acquireActiveFile returns the file being appended to, which the caller must release, or nil.
func (l *Log) acquireActiveFile() *logFile {
	l.mu.RLock()
	defer l.mu.RUnlock()
	f := l.activeFile()
	if l.closed || f == nil {
		return nil
	}
	f.refs.Add(1)
	return f
}

// isActive reports whether the log is open and appends to f.
func (l *Log) isActive(f *logFile) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return !l.closed && l.activeFile() == f
}
