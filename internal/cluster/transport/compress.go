package transport

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// After a kindCompress frame, a connection's byte stream is split into chunks (see
// docs/reference/format/transport.md):
//
//	+0  2  uncompressed length, not 0
//	+2  2  compressed length, or 0 if the chunk is stored uncompressed
//	+4     bytes
//
// The compressed chunks form a single zstd stream, so a small append can refer to earlier ones. The
// frames inside keep their checksums, which therefore also cover the compressor.
const (
	chunkHeader = 4
	chunkBytes  = 63 << 10  // uncompressed size, chosen so that the zstd output fits in 16 bits
	windowBytes = 256 << 10 // how far back a chunk may refer
	// minCompressBytes exempts pings and lone heartbeats, so an idle connection needs no
	// compressor.
	minCompressBytes = 128
	// If a chunk of at least trialBytes shrinks by less than 1/16, compression is skipped for the
	// next skipChunks chunks of that size.
	trialBytes = 8 << 10
	skipChunks = 7
)

// A compressor encodes the chunks of one connection.
type compressor struct {
	zstd *zstd.Encoder // created on first use; starts no goroutine
	out  bytes.Buffer
	skip int // large chunks still to be sent uncompressed
}

// encodeChunk encodes 1 to chunkBytes bytes. Verbatim data stays out of the compression window, so
// the compressed length of later chunks does not depend on it. The result is valid until the next
// call.
func (c *compressor) encodeChunk(plain []byte, verbatim bool) (_ []byte, err error) {
	var head [chunkHeader]byte
	binary.BigEndian.PutUint16(head[:], uint16(len(plain)))
	c.out.Reset()
	c.out.Write(head[:])
	large := len(plain) >= trialBytes
	if large && c.skip > 0 {
		c.skip, verbatim = c.skip-1, true
	}
	if verbatim || len(plain) < minCompressBytes {
		c.out.Write(plain)
		return c.out.Bytes(), nil
	}
	if c.zstd == nil {
		c.zstd, err = zstd.NewWriter(&c.out, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(windowBytes), zstd.WithEncoderCRC(false), zstd.WithLowerEncoderMem(true))
	}
	if err != nil {
		return nil, fmt.Errorf("compress: %w", err)
	}
	if _, err := c.zstd.Write(plain); err != nil {
		return nil, fmt.Errorf("compress: %w", err)
	}
	if err := c.zstd.Flush(); err != nil {
		return nil, fmt.Errorf("compress: %w", err)
	}
	n := c.out.Len() - chunkHeader
	if large && n > len(plain)-len(plain)/16 {
		c.skip = skipChunks
	}
	binary.BigEndian.PutUint16(c.out.Bytes()[2:], uint16(n))
	return c.out.Bytes(), nil
}

// A decompressor decodes chunks. It holds only one chunk and the window, whatever the sender
// claims.
type decompressor struct {
	wire   reader // used only for fill, which sends keepalives while a chunk arrives slowly
	within bool   // part of a frame has been read
	zstd   *zstd.Decoder
	source bytes.Reader // zstd's input: only the current chunk, so that it never blocks

	head              [chunkHeader]byte
	compressed, plain []byte
	unread            []byte // unread part of plain
}

// enableDecompression makes the reader decode all further frames from chunks.
func (r *reader) enableDecompression() {
	delete(r.limits, kindCompress) // chunks do not nest
	d := &decompressor{wire: *r}
	r.r, r.moved = bufio.NewReader(d), func(int) {}
	r.arm = func(within bool) error { d.within = within; return nil }
}

// Read implements io.Reader. It returns connection errors and *frameError.
func (d *decompressor) Read(p []byte) (int, error) {
	if len(d.unread) == 0 {
		if err := d.readChunk(); err != nil {
			return 0, err
		}
		d.unread = d.plain
	}
	n := copy(p, d.unread)
	d.unread = d.unread[n:]
	return n, nil
}

// readChunk reads one chunk into d.plain.
func (d *decompressor) readChunk() (err error) {
	if _, err := d.wire.fill(d.head[:], d.within); err != nil {
		return err
	}
	plain, compressed := int(binary.BigEndian.Uint16(d.head[:])), int(binary.BigEndian.Uint16(d.head[2:]))
	if plain == 0 {
		return badFrame(badChunk, "an empty chunk")
	}
	d.plain = slices.Grow(d.plain[:0], plain)[:plain]
	if compressed == 0 {
		_, err := d.wire.fill(d.plain, true)
		return err
	}
	d.compressed = slices.Grow(d.compressed[:0], compressed)[:compressed]
	if _, err := d.wire.fill(d.compressed, true); err != nil {
		return err
	}
	d.source.Reset(d.compressed)
	if d.zstd == nil {
		d.zstd, err = zstd.NewReader(&d.source, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(windowBytes))
	}
	if err == nil {
		_, err = io.ReadFull(d.zstd, d.plain)
	}
	switch {
	case err != nil: // not wrapped: an io.EOF here is not the end of the connection
		return badFrame(badChunk, "chunk does not decompress to its declared %d bytes: %v", plain, err)
	case d.source.Len() > 0:
		return badFrame(badChunk, "chunk has %d trailing bytes", d.source.Len())
	}
	return nil
}
