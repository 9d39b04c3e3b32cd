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

// After a frame of kindCompress, the frames of a connection are cut into chunks (docs/reference/format/transport.md):
//
//	+0  2  length of the plain bytes, not 0
//	+2  2  length of the compressed bytes; 0: the plain bytes follow as they are
//	+4     bytes
//
// The compressed bytes of all chunks are one zstd stream, so a small append refers to those before it. The frames inside keep their
// checksums, which therefore cover the compressor, too.
const (
	chunkHeader = 4
	chunkBytes  = 63 << 10  // plain; what zstd makes of so many fits into 16 bits
	windowBytes = 256 << 10 // how far back a chunk may refer
	// leastCompressed keeps pings and lone heartbeats from the compressor: an idle connection has none.
	leastCompressed = 128
	// A chunk of trialBytes or more that does not shrink by a sixteenth is followed by restChunks of that size which are not tried.
	trialBytes = 8 << 10
	restChunks = 7
)

// compressor makes the chunks of one connection.
type compressor struct {
	zstd *zstd.Encoder // nil until a chunk is worth it; it starts no goroutine
	out  bytes.Buffer
	rest int // large chunks that are still to pass untried
}

// chunk encodes 1 to chunkBytes bytes. What is verbatim stays out of the window, so that no later length depends on it. The result is
// valid until the next call.
func (c *compressor) chunk(plain []byte, verbatim bool) (_ []byte, err error) {
	var head [chunkHeader]byte
	binary.BigEndian.PutUint16(head[:], uint16(len(plain)))
	c.out.Reset()
	c.out.Write(head[:])
	large := len(plain) >= trialBytes
	if large && c.rest > 0 {
		c.rest, verbatim = c.rest-1, true
	}
	if verbatim || len(plain) < leastCompressed {
		c.out.Write(plain)
		return c.out.Bytes(), nil
	}
	if c.zstd == nil {
		c.zstd, err = zstd.NewWriter(&c.out, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(windowBytes), zstd.WithEncoderCRC(false), zstd.WithLowerEncoderMem(true))
	}
	if err == nil {
		_, err = c.zstd.Write(plain)
	}
	if err == nil {
		err = c.zstd.Flush()
	}
	if err != nil {
		return nil, fmt.Errorf("compress: %w", err)
	}
	n := c.out.Len() - chunkHeader
	if large && n > len(plain)-len(plain)/16 {
		c.rest = restChunks
	}
	binary.BigEndian.PutUint16(c.out.Bytes()[2:], uint16(n))
	return c.out.Bytes(), nil
}

// decompressor reads the plain bytes of chunks. It holds one chunk and the window, whatever the sender claims.
type decompressor struct {
	wire   reader // only its fill is used, which shows life while a chunk trickles in
	within bool   // part of a frame has been read
	zstd   *zstd.Decoder
	source bytes.Reader // of zstd: the present chunk, so that it never waits for the next one

	head              [chunkHeader]byte
	compressed, plain []byte
	unread            []byte // of plain
}

// decompress has the reader take all further frames from chunks.
func (r *reader) decompress() {
	delete(r.limits, kindCompress) // chunks do not nest
	d := &decompressor{wire: *r}
	r.r, r.moved = bufio.NewReader(d), func(int) {}
	r.arm = func(within bool) error { d.within = within; return nil }
}

// Read implements io.Reader. Its errors are those of the connection and *frameError.
func (d *decompressor) Read(p []byte) (int, error) {
	if len(d.unread) == 0 {
		if err := d.next(); err != nil {
			return 0, err
		}
		d.unread = d.plain
	}
	n := copy(p, d.unread)
	d.unread = d.unread[n:]
	return n, nil
}

// next reads one chunk into d.plain.
func (d *decompressor) next() (err error) {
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
		return badFrame(badChunk, "a chunk does not decompress to its %d bytes: %v", plain, err)
	case d.source.Len() > 0:
		return badFrame(badChunk, "%d bytes of a chunk are left over", d.source.Len())
	}
	return nil
}
