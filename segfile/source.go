package segfile

import (
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Source supplies a Reader's bytes from a mapped file, an open file, or range reads of a cold
// object. All methods must be safe for concurrent use. ReadAt follows io.ReaderAt.
type Source interface {
	ReadAt(p []byte, off int64) (int, error)
	Size() int64
	// Name returns the path or object name to use in errors.
	Name() string
}

// A Slicer is a Source whose bytes can be accessed without copying. The slice is valid until the
// source is closed. A Reader never returns it to its callers.
type Slicer interface {
	Slice(off, n int64) ([]byte, error)
}

// A Lender is a Source that may have bytes cached in memory. Lend returns [off, off+n) in place
// without blocking, and the bytes stay valid until the loan is returned. A nil Loan means that the
// caller must use ReadAt.
type Lender interface {
	Lend(off, n int64) ([]byte, Loan)
}

// A Loan must be returned exactly once by its holder.
type Loan interface{ Return() }

// A Prefetcher is a Source that can read ahead of a sequential scan. Prefetch announces, without
// blocking, that [off, off+n) will be read soon. It returns false if there is currently no capacity
// for the whole range; a smaller or later request may succeed.
type Prefetcher interface {
	Prefetch(off, n int64) bool
	// IsPrefetched reports whether the byte at off has been or is being prefetched. A prefetched
	// range may be dropped if it is not read in time.
	IsPrefetched(off int64) bool
}

// A Refresher is a Source that may serve cached copies, or can repair its bytes. ReadFresh is like
// ReadAt but bypasses all caches. A Reader uses it to retry a corrupt read before reporting the file
// as corrupt.
type Refresher interface {
	ReadFresh(p []byte, off int64) (int, error)
}

// A Gate admits one client's requests to the object store. Its Admit method waits until the client may read,
// or returns an error. Its Context method returns a context that is done once the client has gone.
type Gate = quota.Gate

// A Gateable is a Source that reads from an object store, and can do so for one client.
type Gateable interface {
	// WithGate returns a source of the same bytes that passes gate before each request to the store. Its
	// Prefetch, if any, may therefore block.
	WithGate(gate Gate) Source
}

// WithGate returns src.WithGate(gate), or src if it is not a Gateable.
func WithGate(src Source, gate Gate) Source {
	if g, ok := src.(Gateable); ok {
		return g.WithGate(gate)
	}
	return src
}

// A BytesSource is a Source backed by memory.
type BytesSource struct {
	name string
	data []byte
}

// NewBytesSource returns a source for data, which must not be modified afterward.
func NewBytesSource(name string, data []byte) *BytesSource { return &BytesSource{name, data} }

// NewMappedSource returns a source for the mapping of a whole file. The caller still owns the
// mapping and must not close it until the last read has returned.
func NewMappedSource(name string, m vfs.Mapping) *BytesSource { return NewBytesSource(name, m.Bytes()) }

// Size returns the number of bytes.
func (s *BytesSource) Size() int64 { return int64(len(s.data)) }

// Name returns the name given at construction.
func (s *BytesSource) Name() string { return s.name }

// ReadAt implements io.ReaderAt.
func (s *BytesSource) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, errors.New("segfile: negative offset")
	}
	if off >= int64(len(s.data)) {
		return 0, io.EOF
	}
	n := copy(p, s.data[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// Slice returns the bytes [off, off+n) in place.
func (s *BytesSource) Slice(off, n int64) ([]byte, error) {
	if off < 0 || n < 0 || off > int64(len(s.data)) || n > int64(len(s.data))-off {
		return nil, io.ErrUnexpectedEOF
	}
	return s.data[off : off+n : off+n], nil
}

// A FileSource is a Source backed by an open file.
type FileSource struct {
	name string
	file vfs.File
	size int64
}

// NewFileSource returns a source for file, using its current size. The caller still owns the file.
// name is used in errors and may be the file's future name.
func NewFileSource(name string, file vfs.File) (*FileSource, error) {
	size, err := file.Size()
	if err != nil {
		return nil, fmt.Errorf("segfile: size of %s: %w", name, err)
	}
	return &FileSource{name, file, size}, nil
}

// ReadAt reads from the file. A device read error is reported as a *vfs.CorruptError.
func (s *FileSource) ReadAt(p []byte, off int64) (int, error) {
	n, err := s.file.ReadAt(p, off)
	return n, vfs.ClassifyReadError(s.name, off+int64(n), err)
}

// Size returns the file's size when the source was created.
func (s *FileSource) Size() int64 { return s.size }

// Name returns the name given at construction.
func (s *FileSource) Name() string { return s.name }
