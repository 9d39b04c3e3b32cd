package wal

import (
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/vfs"
)

// A spare is a preallocated file, new or recycled, that is not part of the log. Its contents are
// irrelevant, because record checksums include the ID of the file that they were written for.
type spare struct {
	path string
	size int64
}

// A sparePool holds the spares that no reader is using.
type sparePool struct {
	mu    sync.Mutex
	ready []spare
	held  int    // ready spares plus those still in use by readers
	next  uint64 // number in the most recent spare name
}

func spareName(n uint64) string { return fmt.Sprintf("spare-%016x.log", n) }

func parseSpareName(name string) (uint64, bool) {
	hex, ok := strings.CutPrefix(strings.TrimSuffix(name, ".log"), "spare-")
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(hex, 16, 64)
	return n, err == nil && spareName(n) == name
}

func (p *sparePool) nextName() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next++
	return spareName(p.next)
}

// reserveSlot reserves a slot for one more spare, unless keep slots are already taken.
func (p *sparePool) reserveSlot(keep int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held >= keep {
		return false
	}
	p.held++
	return true
}

// put adds a spare for which a slot was reserved.
func (p *sparePool) put(s spare) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ready = append(p.ready, s)
}

// releaseSlot cancels a reservation.
func (p *sparePool) releaseSlot() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held--
}

// take removes and returns a spare of at least size bytes.
func (p *sparePool) take(size int64) (spare, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, s := range p.ready {
		if s.size >= size {
			p.ready = append(p.ready[:i], p.ready[i+1:]...)
			p.held--
			return s, true
		}
	}
	return spare{}, false
}

// surplusSpares returns all ready spares except the first one of at least size bytes. If take is
// set, it also removes them from the pool.
func (p *sparePool) surplusSpares(size int64, take bool) (out []spare) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := slices.IndexFunc(p.ready, func(s spare) bool { return s.size >= size })
	for i, s := range p.ready {
		if i != next {
			out = append(out, s)
		}
	}
	if take && len(out) > 0 {
		p.held -= len(out)
		p.ready = slices.DeleteFunc(p.ready, func(s spare) bool { return slices.Contains(out, s) })
	}
	return out
}

// largestSize returns the size of the largest ready spare.
func (p *sparePool) largestSize() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := int64(0)
	for _, s := range p.ready {
		n = max(n, s.size)
	}
	return n
}

// totalSize returns the total size of the ready spares.
func (p *sparePool) totalSize() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := int64(0)
	for _, s := range p.ready {
		n += s.size
	}
	return n
}

const (
	zeroChunk = 256 << 10
	// pacedBytes is the number of bytes written to a spare between syncs when it is prepared in the
	// background. It bounds the data that a log sync can find ahead of it in the device queue.
	pacedBytes = 1 << 20
)

// makeSpare creates a file of size bytes and fills it with zeros. Overwriting a block that has
// already been written does not change the file's extents, so a sync has no metadata to journal. If
// paced is set, the file is also synced.
func (l *Log) makeSpare(size int64, paced bool) (spare, vfs.File, error) {
	sp := spare{path: path.Join(l.opts.Dir, l.spares.nextName()), size: size}
	f, err := l.opts.FS.Create(sp.path)
	if err != nil {
		return sp, nil, fmt.Errorf("wal: create log file: %w", err)
	}
	err = f.Preallocate(size)
	zeros := make([]byte, min(size, zeroChunk))
	for off := int64(0); err == nil && off < size; off += int64(len(zeros)) {
		n, werr := f.WriteAt(zeros[:min(int64(len(zeros)), size-off)], off)
		err = werr
		if err == nil && paced && ((off+int64(n))%pacedBytes == 0 || off+int64(n) == size) {
			err = f.Sync()
		}
	}
	if err != nil {
		l.discardSpare(sp, f)
		return sp, nil, fmt.Errorf("wal: preallocate %d bytes of %s: %w", size, sp.path, err)
	}
	return sp, f, nil
}

// openSpare opens a spare and preallocates it again, in case a crash interrupted the allocation.
func (l *Log) openSpare(sp spare) (vfs.File, error) {
	f, err := l.opts.FS.OpenRW(sp.path)
	if vfs.IsNoDescriptor(err) { // the spare is still usable
		l.spares.reserveSlot(math.MaxInt)
		l.spares.put(sp)
	}
	if err != nil {
		return nil, fmt.Errorf("wal: open spare: %w", err)
	}
	if err := f.Preallocate(sp.size); err != nil {
		l.discardSpare(sp, f)
		return nil, fmt.Errorf("wal: preallocate %d bytes of %s: %w", sp.size, sp.path, err)
	}
	return f, nil
}

// discardSpare closes and removes a file that did not become a log file. If the removal fails, the
// next Open finds the file.
func (l *Log) discardSpare(sp spare, f vfs.File) {
	f.Close()
	if err := l.opts.FS.Remove(sp.path); err != nil {
		l.opts.Logger.Warn("failed to remove spare log file", "file", sp.path, "error", err)
	}
}

// Spares returns the number of spares that are ready to become the next log file.
func (l *Log) Spares() int {
	p := &l.spares
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for _, s := range p.ready {
		if s.size >= l.opts.FileBytes {
			n++
		}
	}
	return n
}

// Surplus returns the number of bytes that RemoveSurplus would free.
func (l *Log) Surplus() (bytes int64) {
	for _, sp := range l.spares.surplusSpares(l.opts.FileBytes, false) {
		bytes += sp.size
	}
	return bytes
}

// RemoveSurplus removes all spares except the one needed for the next log file and returns the
// number of bytes freed. It may run concurrently with all other methods.
func (l *Log) RemoveSurplus() (bytes int64) { return l.removeSpares(l.opts.FileBytes) }

// RemoveSpares is like RemoveSurplus, but also removes the spare for the next log file.
func (l *Log) RemoveSpares() (bytes int64) { return l.removeSpares(math.MaxInt64) }

// removeSpares removes all spares except one of at least size bytes.
func (l *Log) removeSpares(size int64) (bytes int64) {
	for _, sp := range l.spares.surplusSpares(size, true) {
		if err := l.opts.FS.Remove(sp.path); err != nil { // the next Open finds the file
			l.opts.Logger.Warn("failed to remove spare log file", "file", sp.path, "error", err)
			continue
		}
		bytes += sp.size
	}
	return bytes
}

// Prepared reports whether a spare is ready, in which case Prepare does nothing.
func (l *Log) Prepared() bool { return l.spares.largestSize() >= l.opts.FileBytes }

// Prepare creates a spare so that the Append that fills the active file does not have to. It may
// run concurrently with all other methods. Errors, including a full disk, leave the log unchanged.
func (l *Log) Prepare() error {
	l.prepareMu.Lock()
	defer l.prepareMu.Unlock()
	if err := l.checkWritable(); err != nil {
		return err
	}
	if l.Prepared() {
		return nil
	}
	sp, f, err := l.makeSpare(l.opts.FileBytes, true)
	if err != nil {
		return err
	}
	if err = l.opts.FS.SyncDir(l.opts.Dir); err != nil {
		l.discardSpare(sp, f)
		return fmt.Errorf("wal: sync spare %s: %w", sp.path, err)
	}
	if err := f.Close(); err != nil {
		l.opts.Logger.Warn("failed to close spare log file", "file", sp.path, "error", err)
	}
	l.spares.reserveSlot(math.MaxInt)
	l.spares.put(sp)
	return nil
}
