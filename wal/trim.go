package wal

import (
	"errors"
	"fmt"
	"path"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// Trim removes the oldest files whose live entries are all at or below index. It never removes the
// active file. The effects of those entries must already be durable elsewhere. Trim may run
// concurrently with all other methods. After an error the log is still usable, and is either
// unchanged or trimmed.
func (l *Log) Trim(index uint64) error {
	l.trimMu.Lock()
	defer l.trimMu.Unlock()
	if err := l.checkWritable(); err != nil {
		return err
	}
	l.mu.RLock()
	n := 0
	for n < len(l.index.files)-1 {
		s := &l.index.files[n].span
		if !s.isEmpty() && s.endIndex()-1 > index {
			break
		}
		n++
	}
	l.mu.RUnlock()
	return l.dropFiles(n)
}

// Reset discards all entries and restarts the log after the given index and term, which identify a
// snapshot installed on this node. The new start and hs become durable atomically. Reset returns
// the same errors as Append. An error after the new start is durable only means that the older
// files were not removed.
func (l *Log) Reset(index, term uint64, hs raft.HardState) error {
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	if err := l.checkWritable(); err != nil {
		return err
	}
	l.mu.RLock()
	err := l.checkBatch(&hs, nil)
	l.mu.RUnlock()
	if err != nil {
		return err
	}
	if index+1 == 0 {
		return fmt.Errorf("%w: the index limit is reached, so no entry can follow %d", ErrOrder, index)
	}
	if _, err := l.rollFile(0, &restartPoint{index: index, term: term, hard: hs}); err != nil {
		return err
	}
	l.trimMu.Lock()
	defer l.trimMu.Unlock()
	return l.dropFiles(len(l.index.files) - 1)
}

// dropFiles removes the n oldest files from the log, after durably recording the new oldest file in
// the origin file. The caller must hold trimMu.
func (l *Log) dropFiles(n int) error {
	if n == 0 {
		return nil
	}
	l.mu.RLock()
	keep := l.index.files[n].hdr.id
	l.mu.RUnlock()
	if err := l.writeOrigin(keep); err != nil {
		return err
	}
	l.mu.Lock()
	gone := l.index.files[:n]
	l.index.files = append([]*logFile(nil), l.index.files[n:]...)
	l.metrics.files.Set(float64(len(l.index.files)))
	l.mu.Unlock()
	var errs []error
	for _, f := range gone {
		sp, kept, err := l.retireFile(f.path, int64(len(f.buf)))
		if err != nil {
			errs = append(errs, err)
		}
		if kept {
			f.onFree = func() { l.spares.put(sp) }
		}
	}
	// Reuse a spare only once its new name is durable. Otherwise a crash could leave it under the
	// old name too.
	if err := l.opts.FS.SyncDir(l.opts.Dir); err != nil {
		errs = append(errs, fmt.Errorf("wal: sync directory: %w", err))
		for _, f := range gone {
			f.onFree = nil
		}
	}
	for _, f := range gone {
		f.release()
	}
	return errors.Join(errs...)
}

// retireFile renames a trimmed log file to a spare, or removes it. It does not add the spare to the
// pool.
func (l *Log) retireFile(name string, size int64) (sp spare, kept bool, err error) {
	// A file that predates the directory's no-copy-on-write flag is still copied on write.
	copies := l.inPlace && !l.opts.FS.DisableCopyOnWrite(name)
	if size != l.opts.FileBytes || copies || !l.spares.reserveSlot(l.opts.SpareFiles) {
		if err := l.opts.FS.Remove(name); err != nil {
			return sp, false, fmt.Errorf("wal: remove log file: %w", err)
		}
		return sp, false, nil
	}
	sp = spare{path: path.Join(l.opts.Dir, l.spares.nextName()), size: size}
	if err := l.opts.FS.Rename(name, sp.path); err != nil {
		l.spares.releaseSlot()
		return sp, false, fmt.Errorf("wal: recycle log file: %w", err)
	}
	return sp, true, nil
}

// writeOrigin durably records id as the oldest log file. The caller must hold trimMu or be opening
// the log.
func (l *Log) writeOrigin(id uint64) error {
	slot := encodeOriginSlot(id, l.owner)
	if l.origin.id == 0 {
		both := append(slot, slot...)
		if err := vfs.WriteFileAtomic(l.opts.FS, l.opts.Dir, originName, both); err != nil {
			return fmt.Errorf("wal: write origin: %w", err)
		}
		l.origin = origin{id: id, owner: l.owner}
		return nil
	}
	f, err := l.opts.FS.OpenRW(path.Join(l.opts.Dir, originName))
	if err != nil {
		return fmt.Errorf("wal: open origin: %w", err)
	}
	defer f.Close()
	at := 1 - l.origin.slot
	if _, err = f.WriteAt(slot, int64(at*originSlot)); err == nil {
		err = f.Sync()
	}
	if err != nil {
		return fmt.Errorf("wal: write origin: %w", err)
	}
	l.origin = origin{id: id, owner: l.owner, slot: at}
	return nil
}
