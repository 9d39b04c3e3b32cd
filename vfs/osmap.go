package vfs

import (
	"fmt"
	"io/fs"
	"os"
	"sync"
	"syscall"
)

// osMapping is a shared mapping of a file.
type osMapping struct {
	name string
	data []byte // immutable, so Bytes needs no lock

	mu     sync.RWMutex // read-locked by Sync, so that Close waits for it
	closed bool
}

// Map implements File. It rejects a length beyond the end of the file, because accessing such a
// page raises SIGBUS.
func (f *osFile) Map(length int64, writable bool) (Mapping, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if err := checkMapLength(length, size); err != nil {
		return nil, pathError("mmap", f.Name(), err)
	}
	var data []byte
	err = f.withFD("mmap", func(fd int) (err error) {
		data, err = mmap(fd, int(length), writable)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &osMapping{name: f.Name(), data: data}, nil
}

// checkMapLength returns an error if length bytes of a file of the given size cannot be mapped.
func checkMapLength(length, size int64) error {
	if length <= 0 || int64(int(length)) != length {
		return fmt.Errorf("%w: mapping of %d bytes", syscall.EINVAL, length)
	}
	if length > size {
		return fmt.Errorf("%w: mapping of %d bytes over a file of %d", syscall.EINVAL, length, size)
	}
	return nil
}

func (m *osMapping) Bytes() []byte { return m.data }

// Sync implements Mapping with MS_SYNC; MS_ASYNC does nothing on Linux.
func (m *osMapping) Sync(off, n int64) error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.closed {
		return pathError("msync", m.name, fs.ErrClosed)
	}
	lo, hi, err := alignToPages(off, n, int64(len(m.data)), int64(os.Getpagesize()))
	if err != nil {
		return pathError("msync", m.name, err)
	}
	if lo == hi {
		return nil
	}
	return pathError("msync", m.name, retryEINTR(func() error { return msync(m.data[lo:hi]) }))
}

// alignToPages expands [off, off+n) to whole pages within [0, length), because msync requires an
// aligned start.
func alignToPages(off, n, length, page int64) (lo, hi int64, err error) {
	if off < 0 || n < 0 || off > length || n > length-off {
		return 0, 0, fmt.Errorf("%w: range [%d, +%d) of a mapping of %d bytes", syscall.EINVAL, off, n, length)
	}
	if n == 0 {
		return 0, 0, nil
	}
	lo = off - off%page
	hi = off + n
	if rest := hi % page; rest != 0 {
		hi += page - rest
	}
	return lo, min(hi, length), nil
}

// Close implements Mapping. A second Close returns fs.ErrClosed without unmapping, because the
// address range may have been reused.
func (m *osMapping) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return pathError("munmap", m.name, fs.ErrClosed)
	}
	m.closed = true
	return pathError("munmap", m.name, munmap(m.data))
}
