package ledger

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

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
		if size != s.size-s.base {
			return &vfs.CorruptError{File: s.name, Offset: min(size, s.size-s.base), Reason: fmt.Sprintf(
				"metadata tail has %d bytes, but that of %s should have %d", size, s.table.object.Name, s.size-s.base)}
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
	case s.table.isCold():
		err = fresh.VerifyMeta(s.ctx)
	default:
		err = fresh.Verify(s.ctx, nil)
	}
	var corrupt *vfs.CorruptError
	if errors.As(err, &corrupt) && s.table.isCold() {
		return &vfs.CorruptError{File: s.name, Offset: max(0, corrupt.Offset-s.base),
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
