package inspect

import (
	"errors"
	"io"
	"path"

	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// segmentCache is the size of a segment's block cache.
const segmentCache = 8 << 20

// fileSource reads a segment from its file or its meta tail.
type fileSource struct {
	vfs.File
	size int64 // of the whole segment
	from int64 // offset of the file within the segment; nonzero for a meta tail
}

var errEvicted = errors.New("the entries are in the object store")

func (s *fileSource) Size() int64 { return s.size }

func (s *fileSource) ReadAt(p []byte, off int64) (int, error) {
	if off < s.from {
		return 0, errEvicted
	}
	return s.File.ReadAt(p, off-s.from)
}

// isMetaTail reports whether name is a meta tail: the end of an evicted segment's file, without the
// entries.
func isMetaTail(name string) bool { return path.Ext(name) == ".meta" }

func openSegment(fsys vfs.FS, name string) (*sstable.Table, io.Closer, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, nil, err
	}
	src, err := openSource(f, isMetaTail(name))
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	t, err := sstable.Open(src, sstable.Options{Cache: sstable.NewBlockCache(segmentCache), ResidentBytes: -1})
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return t, f, nil
}

// openSource returns the source for a segment's file, or for its whole or thin meta tail.
func openSource(f vfs.File, isTail bool) (segfile.Source, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	src := &fileSource{File: f, size: size}
	if !isTail {
		return src, nil
	}
	if thin, err := thintail.Open(f); thin != nil || err != nil {
		return thin, err
	}
	if whole := sstable.WholeBytes(src); whole > size {
		src.size, src.from = whole, whole-size
	}
	return src, nil
}
