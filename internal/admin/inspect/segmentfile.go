package inspect

import (
	"errors"
	"io"
	"path"

	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// segmentCache is what a segment's decoded blocks may take in memory.
const segmentCache = 8 << 20

// fileSource is a segment's file for reading, block by block.
type fileSource struct {
	vfs.File
	size int64 // of the whole segment
	from int64 // where the file begins in it: behind 0 for a meta tail
}

var errEvicted = errors.New("the entries are in the object store")

func (s *fileSource) Size() int64 { return s.size }

func (s *fileSource) ReadAt(p []byte, off int64) (int, error) {
	if off < s.from {
		return 0, errEvicted
	}
	return s.File.ReadAt(p, off-s.from)
}

// isMetaTail says whether a file holds what a node keeps of an evicted segment: the end of its file, without the entries.
func isMetaTail(name string) bool { return path.Ext(name) == ".meta" }

func openSegment(fsys vfs.FS, name string) (*sstable.Table, io.Closer, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, nil, err
	}
	src := &fileSource{File: f}
	if src.size, err = f.Size(); err == nil {
		if whole := sstable.WholeBytes(src); isMetaTail(name) && whole > src.size {
			src.size, src.from = whole, whole-src.size
		}
		var t *sstable.Table
		if t, err = sstable.Open(src, sstable.Options{Cache: sstable.NewBlockCache(segmentCache), ResidentBytes: -1}); err == nil {
			return t, f, nil
		}
	}
	return nil, nil, errors.Join(err, f.Close())
}
