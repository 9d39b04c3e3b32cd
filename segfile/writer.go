package segfile

import (
	"errors"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"
)

// WriterOptions configures a Writer. Zero fields take their defaults.
type WriterOptions struct {
	Compression Compression // default S2
	// Salt seeds the file's checksums. Files that could be mistaken for each other should have
	// different salts.
	Salt uint64
	// BufferBytes is the size of the output buffer. The default is 256 KiB.
	BufferBytes int
	// Start is the file offset of the first byte written, for a writer that produces only the end of
	// a file.
	Start uint64
}

// A Writer writes blocks, then sections, then the footer, without seeking. After an error, all
// calls return that error.
type Writer struct {
	out      io.Writer
	buf      []byte // buffered output; grows on demand up to limit
	limit    int
	enc      *encoder
	salt     uint64
	offset   uint64 // bytes written so far
	meta     uint64 // start of the meta tail; valid once inMeta is set
	inMeta   bool
	sections []section
	scratch  []byte
	err      error

	sectionSum *xxhash.Digest // checksum of the section that AddBlockSection is filling, or nil
}

// NewWriter returns a Writer for a new file. The caller must sync and close out after Finish.
func NewWriter(out io.Writer, opts WriterOptions) (*Writer, error) {
	enc, err := newEncoder(opts.Compression)
	if err != nil {
		return nil, err
	}
	if opts.BufferBytes <= 0 {
		opts.BufferBytes = 256 << 10
	}
	return &Writer{out: out, limit: opts.BufferBytes, enc: enc, salt: opts.Salt, offset: opts.Start}, nil
}

// Offset returns the offset of the next block.
func (w *Writer) Offset() uint64 { return w.offset }

// AppendBlock appends a block of at most MaxBlockBytes, compressing it if that is worthwhile.
func (w *Writer) AppendBlock(raw []byte) (Handle, error) {
	m, stored := methodNone, raw
	if len(raw) <= MaxBlockBytes {
		m, stored = w.enc.encode(raw)
	}
	return w.appendBlock(m, len(raw), stored)
}

// AppendRaw appends an uncompressed block. Its stored size is exactly len(raw) + BlockOverhead, so
// a reader can compute its position.
func (w *Writer) AppendRaw(raw []byte) (Handle, error) {
	return w.appendBlock(methodNone, len(raw), raw)
}

func (w *Writer) appendBlock(m method, rawLen int, stored []byte) (Handle, error) {
	if w.err != nil {
		return Handle{}, w.err
	}
	if rawLen > MaxBlockBytes {
		return Handle{}, w.fail(fmt.Errorf("segfile: block of %d bytes exceeds the limit of %d", rawLen, MaxBlockBytes))
	}
	if len(w.sections) > 0 && w.sectionSum == nil {
		return Handle{}, w.fail(errors.New("segfile: cannot add a block after a section"))
	}
	head := blockHeader{method: m, rawLen: uint32(rawLen), storedLen: uint32(len(stored))}
	w.scratch = append(w.scratch[:0], make([]byte, blockHeaderLen)...)
	head.encode(w.scratch)
	w.scratch = append(w.scratch, stored...)
	head.checksum = blockSum(w.salt, w.offset, w.scratch)
	head.encode(w.scratch)
	h := Handle{w.offset, uint64(len(w.scratch))}
	if w.offset+h.Length > MaxFileBytes {
		return Handle{}, w.fail(fmt.Errorf("segfile: file exceeds the limit of %d bytes", uint64(MaxFileBytes)))
	}
	if w.sectionSum != nil {
		w.sectionSum.Write(w.scratch)
	}
	return h, w.write(w.scratch)
}

// BeginMeta marks the end of the data. Everything written afterward, including blocks, belongs to
// the meta tail.
func (w *Writer) BeginMeta() {
	if !w.inMeta {
		w.meta, w.inMeta = w.offset, true
	}
}

// AddSection appends an uncompressed section. Kinds must be added in ascending order.
func (w *Writer) AddSection(kind uint32, data []byte) error {
	if w.err != nil {
		return w.err
	}
	w.BeginMeta()
	if n := len(w.sections); n == MaxSections || (n > 0 && w.sections[n-1].kind >= kind) {
		return w.fail(fmt.Errorf("segfile: section %d is out of order or exceeds the section limit", kind))
	}
	w.sections = append(w.sections, section{kind, w.offset, uint64(len(data)), seededSum(w.salt^uint64(kind), data)})
	return w.write(data)
}

// Finish writes the section table and the footer, flushes, and returns the file's length.
func (w *Writer) Finish() (uint64, error) {
	if w.err != nil {
		return 0, w.err
	}
	w.BeginMeta()
	var tail []byte
	for i := range w.sections {
		tail = w.sections[i].append(tail)
	}
	f := footer{
		tableOffset: w.offset,
		tableLen:    uint32(len(tail)),
		version:     version,
		tableSum:    seededSum(w.salt, tail),
		metaOffset:  w.meta,
		salt:        w.salt,
		fileLen:     w.offset + uint64(len(tail)) + footerLen,
	}
	if f.fileLen > MaxFileBytes {
		return 0, w.fail(fmt.Errorf("segfile: file of %d bytes exceeds the limit of %d", f.fileLen, uint64(MaxFileBytes)))
	}
	if err := w.write(f.append(tail)); err != nil {
		return 0, err
	}
	if err := w.flush(); err != nil {
		return 0, err
	}
	w.err = errors.New("segfile: writer is finished")
	return w.offset, nil
}

// write buffers b. The output receives writes of limit bytes, or larger ones that bypass the
// buffer.
func (w *Writer) write(b []byte) error {
	w.offset += uint64(len(b))
	for len(b) > w.limit-len(w.buf) {
		if len(w.buf) == 0 {
			return w.writeOutput(b)
		}
		n := w.limit - len(w.buf)
		w.growBuffer(n)
		w.buf, b = append(w.buf, b[:n]...), b[n:]
		if err := w.flush(); err != nil {
			return err
		}
	}
	w.growBuffer(len(b))
	w.buf = append(w.buf, b...)
	return nil
}

// initialBufferBytes is the initial size of a Writer's buffer.
const initialBufferBytes = 16 << 10

// growBuffer ensures capacity for n more bytes. It doubles the buffer, because append would grow a
// large one by a quarter at a time and copy it four times as much.
func (w *Writer) growBuffer(n int) {
	need := len(w.buf) + n
	if need <= cap(w.buf) {
		return
	}
	buf := make([]byte, len(w.buf), min(max(need, 2*cap(w.buf), initialBufferBytes), w.limit))
	copy(buf, w.buf)
	w.buf = buf
}

func (w *Writer) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	err := w.writeOutput(w.buf)
	w.buf = w.buf[:0]
	return err
}

func (w *Writer) writeOutput(b []byte) error {
	n, err := w.out.Write(b)
	if err == nil && n < len(b) {
		err = io.ErrShortWrite
	}
	if err != nil {
		return w.fail(fmt.Errorf("segfile: write: %w", err))
	}
	return nil
}

func (w *Writer) fail(err error) error {
	w.err = err
	return err
}
