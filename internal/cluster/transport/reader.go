package transport

import (
	"bufio"
	"errors"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/raft"
)

const (
	readBuffer = 64 << 10
	firstAlloc = 257 << 10 // most allocated for a payload before it arrives; fits a segment chunk
)

// A reader reads the frames of one direction of a connection. It is not safe for concurrent use.
type reader struct {
	r      *bufio.Reader
	salt   salt
	limits limits
	number uint64
	head   [frameHeader]byte

	// arm is called before each read from the connection and sets its deadline. within indicates
	// that part of a frame has arrived. moved is called with the number of bytes read. Neither may
	// be nil.
	arm   func(within bool) error
	moved func(n int)
}

// next returns the next frame, whose payload the caller owns. The error is io.EOF if the connection
// closed between frames, a *frameError for an invalid frame, or a connection error.
func (r *reader) next() (kind, []byte, error) {
	if n, err := r.fill(r.head[:], false); err != nil {
		switch {
		case !isEOF(err):
			return 0, nil, err
		case n == 0:
			return 0, nil, io.EOF
		}
		return 0, nil, &frameError{reason: badTruncated, text: "truncated header", cause: err}
	}
	h, err := parseHeader(r.head[:], r.salt, r.number, r.limits)
	if err != nil {
		return 0, nil, err
	}
	r.number++
	payload, err := r.readPayload(int(h.length))
	if err != nil {
		if isEOF(err) {
			return 0, nil, &frameError{reason: badTruncated, text: "truncated payload", cause: err}
		}
		return 0, nil, err
	}
	if xxhash.Sum64(payload) != h.sum {
		return 0, nil, badFrame(badPayload, "payload checksum mismatch in frame %d", r.number-1)
	}
	if h.kind == kindCompress {
		r.enableDecompression()
		return r.next()
	}
	return h.kind, payload, nil
}

// isEOF reports whether err indicates a closed connection. TLS may return either error.
func isEOF(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }

// readPayload reads n bytes into a buffer that grows as they arrive.
func (r *reader) readPayload(n int) ([]byte, error) {
	if n == 0 {
		return nil, nil
	}
	buf := make([]byte, min(n, firstAlloc))
	for got := 0; ; {
		if _, err := r.fill(buf[got:], true); err != nil {
			return nil, err
		}
		if got = len(buf); got == n {
			return buf, nil
		}
		size := min(n, 2*len(buf))
		buf = raft.AppendData(make([]byte, 0, size), buf)[:size]
	}
}

// fill reads all of b, extending the deadline whenever bytes arrive.
func (r *reader) fill(b []byte, within bool) (got int, err error) {
	for got < len(b) {
		if r.r.Buffered() == 0 {
			if err := r.arm(within || got > 0); err != nil {
				return got, err
			}
		}
		n, err := r.r.Read(b[got:])
		r.moved(n)
		got += n
		if err != nil && got < len(b) {
			return got, err
		}
	}
	return got, nil
}
