package segfile

import (
	"errors"
	"fmt"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

// Compression selects how a Writer compresses blocks. The zero value is the default.
type Compression uint8

const (
	// DefaultCompression is S2. With S2, a cold point read is as fast as without compression. With
	// zstd, it takes 1.7 times as long, and files are a third smaller.
	DefaultCompression Compression = iota
	// NoCompression stores blocks uncompressed.
	NoCompression
	// S2 favors speed.
	S2
	// Zstd favors compression ratio.
	Zstd
)

// A method is the compression of one stored block. Its values are part of the file format.
type method uint8

const (
	methodNone method = 0
	methodS2   method = 1
	methodZstd method = 2
)

// encoder compresses blocks for one Writer.
type encoder struct {
	method method
	zstd   *zstd.Encoder
	buf    []byte
}

func newEncoder(c Compression) (*encoder, error) {
	switch c {
	case NoCompression:
		return &encoder{method: methodNone}, nil
	case DefaultCompression, S2:
		return &encoder{method: methodS2}, nil
	case Zstd:
		// In single-segment mode the window is the frame size, which bounds the reader's memory.
		z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false),
			zstd.WithLowerEncoderMem(true), zstd.WithSingleSegment(true))
		if err != nil {
			return nil, fmt.Errorf("segfile: zstd: %w", err)
		}
		return &encoder{method: methodZstd, zstd: z}, nil
	}
	return nil, fmt.Errorf("segfile: unknown compression %d", c)
}

// encode returns the stored form of raw, which is valid until the next call. A block that does not
// shrink by at least an eighth is stored uncompressed, which saves decompression on reads.
func (e *encoder) encode(raw []byte) (method, []byte) {
	switch e.method {
	case methodS2:
		if n := s2.MaxEncodedLen(len(raw)); cap(e.buf) < n {
			e.buf = make([]byte, n)
		}
		//lint:ignore SA1019 S2 is part of the segment format, and its successor is not.
		e.buf = s2.Encode(e.buf[:cap(e.buf)], raw)
	case methodZstd:
		e.buf = e.zstd.EncodeAll(raw, e.buf[:0])
	default:
		return methodNone, raw
	}
	if len(e.buf) > len(raw)-len(raw)/8 || len(raw) == 0 {
		return methodNone, raw
	}
	return e.method, e.buf
}

// A decoder decompresses verified blocks for one Reader. It is safe for concurrent use. The zstd
// decoder is created lazily, because most files have no zstd blocks.
type decoder struct {
	once sync.Once
	zstd *zstd.Decoder
	err  error
}

var errLength = errors.New("declared and actual lengths differ")

// decode decompresses stored into dst, which has the declared raw length. It never writes or
// allocates beyond dst, whatever lengths the compressed data claims, so decompression bombs are
// harmless.
func (d *decoder) decode(m method, dst, stored []byte) error {
	switch m {
	case methodNone:
		if len(dst) != len(stored) {
			return errLength
		}
		copy(dst, stored)
		return nil
	case methodS2:
		if n, err := s2.DecodedLen(stored); err != nil {
			return err
		} else if n != len(dst) {
			return errLength
		}
		_, err := s2.Decode(dst, stored)
		return err
	case methodZstd:
		return d.decodeZstd(dst, stored)
	}
	return fmt.Errorf("unknown compression method %d", m)
}

func (d *decoder) decodeZstd(dst, stored []byte) error {
	d.once.Do(func() {
		d.zstd, d.err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxMemory(MaxBlockBytes), zstd.WithDecoderMaxWindow(MaxBlockBytes),
			zstd.WithDecodeAllCapLimit(true))
	})
	if d.err != nil {
		return d.err
	}
	out, err := d.zstd.DecodeAll(stored, dst[:0:len(dst)])
	if err != nil {
		return err
	}
	if len(out) != len(dst) {
		return errLength
	}
	return nil
}
