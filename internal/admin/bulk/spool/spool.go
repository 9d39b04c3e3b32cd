package spool

import (
	"bufio"
	"fmt"
	"io"
	"os"
)

// memoryBytes is how much of a Buffer stays in memory.
const memoryBytes = 8 << 20

// Buffer keeps its first bytes in memory and the rest in a temporary file. The zero value is empty.
// A Buffer is not safe for concurrent use.
type Buffer struct {
	head    []byte
	size    int64
	file    *os.File
	tail    *bufio.Writer
	removed bool // the file has been unlinked
}

// Size returns the number of bytes written.
func (b *Buffer) Size() int64 { return b.size }

// Write appends p.
func (b *Buffer) Write(p []byte) (int, error) {
	n := min(len(p), memoryBytes-len(b.head))
	b.head, b.size = append(b.head, p[:n]...), b.size+int64(n)
	if n == len(p) {
		return n, nil
	}
	if b.file == nil {
		f, err := os.CreateTemp("", "scribe-spool-")
		if err != nil {
			return n, tempError(err)
		}
		b.file, b.tail = f, bufio.NewWriterSize(f, 256<<10)
		b.removed = os.Remove(f.Name()) == nil // where supported, a killed process then leaves no file
	}
	m, err := b.tail.Write(p[n:])
	b.size += int64(m)
	return n + m, tempError(err)
}

// ReadAt implements io.ReaderAt.
func (b *Buffer) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, os.ErrInvalid
	}
	n := copy(p, b.head[min(offset, int64(len(b.head))):])
	switch {
	case n == len(p):
		return n, nil
	case b.file == nil:
		return n, io.EOF
	}
	if err := b.tail.Flush(); err != nil {
		return n, tempError(err)
	}
	m, err := b.file.ReadAt(p[n:], offset+int64(n)-memoryBytes)
	return n + m, err
}

// Close releases the memory and the file. Errors are ignored because the file is no longer needed.
func (b *Buffer) Close() {
	if b.file != nil {
		_ = b.file.Close()
		if !b.removed {
			_ = os.Remove(b.file.Name())
		}
	}
	*b = Buffer{}
}

func tempError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("writing a temporary file (set TMPDIR to change its directory): %w", err)
}
