package wal

import (
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

const maxRetainedBuffer = 4 << 20 // larger batch buffers are not reused

// Append writes entries and the hard state hs as one batch. hs is omitted if it is nil or
// unchanged. The batch takes one sync and usually one write; large entry data is written separately
// to avoid a copy. If Append returns nil, the whole batch is durable. An entry at or below
// LastIndex replaces the entries from its index onward.
//
// ErrOrder, ErrClosed and the error for exceeding MaxEntryBytes or MaxBatchBytes leave the log
// unchanged. So does running out of space or file descriptors while creating a new file, which is
// reported by an error that satisfies vfs.IsShortage and does not wrap ErrPoisoned. Any other error
// poisons the log, and the next Open recovers the batch either completely or not at all.
func (l *Log) Append(hs *raft.HardState, entries []raft.Entry) error {
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	if err := l.checkWritable(); err != nil {
		return err
	}
	// Only the appender modifies the index, apart from Trim, which only removes old files.
	l.mu.RLock()
	if hs != nil && *hs == l.index.hard {
		hs = nil
	}
	err := l.checkBatch(hs, entries)
	f := l.activeFile()
	l.mu.RUnlock()
	if err != nil || (hs == nil && len(entries) == 0) {
		return err
	}
	need := BatchBytes(entries)
	if need > MaxBatchBytes {
		return fmt.Errorf("wal: batch of %d bytes exceeds the limit of %d", need, MaxBatchBytes)
	}
	if f == nil || !f.hasSpace(need) {
		if f, err = l.rollFile(need, nil); err != nil {
			return err
		}
	}
	return l.appendTo(f, hs, entries)
}

// hasSpace reports whether a batch of that many bytes can be appended. The caller must hold appendMu.
func (f *logFile) hasSpace(bytes int64) bool { return !f.sealed && f.end+bytes <= int64(len(f.buf)) }

// appendTo writes a validated batch to f, the active file, which must have space for it.
func (l *Log) appendTo(f *logFile, hs *raft.HardState, entries []raft.Entry) error {
	e := encoder{id: f.hdr.id, headerSum: f.hdr.sum, base: f.end, prev: f.endSum, buf: l.buf[:0]}
	l.batchEntries = l.batchEntries[:0]
	if hs != nil {
		e.appendHardState(*hs)
	}
	next, first := l.index.next, uint64(0)
	for i := range entries {
		ent := &entries[i]
		l.batchEntries = append(l.batchEntries, pendingEntry{index: ent.Index, term: ent.Term, off: e.offset(), prev: e.prev,
			members: ent.Kind == raft.EntryMembers})
		e.appendEntry(ent)
		next = ent.Index + 1
	}
	if len(entries) > 0 {
		first = entries[0].Index
	}
	e.appendMarker(f.batchEnd, first, next-1)
	batch, size, good, goodSum := len(e.buf), e.offset()-f.end, e.offset(), e.prev
	e.appendNote(good, next-1)
	l.buf = e.buf
	if cap(l.buf) > maxRetainedBuffer {
		l.buf = nil
	}

	if err := f.writeBatch(l.opts.Method, e.buf[:batch], e.chunks, f.end); err != nil {
		return l.poison(fmt.Errorf("write %s: %w", f.path, err))
	}
	began := time.Now()
	// Sync from f.batchEnd, the end of the previous batch. Syncing a mapped range covers only its
	// pages, and recovery needs the previous batch's note, which may be in the previous page.
	if err := f.sync(l.opts.Method, f.batchEnd, f.end-f.batchEnd+size); err != nil {
		return l.poison(fmt.Errorf("sync %s: %w", f.path, err))
	}
	l.metrics.sync.Observe(time.Since(began).Seconds())
	l.metrics.appends.Inc()
	l.metrics.bytes.Add(float64(int64(len(e.buf)) + e.chunkBytes))

	// The note is synced with the next batch. A failure to write it does not undo this batch.
	noteErr := f.write(l.opts.Method, e.buf[batch:], good)

	l.mu.Lock()
	for _, p := range l.batchEntries {
		l.index.add(f, p)
	}
	if hs != nil {
		l.index.hard = *hs
	}
	f.batchEnd, f.batchSum, f.end, f.endSum = good, goodSum, e.offset(), e.prev
	l.mu.Unlock()
	if noteErr != nil {
		l.poison(fmt.Errorf("write %s: %w", f.path, noteErr))
	}
	return nil
}

// checkBatch returns an error if the batch does not continue the log. The caller must hold mu.
func (l *Log) checkBatch(hs *raft.HardState, entries []raft.Entry) error {
	if hs != nil {
		old := l.index.hard
		if hs.Term < old.Term || (hs.Term == old.Term && old.Vote != 0 && hs.Vote != old.Vote) {
			return fmt.Errorf("%w: hard state %+v must not follow %+v", ErrOrder, *hs, old)
		}
	}
	if len(entries) == 0 {
		return nil
	}
	index := entries[0].Index
	if index < l.index.first() || index > l.index.next {
		return fmt.Errorf("%w: got entry %d, but the log contains %d to %d", ErrOrder, index, l.index.first(), l.index.next-1)
	}
	term := l.index.termBefore(index)
	for i := range entries {
		ent := &entries[i]
		if ent.Index != index+uint64(i) || ent.Index == 0 || ent.Term < term {
			return fmt.Errorf("%w: got entry %d of term %d, expected entry %d with a term of at least %d",
				ErrOrder, ent.Index, ent.Term, index+uint64(i), term)
		}
		if len(ent.Data) > MaxEntryBytes {
			return fmt.Errorf("wal: entry %d of %d bytes exceeds the limit of %d", ent.Index, len(ent.Data), MaxEntryBytes)
		}
		term = ent.Term
	}
	return nil
}

// A restartPoint is the initial state of a log after Reset.
type restartPoint struct {
	index, term uint64
	hard        raft.HardState
}

// rollFile creates the next log file, with space for need bytes after the header, and makes it
// active. The header records the hard state and the end of the previous file. The header is durable
// before the file is renamed, and the name is durable before anything is appended. A log file with
// an invalid header is therefore corrupt, never incomplete.
//
// The caller must hold appendMu. Any error poisons the log, except running out of space or file
// descriptors before the header is synced.
func (l *Log) rollFile(need int64, restart *restartPoint) (*logFile, error) {
	previous := l.acquireActiveFile()
	if previous != nil {
		defer previous.release()
	}
	// If a copy has replaced the log's directory, the next file would be created in that copy, and
	// neither directory would have all entries.
	if err := l.checkPathForRoll(previous, l.appendProbeLocked); err != nil {
		return nil, err
	}

	// Take a spare file, or create one. On a full disk, removing surplus spares may free enough
	// space.
	size := max(l.opts.FileBytes, roundBlock(headerSize+need))
	sp, recycled := l.spares.take(size)
	var file vfs.File
	var err error
	if recycled {
		file, err = l.openSpare(sp)
	} else if sp, file, err = l.makeSpare(size, false); vfs.IsNoSpace(err) && l.RemoveSurplus() > 0 {
		sp, file, err = l.makeSpare(size, false)
	}
	if err != nil {
		return nil, l.poisonUnlessShortage(err)
	}

	// Write the header under the spare's name. Recovery reads no spare, so after a failure here the
	// log can still continue in the previous file.
	f := &logFile{path: sp.path, file: file, hdr: l.nextHeader(sp.size, restart)}
	f.refs.Store(1)
	if f.mapping, err = file.Map(sp.size, l.opts.Method == ByStores); err == nil {
		f.buf = f.mapping.Bytes()
		err = f.write(ByPwrite, f.hdr.encode(), 0)
	}
	if err != nil {
		f.release()
		if rerr := l.opts.FS.Remove(sp.path); rerr != nil {
			l.opts.Logger.Warn("failed to remove spare log file", "file", sp.path, "error", rerr)
		}
		return nil, l.poisonUnlessShortage(fmt.Errorf("wal: initialize log file %s: %w", sp.path, err))
	}

	// Sync the header before the rename, or a crash could leave a log file without one. Sync the
	// name before any append, or a crash could lose the file with its acknowledged batches.
	name := path.Join(l.opts.Dir, logName(f.hdr.id))
	err = file.Sync()
	if err == nil {
		err = l.opts.FS.Rename(sp.path, name)
	}
	if err == nil {
		err = l.opts.FS.SyncDir(l.opts.Dir)
	}
	if err != nil {
		// The rename may have taken effect, in which case the new header would invalidate further
		// appends to the old file.
		f.release()
		return nil, l.poison(fmt.Errorf("initialize log file %s: %w", name, err))
	}

	// Check again, because a copy may have replaced the directory since the first check. The probe
	// is skipped: it appends to previous, whose end the new header has now fixed.
	if err := l.checkPathForRoll(previous, skipProbe); err != nil {
		f.release()
		return nil, err
	}

	f.path = name
	f.batchEnd, f.batchSum, f.end, f.endSum = headerSize, f.hdr.sum, headerSize, f.hdr.sum
	if recycled {
		l.metrics.recycled.Inc()
	}
	l.metrics.bytes.Add(headerSize)

	l.mu.Lock()
	defer l.mu.Unlock()
	if restart != nil {
		// The restart flag in the header makes recovery discard the older entries too.
		l.index.truncate(0)
		l.index.next, l.index.hard = f.hdr.first, f.hdr.hard
	}
	l.index.files = append(l.index.files, f)
	l.metrics.files.Set(float64(len(l.index.files)))
	return f, nil
}

func (l *Log) poisonUnlessShortage(err error) error {
	if vfs.IsShortage(err) && !errors.Is(err, ErrPoisoned) {
		return err
	}
	return l.poison(err)
}

// nextHeader returns the header for the file after the active one.
func (l *Log) nextHeader(size int64, restart *restartPoint) header {
	h := header{id: 1, fileBytes: size &^ (align - 1), owner: l.owner}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if f := l.activeFile(); f != nil {
		h.id, h.prevID, h.prevEnd, h.prevSum = f.hdr.id+1, f.hdr.id, f.batchEnd, f.batchSum
	}
	if restart != nil {
		h.restart, h.first, h.prevTerm, h.hard = true, restart.index+1, restart.term, restart.hard
		return h
	}
	h.first, h.prevTerm, h.hard = l.index.next, l.index.termBefore(l.index.next), l.index.hard
	return h
}
