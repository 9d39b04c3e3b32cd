package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// zeroFillBytes is the write size for filling a file when the file system cannot preallocate.
const zeroFillBytes = 1 << 20

// osFile is an open file of OS. os.File guards the descriptor against use after close.
type osFile struct {
	f *os.File
}

func (f *osFile) Name() string                             { return f.f.Name() }
func (f *osFile) ReadAt(p []byte, off int64) (int, error)  { return f.f.ReadAt(p, off) }
func (f *osFile) WriteAt(p []byte, off int64) (int, error) { return f.f.WriteAt(p, off) }
func (f *osFile) Truncate(size int64) error                { return f.f.Truncate(size) }
func (f *osFile) Close() error                             { return f.f.Close() }

func (f *osFile) Size() (int64, error) {
	st, err := f.f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

func (f *osFile) Sync() error {
	return nameFeature(f.withFD("fdatasync", fdatasync), isUnimplemented, errNoFileSync)
}

func (f *osFile) StartSync(off, n int64) error {
	return f.withFD("sync_file_range", func(fd int) error { return startSync(fd, off, n) })
}

func (f *osFile) DropCache() error {
	return f.withFD("fadvise", dropCache)
}

// Preallocate implements File with fallocate(2).
func (f *osFile) Preallocate(size int64) error {
	return f.preallocate(size, fallocate)
}

// preallocate calls reserve. If that is unsupported or allocates less than requested, it fills the
// range by writing, because a sparse file would turn a full disk into SIGBUS on the first store to
// its mapping.
func (f *osFile) preallocate(size int64, reserve func(fd int, size int64) error) error {
	if size < 0 {
		return pathError("fallocate", f.Name(), syscall.EINVAL)
	}
	if size == 0 {
		return nil
	}
	err := f.withFD("fallocate", func(fd int) error { return reserve(fd, size) })
	if errors.Is(err, syscall.EOPNOTSUPP) || errors.Is(err, syscall.ENOSYS) {
		return f.fillBlocks(size)
	}
	if err != nil {
		return err
	}
	length, reserved, err := f.statAllocation()
	if err != nil {
		return err
	}
	if length < size || reserved < size {
		return f.fillBlocks(size)
	}
	return nil
}

// statAllocation returns the file's length and its allocated bytes.
func (f *osFile) statAllocation() (length, bytes int64, err error) {
	err = f.withFD("fstat", func(fd int) (err error) {
		length, bytes, err = blocksOf(fd)
		return err
	})
	return length, bytes, err
}

// fillBlocks writes every block in [0, size). If the existing contents have holes, it rewrites them
// in place; the rest is filled with zeros. On a file system that compresses zeros, neither
// fillBlocks nor any other call can reserve space.
func (f *osFile) fillBlocks(size int64) error {
	length, reserved, err := f.statAllocation()
	if err != nil {
		return err
	}
	buf := make([]byte, zeroFillBytes)
	from := min(length, size)
	if reserved < from {
		for off := int64(0); off < from; {
			n, err := f.f.ReadAt(buf[:min(zeroFillBytes, from-off)], off)
			if err != nil && !(errors.Is(err, io.EOF) && n > 0) {
				return err
			}
			if _, err := f.f.WriteAt(buf[:n], off); err != nil {
				return err
			}
			off += int64(n)
		}
		clear(buf)
	}
	for off := from; off < size; {
		n, err := f.f.WriteAt(buf[:min(zeroFillBytes, size-off)], off)
		if err != nil {
			return err
		}
		off += int64(n)
	}
	return nil
}

// withFD runs a system call on the descriptor, keeping it open for the duration.
func (f *osFile) withFD(op string, call func(fd int) error) error {
	raw, err := f.f.SyscallConn()
	if err != nil {
		return err
	}
	var callErr error
	if err := raw.Control(func(fd uintptr) {
		callErr = retryEINTR(func() error { return call(int(fd)) })
	}); err != nil {
		callErr = fs.ErrClosed // the only reason that Control fails
	}
	return pathError(op, f.Name(), callErr)
}
