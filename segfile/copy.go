package segfile

import (
	"io"
	"runtime/debug"

	"github.com/cespare/xxhash/v2"
)

// copyBytes is the size of CopyTo's reads. A larger block is read all at once.
const copyBytes = 1 << 20

// CopyTo copies the whole file to w in one pass, verifying the checksums of all blocks, sections,
// the section table and the footer. The copy is known to be intact only if CopyTo returns nil.
// Corruption is reported as a *vfs.CorruptError, and errors from w are returned unwrapped.
func (r *Reader) CopyTo(w io.Writer) (err error) {
	c := copier{r: r, w: w}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer recoverFault(r.Name(), 0, &err)
	for c.off < r.blocksEnd {
		if err := c.copyBlock(); err != nil {
			return err
		}
	}
	for i := range r.sections {
		s := &r.sections[i]
		sum, err := c.copyAndSum(r.foot.salt^uint64(s.kind), s.length)
		if err != nil {
			return err
		}
		if sum != s.checksum {
			return corruptError(r.Name(), int64(s.offset), "section %d (%d bytes): checksum is %016x, computed %016x", s.kind,
				s.length, s.checksum, sum)
		}
	}
	sum, err := c.copyAndSum(r.foot.salt, uint64(r.foot.tableLen))
	if err != nil {
		return err
	}
	if sum != r.foot.tableSum {
		return corruptError(r.Name(), int64(r.foot.tableOffset), "section table checksum is %016x, computed %016x",
			r.foot.tableSum, sum)
	}
	return c.copyFooter()
}

// A copier holds the state of one CopyTo call.
type copier struct {
	r    *Reader
	w    io.Writer
	off  uint64 // offset of the next byte to copy
	buf  []byte
	read []byte // bytes read but not yet written, starting at off
}

// peek returns the next n bytes, which must be within the file.
func (c *copier) peek(n uint64) ([]byte, error) {
	if uint64(len(c.read)) < n {
		b, err := c.r.readRangeInto(&c.buf, c.off, min(max(n, copyBytes), c.r.foot.fileLen-c.off))
		if err != nil {
			return nil, err
		}
		c.read = b
	}
	return c.read[:n], nil
}

// emit writes the next n bytes, which must have been returned by peek.
func (c *copier) emit(n uint64) error {
	if _, err := c.w.Write(c.read[:n]); err != nil {
		return err
	}
	c.off, c.read = c.off+n, c.read[n:]
	return nil
}

func (c *copier) copyBlock() error {
	r := c.r
	if r.blocksEnd-c.off < blockHeaderLen {
		return corruptError(r.Name(), int64(c.off), "%d bytes are too few for a block", r.blocksEnd-c.off)
	}
	b, err := c.peek(blockHeaderLen)
	if err != nil {
		return err
	}
	n := blockHeaderLen + uint64(parseBlockHeader(b).storedLen)
	if n > r.blocksEnd-c.off {
		return corruptError(r.Name(), int64(c.off), "a block of %d bytes is out of bounds", n)
	}
	if b, err = c.peek(n); err != nil {
		return err
	}
	if _, err := r.verifyBlock(c.off, b); err != nil {
		return err
	}
	return c.emit(n)
}

// copyAndSum copies the next n bytes and returns their checksum.
func (c *copier) copyAndSum(seed, n uint64) (sum uint64, err error) {
	var d xxhash.Digest
	d.ResetWithSeed(seed)
	for n > 0 {
		piece := min(n, copyBytes)
		b, err := c.peek(piece)
		if err != nil {
			return 0, err
		}
		d.Write(b)
		if err := c.emit(piece); err != nil {
			return 0, err
		}
		n -= piece
	}
	return d.Sum64(), nil
}

func (c *copier) copyFooter() error {
	b, err := c.peek(footerLen)
	if err != nil {
		return err
	}
	f, err := parseFooter(c.r.Name(), b, int64(c.r.foot.fileLen))
	if err != nil {
		return err
	}
	if f != c.r.foot {
		// The copied bytes were verified against the old footer, so they may not match this one.
		return corruptError(c.r.Name(), int64(c.off), "the footer has changed since the file was opened")
	}
	return c.emit(footerLen)
}
