package wal

import (
	"fmt"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/vfs"
)

// Open opens or creates the log in Options.Dir. It syncs existing files before reading them and
// verifies every record. It then durably records where the log ends, normally by writing a note
// record after the last batch. If nonzero bytes follow that batch, Open instead creates a new file
// whose header records where the old file ends. On a full disk it reuses the existing files.
//
// Open returns a *vfs.CorruptError if acknowledged bytes are corrupt or missing, and an *OwnerError
// if the log belongs to another member. In both cases the files are left unchanged. Open also
// rejects a copy that has replaced the log while it was open (see CheckPath).
//
// The caller must ensure that no other process or Log has the directory open.
func Open(o Options) (*Log, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	l := &Log{opts: o, metrics: newMetrics()}
	if err = l.recoverFiles(); err == nil {
		if err = l.metrics.Register(o.Registerer); err != nil {
			err = fmt.Errorf("wal: register metrics: %w", err)
		}
	}
	if err != nil {
		l.releaseResources()
		return nil, err
	}
	return l, nil
}

// A listing is the content of the log directory.
type listing struct {
	logs   []uint64 // ascending
	spares []uint64
	origin bool

	hasCopyMark bool
}

func (l *Log) listDir() (ls listing, err error) {
	names, err := l.opts.FS.List(l.opts.Dir)
	if err != nil {
		return ls, fmt.Errorf("wal: list %s: %w", l.opts.Dir, err)
	}
	for _, name := range names {
		if id, ok := parseLogName(name); ok {
			ls.logs = append(ls.logs, id)
		} else if n, ok := parseSpareName(name); ok {
			ls.spares = append(ls.spares, n)
			l.spares.next = max(l.spares.next, n)
		} else if name == originName {
			ls.origin = true
		} else if name == copyMarkName {
			ls.hasCopyMark = true
		} else if name != originName+".tmp" {
			// The origin's temporary file is exempt. A crash in vfs.WriteFileAtomic can leave it
			// behind, and the next write overwrites it.

			l.opts.Logger.Warn("unexpected file in the log directory", "dir", l.opts.Dir, "name", name)
		}
	}
	slices.Sort(ls.logs)
	return ls, nil
}

func (l *Log) recoverFiles() error {
	fs, dir := l.opts.FS, l.opts.Dir
	if err := fs.MkdirAll(dir); err != nil {
		return fmt.Errorf("wal: create %s: %w", dir, err)
	}
	l.inPlace = fs.DisableCopyOnWrite(dir)
	if !l.inPlace {
		l.opts.Logger.Warn("copy-on-write file system: log space cannot be reserved, so the node exits if the disk "+
			"fills up; use a dedicated volume, or ext4 or XFS", "dir", dir)
	}
	// Sync the directory so that an earlier process's unsynced renames cannot be undone after
	// recovery has relied on them.
	if err := fs.SyncDir(dir); err != nil {
		return fmt.Errorf("wal: sync %s: %w", dir, err)
	}
	ls, err := l.listDir()
	if err != nil {
		return err
	}
	if ls.hasCopyMark {
		if err := l.checkCopyMark(); err != nil {
			return err
		}
	}
	if ls.origin {
		if err := l.readOrigin(); err != nil {
			return err
		}
	}
	trimmed, used := splitTrimmed(ls.logs, l.origin.id)
	if err := l.checkNames(used); err != nil {
		return err
	}
	if err := l.openFiles(used); err != nil {
		return err
	}
	if ls.hasCopyMark {
		if err := l.removeCopyMark(); err != nil {
			return err
		}
	}
	if err := l.loadSpares(trimmed, ls.spares); err != nil {
		return err
	}
	if err := l.pinEnd(); err != nil {
		return err
	}
	if l.origin.id == 0 && len(l.index.files) > 0 {
		if err := l.writeOrigin(1); err != nil && !vfs.IsNoSpace(err) {
			return err
		}
	}
	l.metrics.files.Set(float64(len(l.index.files)))
	return nil
}

func (l *Log) readOrigin() error {
	name := path.Join(l.opts.Dir, originName)
	f, err := l.opts.FS.OpenRW(name)
	if err != nil {
		return fmt.Errorf("wal: open origin: %w", err)
	}
	defer f.Close()
	if err := f.Sync(); err != nil {
		return fmt.Errorf("wal: sync %s before reading it: %w", name, err)
	}
	if err := f.DropCache(); err != nil {
		return fmt.Errorf("wal: drop cached pages of %s: %w", name, err)
	}
	l.origin, err = readOriginFile(l.opts.FS, name)
	return err
}

// splitTrimmed separates the files that were trimmed but not yet removed from those in use.
func splitTrimmed(ids []uint64, origin uint64) (trimmed, used []uint64) {
	i, _ := slices.BinarySearch(ids, origin)
	return ids[:i], ids[i:]
}

// checkNames checks for missing files. IDs are consecutive, starting at 1 or at the ID in the
// origin file.
func (l *Log) checkNames(ids []uint64) error {
	expected := max(l.origin.id, 1)
	if len(ids) == 0 && l.origin.id == 0 {
		return nil
	}
	for _, id := range ids {
		if id != expected {
			break
		}
		expected++
	}
	if n := uint64(len(ids)); n > 0 && expected == ids[n-1]+1 {
		return nil
	}
	return &vfs.CorruptError{File: path.Join(l.opts.Dir, logName(expected)), Offset: 0,
		Reason: "the file is missing and its entries are lost; " + remedy}
}

