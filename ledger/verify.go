package ledger

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Copy is a segment's local file: either the whole segment or its object's metadata tail.
type Copy struct {
	ID       string
	FirstSeq uint64
	File     string
	Bytes    uint64 // file size
	Meta     bool   // the file is a metadata tail
}

// Copies returns the local files of the manifest's segments in seq order, or nil if there is no
// state.
func (l *Ledger) Copies() []Copy {
	v, err := l.acquire()
	if err != nil {
		return nil
	}
	defer v.release()
	out := make([]Copy, 0, len(v.tables))
	for _, t := range v.tables {
		if t.file != nil { // otherwise the metadata tail is remote too
			out = append(out, l.segments.copyOfTable(t))
		}
	}
	return out
}

func (s *segments) copyOfTable(t *table) Copy {
	c := Copy{ID: tlog.SegmentID(t.first, t.last), FirstSeq: t.first, File: s.fileOf(t),
		Bytes: t.Info().Bytes, Meta: t.isCold()}
	if c.Meta {
		c.Bytes = t.tailBytes()
	}
	return c
}

// VerifyCopy reads a copy from its file, bypassing the block cache, and verifies all checksums and
// the segment's root. For a metadata tail only the root can be compared (see
// sstable.Table.VerifyMeta). If pace is not nil, it is called between chunks with the number of
// bytes read, and may block. An error from pace or the context stops verification and is returned.
//
// ErrNoSegment means that the copy is no longer in use, because its segment was compacted, evicted,
// fetched or replaced. Corruption results in a *vfs.CorruptError that names the file. If the
// error also matches ErrRebuilt, the file is now intact. Otherwise a corrupt segment is reported to
// Options.OnCorruptFile, and a corrupt metadata tail can be repaired with RenewMeta. VerifyCopy is
// safe for concurrent use and blocks no other operation.
func (l *Ledger) VerifyCopy(ctx context.Context, c Copy, pace func(context.Context, int) error) error {
	t, err := l.acquireCopy(c)
	if err != nil {
		return err
	}
	defer t.release()
	err = l.verifyTable(c, t, &verifySource{ctx: ctx, table: t, file: t.file, name: c.File, pace: pace})
	if err != nil {
		return err
	}
	l.filters.scrubFilter(ctx, t)
	return nil
}

func (l *Ledger) verifyTable(c Copy, t *table, src *verifySource) error {
	err := src.open(l)
	if err == nil {
		err = src.verify()
		if found := err; !c.Meta && src.stopped == nil && l.segments.rebuildAfter(found, c.File, t.Info()) {
			if err = src.verify(); err == nil {
				return fmt.Errorf("%w (%w)", found, ErrRebuilt)
			}
		}
	}
	if src.stopped != nil {
		return src.stopped
	}
	if err == nil {
		err = src.reportRead()
	}
	if err != nil && !l.isCurrent(t) {
		return errCopyGone(c)
	}
	if !c.Meta {
		l.corruption.report(err)
	}
	return err
}

func errCopyGone(c Copy) error { return fmt.Errorf("%w: %s is no longer in use", ErrNoSegment, c.File) }

// acquireCopy returns a new reference to the table for c.
func (l *Ledger) acquireCopy(c Copy) (*table, error) {
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	t := v.tableOf(c.FirstSeq)
	if t == nil || l.segments.copyOfTable(t) != c {
		return nil, errCopyGone(c)
	}
	t.refs.Add(1)
	return t, nil
}

// isCurrent reports whether t is in the current view.
func (s *views) isCurrent(t *table) bool {
	if s.peekView() == nil {
		return false // the ledger is being opened
	}
	v, err := s.acquire()
	if err != nil {
		return false
	}
	defer v.release()
	return v.tableOf(t.first) == t
}

// dropCacheBytes is the largest file that is verified from the device instead of the page cache.
// Dropping a larger file from the cache would slow reads for the whole verification.
const dropCacheBytes = 64 << 20

