package readlog

import (
	"bytes"
	"errors"
	"io"
	"os"
	"syscall"
)

// A file appends lines to whichever file has a given name. Writes to a deleted file would succeed
// and be lost, so it checks the name before each write.
type file struct {
	name string
	open func() (io.WriteCloser, error)

	out     io.WriteCloser // nil while closed
	seen    os.FileInfo    // the file after the last write; nil if it must be opened again
	written int            // the part of the lines that failed calls of appendLines have written
}

// appendLines writes whole lines. After an error, the next call must pass the same lines.
func (f *file) appendLines(lines []byte) error {
	if !f.isUnchanged() {
		// The start of a torn line may be in another file.
		f.written = bytes.LastIndexByte(lines[:f.written], '\n') + 1
		if err := f.reopen(); err != nil {
			return err
		}
	}
	n, err := f.out.Write(lines[f.written:])
	f.written += n
	f.seen = nil
	isDescriptorSound := err == nil || errors.Is(err, syscall.ENOSPC)
	if isDescriptorSound {
		f.seen, _ = os.Stat(f.name) // nil after an error
	}
	if err != nil {
		return err
	}
	f.written = 0
	return nil
}

// isUnchanged reports whether the name still refers to the open file, as the last write has left it.
func (f *file) isUnchanged() bool {
	if f.seen == nil {
		return false
	}
	now, err := os.Stat(f.name)
	return err == nil && os.SameFile(now, f.seen) && now.Size() == f.seen.Size()
}

// reopen opens the file, and ends a line that a crash or a write error has torn.
func (f *file) reopen() error {
	f.close()
	out, err := f.open()
	if err != nil {
		return err
	}
	f.out = out
	isTorn, err := hasTornEnd(f.name)
	if err != nil || !isTorn {
		return err
	}
	_, err = out.Write([]byte{'\n'})
	return err
}

func (f *file) close() {
	if f.out != nil {
		_ = f.out.Close() // writes are unbuffered
	}
	f.out, f.seen = nil, nil
}

// hasTornEnd reports whether a file ends within a line.
func hasTornEnd(name string) (bool, error) {
	in, err := os.Open(name)
	if err != nil {
		return false, err
	}
	defer in.Close()
	size, err := in.Seek(0, io.SeekEnd)
	if err != nil || size == 0 {
		return false, err
	}
	var last [1]byte
	_, err = in.ReadAt(last[:], size-1)
	return last[0] != '\n', err
}