// openFiles opens and replays the files in use.
func (l *Log) openFiles(ids []uint64) error {
	l.index.next = 1
	var files []*logFile
	defer func() {
		for _, f := range files[len(l.index.files):] {
			f.release() // the others are released with the log
		}
	}()
	for _, id := range ids {
		f, err := openLogFile(l.opts.FS, l.opts.Dir, id, l.opts.Method == ByStores)
		if err != nil {
			return err
		}
		files = append(files, f)
	}
	if err := l.checkOwner(files); err != nil {
		return err
	}
	for i, f := range files {
		var successor *header
		if i+1 < len(files) {
			successor = &files[i+1].hdr
		}
		err := guardFault(&f, func() error {
			if err := l.index.addFile(f); err != nil {
				return err
			}
			sc, err := l.index.replay(f, successor)
			f.batchEnd, f.batchSum, f.end, f.endSum, f.sealed = sc.batchEnd, sc.batchSum, sc.end, sc.endSum, !sc.clean
			return err
		})
		if err != nil {
			return err
		}
	}
	return l.checkAdopted()
}

// loadSpares adopts complete spares and recycles trimmed files, up to the configured limit, and
// removes the rest.
func (l *Log) loadSpares(trimmed, spares []uint64) error {
	var ready []spare
	for _, n := range spares {
		name := path.Join(l.opts.Dir, spareName(n))
		info, err := l.opts.FS.Stat(name)
		if err != nil {
			return fmt.Errorf("wal: size of spare: %w", err)
		}
		if info.Size == l.opts.FileBytes && l.spares.reserveSlot(max(l.opts.SpareFiles, 1)) {
			ready = append(ready, spare{path: name, size: info.Size})
		} else if err := l.opts.FS.Remove(name); err != nil {
			return fmt.Errorf("wal: remove spare: %w", err)
		}
	}
	for _, id := range trimmed {
		name := path.Join(l.opts.Dir, logName(id))
		info, err := l.opts.FS.Stat(name)
		if err != nil {
			return fmt.Errorf("wal: size of log file: %w", err)
		}
		sp, kept, err := l.retireFile(name, info.Size)
		if err != nil {
			return err
		}
		if kept {
			ready = append(ready, sp)
		}
	}
	if len(spares)+len(trimmed) > 0 {
		if err := l.opts.FS.SyncDir(l.opts.Dir); err != nil {
			return fmt.Errorf("wal: sync %s: %w", l.opts.Dir, err)
		}
	}
	for _, sp := range ready {
		l.spares.put(sp)
	}
	return nil
}

// pinEnd durably records the end of the log before any caller relies on it. Otherwise, later
// corruption of the last batch would look like a torn tail.
func (l *Log) pinEnd() error {
	f := l.activeFile()
	fits := f != nil && f.end+noteSize <= int64(len(f.buf))
	if fits && !f.sealed {
		return l.pinEndIn(f)
	}
	_, err := l.rollFile(0, nil)
	if err == nil || !vfs.IsNoSpace(err) || l.err != nil {
		return err
	}
	if !fits {
		l.opts.Logger.Warn("no space for a log file: entries can be read but not appended", "dir", l.opts.Dir, "error", err)
		return nil
	}
	if err := l.zeroTail(f); err != nil {
		return err
	}
	return l.pinEndIn(f)
}

// pinEndIn pins the end of the log in f, which must not be sealed.
func (l *Log) pinEndIn(f *logFile) error {
	if f.end > f.batchEnd || f.batchEnd == headerSize {
		return nil
	}
	e := encoder{id: f.hdr.id, headerSum: f.hdr.sum, base: f.end, prev: f.endSum}
	e.appendNote(f.batchEnd, l.index.next-1)
	if err := f.write(l.opts.Method, e.buf, f.end); err != nil {
		return fmt.Errorf("wal: write %s: %w", f.path, err)
	}
	if err := f.sync(l.opts.Method, f.end, int64(len(e.buf))); err != nil {
		return fmt.Errorf("wal: sync %s: %w", f.path, err)
	}
	f.end, f.endSum = e.offset(), e.prev
	return nil
}

// zeroTail overwrites the bytes after the end of f with zeros, so that the file can be appended to.
// Replay has shown that those bytes are stale or torn. Zeroing needs no disk space, because the
// blocks are already allocated, and a crash midway only leaves fewer stale bytes. It is slower than
// creating a file and is used only when the disk is full.
func (l *Log) zeroTail(f *logFile) error {
	zeros := make([]byte, zeroChunk)
	for off := f.end; off < int64(len(f.buf)); off += zeroChunk {
		if err := f.write(l.opts.Method, zeros[:min(zeroChunk, int64(len(f.buf))-off)], off); err != nil {
			return fmt.Errorf("wal: write %s: %w", f.path, err)
		}
	}
	if err := f.sync(l.opts.Method, f.end, int64(len(f.buf))-f.end); err != nil {
		return fmt.Errorf("wal: sync %s: %w", f.path, err)
	}
	f.sealed = false
	l.opts.Logger.Warn("no space for a log file: continuing in the last file", "file", f.path)
	return nil
}