// A verifySource is a segfile.Source that reads a table's file for verification. It is not safe for
// concurrent use.
type verifySource struct {
	ctx   context.Context
	table *table
	file  vfs.File
	name  string
	base  int64 // offset of the file within the segment; nonzero for a metadata tail
	size  int64 // size of the segment
	pace  func(context.Context, int) error

	unpaced int   // bytes read since the last call to pace
	stopped error // why reading stopped, other than corruption
}

// paceChunkBytes is the approximate number of bytes read between calls to pace.
const paceChunkBytes = 128 << 10

// open checks that the file has the expected length and is still in its directory.
func (s *verifySource) open(l *Ledger) error {
	size, err := s.file.Size()
	if err != nil {
		return err
	}
	s.size = size
	if s.table.isCold() {
		s.base, s.size = int64(s.table.object.MetaOffset), int64(s.table.object.Bytes)
		if err := s.table.checkTailSize(s.name, size); err != nil {
			return err
		}
	}
	// The table has the file open, so reads would succeed even if it had been unlinked.
	if _, err := l.opts.FS.Stat(s.name); errors.Is(err, fs.ErrNotExist) {
		return &vfs.CorruptError{File: s.name,
			Reason: "file was deleted while open and will be lost when this process exits"}
	} else if err != nil {
		return err
	}
	if size <= dropCacheBytes {
		_ = s.file.DropCache() // best effort: pages that remain are read from memory
	}
	return nil
}

func (s *verifySource) verify() error {
	info := s.table.Info()
	fresh, err := sstable.Open(s, sstable.Options{Expect: &info, ResidentBytes: -1})
	switch {
	case err != nil:
	case s.table.thin != nil:
		err = s.table.thin.Verify(s.ctx, fresh)
	case s.table.isCold():
		err = fresh.VerifyMeta(s.ctx)
	default:
		err = fresh.Verify(s.ctx, nil)
	}
	if corrupt, ok := errors.AsType[*vfs.CorruptError](err); ok && s.table.isCold() {
		return &vfs.CorruptError{File: s.name, Offset: s.table.offsetInTail(corrupt.Offset),
			Reason: "metadata tail: " + corrupt.Reason}
	}
	return err
}

// reportRead passes the number of bytes read since the last call to pace.
func (s *verifySource) reportRead() error {
	n := s.unpaced
	s.unpaced = 0
	if s.pace == nil || n == 0 {
		return nil
	}
	return s.pace(s.ctx, n)
}

// ReadAt implements io.ReaderAt.
func (s *verifySource) ReadAt(p []byte, off int64) (int, error) {
	if s.stopped == nil {
		s.stopped = s.stopReason()
	}
	if s.stopped != nil {
		return 0, s.stopped
	}
	if thin := s.table.thin; thin != nil {
		s.unpaced += len(p)
		return thin.ReadAt(p, off)
	}
	if off < s.base {
		return 0, &vfs.CorruptError{File: s.name,
			Reason: fmt.Sprintf("metadata tail refers to offset %d, before its own start", off)}
	}
	n, err := s.file.ReadAt(p, off-s.base)
	s.unpaced += n
	return n, vfs.ClassifyReadError(s.name, off+int64(n), err)
}

// stopReason returns the reason to stop reading, or nil to continue.
func (s *verifySource) stopReason() error {
	if err := s.ctx.Err(); err != nil {
		return err
	}
	if s.table.obsolete.Load() {
		return fmt.Errorf("%w: %s is no longer in use", ErrNoSegment, s.name)
	}
	if s.unpaced >= paceChunkBytes {
		return s.reportRead()
	}
	return nil
}

// Size returns the size of the whole segment.
func (s *verifySource) Size() int64 { return s.size }

// Name returns the file name.
func (s *verifySource) Name() string { return s.name }

var _ segfile.Source = (*verifySource)(nil)
