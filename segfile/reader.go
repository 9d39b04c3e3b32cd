package segfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/vfs"
)

// A Reader reads a finished file. It is immutable and safe for concurrent use. Returned data is on
// the heap.
type Reader struct {
	*openFile
	src    Source
	slicer Slicer // src, if it can be read in place
	lender Lender // src, if it is a Lender
}

// An openFile is the state that the Readers of one file share.
type openFile struct {
	foot      footer
	sections  []section
	blocksEnd uint64 // blocks occupy [0, blocksEnd)
	dec       decoder
	bufPool   sync.Pool // *[]byte buffers for reading stored blocks from a source that is not a Slicer
}

// Open verifies the footer and the section table of src. Blocks and sections are verified as they
// are read.
func Open(src Source) (_ *Reader, err error) {
	r := newReader(new(openFile), src)
	r.bufPool.New = func() any { return new([]byte) }
	size := src.Size()
	if size < footerLen {
		return nil, corruptError(src.Name(), 0, "%d bytes are too few for a segment file; it was truncated", size)
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer recoverFault(src.Name(), uint64(size-footerLen), &err)
	b, err := r.readRange(uint64(size-footerLen), footerLen)
	if err != nil {
		return nil, err
	}
	if r.foot, err = parseFooter(src.Name(), b, size); err != nil {
		return nil, err
	}
	table, err := r.readRange(r.foot.tableOffset, uint64(r.foot.tableLen))
	if err != nil {
		return nil, err
	}
	if got := seededSum(r.foot.salt, table); got != r.foot.tableSum {
		return nil, corruptError(src.Name(), int64(r.foot.tableOffset), "section table checksum is %016x, computed %016x",
			r.foot.tableSum, got)
	}
	if r.sections, err = parseTable(src.Name(), table, r.foot); err != nil {
		return nil, err
	}
	r.blocksEnd = r.foot.tableOffset
	if len(r.sections) > 0 {
		r.blocksEnd = r.sections[0].offset
	}
	return r, nil
}

func newReader(file *openFile, src Source) *Reader {
	r := &Reader{openFile: file, src: src}
	r.slicer, _ = src.(Slicer)
	r.lender, _ = src.(Lender)
	return r
}

// WithSource returns a reader of the same file that reads it from src. It performs no I/O.
func (r *Reader) WithSource(src Source) *Reader { return newReader(r.openFile, src) }

// Name returns the source's name.
func (r *Reader) Name() string { return r.src.Name() }

// Size returns the file's length in bytes.
func (r *Reader) Size() uint64 { return r.foot.fileLen }

// Salt returns the WriterOptions.Salt that the file was written with.
func (r *Reader) Salt() uint64 { return r.foot.salt }

// MetaOffset returns the offset at which the data blocks end and the meta tail begins.
func (r *Reader) MetaOffset() uint64 { return r.foot.metaOffset }

// BlocksEnd returns the end offset of the last block before the sections, including blocks in the
// meta tail.
func (r *Reader) BlocksEnd() uint64 { return r.blocksEnd }

// SectionAt returns the location of a section and reports whether the file has one of that kind.
func (r *Reader) SectionAt(kind uint32) (Handle, bool) {
	for i := range r.sections {
		if s := &r.sections[i]; s.kind == kind {
			return Handle{s.offset, s.length}, true
		}
	}
	return Handle{}, false
}

// Section reads and verifies a required section. A missing section is a *vfs.CorruptError.
func (r *Reader) Section(kind uint32) ([]byte, error) {
	for i := range r.sections {
		if s := &r.sections[i]; s.kind == kind {
			return r.readSection(s)
		}
	}
	return nil, corruptError(r.Name(), int64(r.foot.tableOffset), "section %d is missing", kind)
}

func (r *Reader) readSection(s *section) ([]byte, error) {
	b, got, err := r.readSummed(Handle{s.offset, s.length}, r.foot.salt^uint64(s.kind), s.checksum)
	if err != nil {
		return nil, err
	}
	if got != s.checksum {
		return nil, corruptError(r.Name(), int64(s.offset), "section %d (%d bytes): checksum is %016x, computed %016x",
			s.kind, s.length, s.checksum, got)
	}
	return b, nil
}

// readSummed returns the bytes at h and their checksum, which the caller must compare with want. If the
// two differ, it first lets the source replace a bad copy.
func (r *Reader) readSummed(h Handle, seed, want uint64) (_ []byte, got uint64, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer recoverFault(r.Name(), h.Offset, &err)
	b, err := r.readRange(h.Offset, h.Length)
	if err != nil {
		return nil, 0, err
	}
	if r.slicer != nil {
		b = bytes.Clone(b) // verify the copy that is returned
	}
	got = seededSum(seed, b)
	if src, ok := r.src.(Refresher); ok && got != want {
		if n, err := src.ReadFresh(b, int64(h.Offset)); n != len(b) {
			return nil, 0, r.readError(h.Offset, err)
		}
		got = seededSum(seed, b)
	}
	return b, got, nil
}

// Block reads, verifies and decompresses the block at h. It reuses dst if it is large enough.
func (r *Reader) Block(h Handle, dst []byte) ([]byte, error) {
	if err := r.checkHandle(h); err != nil {
		return nil, err
	}
	return r.readBlock(h, dst)
}

// readBlock implements Block. The caller must check the bounds of h.
func (r *Reader) readBlock(h Handle, dst []byte) (_ []byte, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer recoverFault(r.Name(), h.Offset, &err)
	// The result is decoded or copied from the buffer stored, so that buffer can be released on
	// return.
	var stored []byte
	if r.lender != nil {
		b, loan := r.lender.Lend(int64(h.Offset), int64(h.Length))
		if loan != nil {
			defer loan.Return()
		}
		stored = b
	}
	if stored == nil {
		var buf *[]byte
		if r.slicer == nil {
			buf = r.bufPool.Get().(*[]byte)
			defer r.bufPool.Put(buf)
		}
		if stored, err = r.readRangeInto(buf, h.Offset, h.Length); err != nil {
			return nil, err
		}
	}
	head, err := r.verifyBlock(h.Offset, stored)
	if err != nil {
		if head, stored, err = r.rereadBlock(h, err); err != nil {
			return nil, err
		}
	}
	if err := r.checkLength(head, h); err != nil {
		return nil, err
	}
	return r.decode(head, h.Offset, stored, dst[:0])
}

// storedBlock reads and verifies the block at h without decompressing it. It reuses dst if it is
// large enough.
func (r *Reader) storedBlock(h Handle, dst []byte) (head blockHeader, stored []byte, err error) {
	if err := r.checkHandle(h); err != nil {
		return head, nil, err
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer recoverFault(r.Name(), h.Offset, &err)
	b, err := r.readRangeInto(&dst, h.Offset, h.Length)
	if err != nil {
		return head, nil, err
	}
	if r.slicer != nil {
		b = append(dst[:0], b...) // verify the copy that is returned
	}
	if head, err = r.verifyBlock(h.Offset, b); err != nil {
		if head, b, err = r.rereadBlock(h, err); err != nil {
			return head, nil, err
		}
	}
	if err := r.checkLength(head, h); err != nil {
		return head, nil, err
	}
	return head, b[blockHeaderLen:], nil
}

// rereadBlock reads and verifies a corrupt block again if the source may have returned a bad cached
// copy.
func (r *Reader) rereadBlock(h Handle, verifyErr error) (head blockHeader, stored []byte, err error) {
	src, ok := r.src.(Refresher)
	if !ok {
		return head, nil, verifyErr
	}
	stored = make([]byte, h.Length)
	if n, err := src.ReadFresh(stored, int64(h.Offset)); uint64(n) != h.Length {
		return head, nil, r.readError(h.Offset, err)
	}
	head, err = r.verifyBlock(h.Offset, stored)
	return head, stored, err
}

func (r *Reader) checkLength(head blockHeader, h Handle) error {
	if n := blockHeaderLen + uint64(head.storedLen); n != h.Length {
		return corruptError(r.Name(), int64(h.Offset), "block is %d bytes long, but its handle records %d", n, h.Length)
	}
	return nil
}

func (r *Reader) checkHandle(h Handle) error {
	if h.Length < blockHeaderLen || h.Offset > r.blocksEnd || h.Length > r.blocksEnd-h.Offset {
		return corruptError(r.Name(), int64(min(h.Offset, r.blocksEnd)),
			"reference to a block at %d, %d bytes, is out of bounds", h.Offset, h.Length)
	}
	return nil
}

// verifyBlock checks the bounds and then the checksum of the block at the start of b.
func (r *Reader) verifyBlock(offset uint64, b []byte) (blockHeader, error) {
	if len(b) < blockHeaderLen {
		// Unreachable: checkHandle, SectionBlock and copyBlock reject a length below a header's.
		return blockHeader{}, corruptError(r.Name(), int64(offset), "%d bytes are too few for a block", len(b))
	}
	head := parseBlockHeader(b)
	if head.rawLen > MaxBlockBytes || uint64(head.storedLen) > uint64(len(b)-blockHeaderLen) {
		return blockHeader{}, corruptError(r.Name(), int64(offset), "block of %d bytes, %d stored, is out of bounds",
			head.rawLen, head.storedLen)
	}
	got := blockSum(r.foot.salt, offset, b[:blockHeaderLen+int(head.storedLen)])
	if got != head.checksum {
		return blockHeader{}, corruptError(r.Name(), int64(offset), "block checksum is %016x, computed %016x",
			head.checksum, got)
	}
	return head, nil
}

// decode appends the decompressed contents of a verified block to dst.
func (r *Reader) decode(head blockHeader, offset uint64, b, dst []byte) ([]byte, error) {
	at, n := len(dst), int(head.rawLen)
	dst = slices.Grow(dst, n)[:at+n]
	if err := r.dec.decode(head.method, dst[at:at+n:at+n], b[blockHeaderLen:]); err != nil {
		return nil, corruptError(r.Name(), int64(offset), "block does not decompress: %v", err)
	}
	return dst, nil
}

// readRange returns bytes [off, off+n), in place if the source allows it. The caller must check the
// bounds.
func (r *Reader) readRange(off, n uint64) ([]byte, error) {
	var buf []byte
	return r.readRangeInto(&buf, off, n)
}

// readRangeInto is like readRange, but reads into *buf, growing it as needed, if the source cannot
// be read in place.
func (r *Reader) readRangeInto(buf *[]byte, off, n uint64) ([]byte, error) {
	if r.slicer != nil {
		b, err := r.slicer.Slice(int64(off), int64(n))
		if err != nil {
			return nil, r.readError(off, err)
		}
		return b, nil
	}
	if uint64(cap(*buf)) < n {
		*buf = make([]byte, n)
	}
	b := (*buf)[:n]
	if got, err := r.src.ReadAt(b, int64(off)); uint64(got) != n {
		return nil, r.readError(off, err)
	}
	return b, nil
}

func (r *Reader) readError(off uint64, err error) error {
	if err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return corruptError(r.Name(), int64(off), "the file ends early; it was truncated after it was opened")
	}
	if errors.As(err, new(*vfs.CorruptError)) {
		return err
	}
	return fmt.Errorf("segfile: read %s at %d: %w", r.Name(), off, err)
}
