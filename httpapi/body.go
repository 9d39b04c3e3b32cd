package httpapi

import (
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
)

const (
	// bodyPiece is what must arrive within Options.BodyTimeout. The first byte of a put must do so within
	// Options.HeaderTimeout: a small body mostly comes with the headers, and then needs no deadline of its own.
	bodyPiece = 64 << 10
)

// readBody reads the whole body into memory of its own, which the caller may keep. The budget is charged before the
// space is made. A body of more than most bytes gives tooLarge, without being read when it says its length.
func (c *call) readBody(most int, tooLarge func() error) ([]byte, error) {
	if err := c.checkCoding(); err != nil {
		return nil, err
	}
	var buf []byte
	var err error
	switch n := c.r.ContentLength; {
	case n == 0:
		return nil, nil
	case n > int64(most):
		err = tooLarge()
	case n > 0:
		buf, err = c.readSized(int(n))
	default:
		buf, err = c.readUnsized(most, tooLarge)
	}
	if err == nil {
		return buf, c.rejudge()
	}
	// The rest of the body may still be on its way, and must not be taken for the next request.
	c.unread = true
	return nil, err
}

func (c *call) checkCoding() error {
	if coding := c.r.Header.Get("Content-Encoding"); coding != "" && !strings.EqualFold(coding, "identity") {
		c.unread = true
		return &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
			detail: "a body is stored as it comes, so a Content-Encoding would be lost; send it without one"}
	}
	return nil
}

// readSized reads a body of n bytes.
func (c *call) readSized(n int) ([]byte, error) {
	if err := c.hold(int64(n)); err != nil {
		return nil, err
	}
	c.took(n)
	buf := make([]byte, n)
	got := 0
	if c.route.brief {
		var err error
		// A reader may say that it is at the end along with the last bytes (io.Reader).
		if got, err = io.ReadAtLeast(c.r.Body, buf[:min(bodyPiece, n)], 1); err != nil {
			return nil, bodyError(err)
		}
		if got == n {
			return buf, nil
		}
	}
	for got < n {
		c.extendRead()
		m, err := io.ReadFull(c.r.Body, buf[got:min(got+bodyPiece, n)])
		got += m
		if err != nil {
			return nil, bodyError(err)
		}
	}
	c.endRead()
	return buf, nil
}

// readUnsized reads a chunked body into pieces that all requests share, so that one which is refused leaves no garbage. The pieces and the
// whole are both charged while the bytes are moved over.
func (c *call) readUnsized(most int, tooLarge func() error) ([]byte, error) {
	var pieces [][]byte
	size, pieceEnd := 0, 0
	defer func() {
		for _, p := range pieces {
			c.api.pieces.Put((*[readPiece]byte)(p[:readPiece]))
		}
	}()
	if c.route.brief {
		pieceEnd = 1 // until then the deadline of the headers holds
	}
	before := c.held
	for {
		if size == len(pieces)*readPiece {
			if err := c.hold(readPiece); err != nil {
				return nil, err
			}
			p, _ := c.api.pieces.Get().(*[readPiece]byte) // the pool's New makes nothing else
			pieces = append(pieces, p[:0])
		}
		if size >= pieceEnd {
			c.extendRead()
			pieceEnd = size + bodyPiece
		}
		last := &pieces[len(pieces)-1]
		n, err := c.r.Body.Read((*last)[len(*last):readPiece])
		*last, size = (*last)[:len(*last)+n], size+n
		c.took(n)
		switch {
		case size > most:
			return nil, tooLarge()
		case err == io.EOF:
			c.endRead()
			if err := c.hold(int64(size)); err != nil {
				return nil, err
			}
			defer c.unhold(max(0, c.held-before-int64(size)))
			return slices.Concat(pieces...), nil
		case err != nil:
			return nil, bodyError(err)
		}
	}
}

func (c *call) unhold(n int64) {
	n = min(n, c.held)
	c.api.budget.release(n)
	c.held -= n
}

func bodyError(err error) *problem {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return &problem{status: http.StatusRequestTimeout, code: codeRequestTimeout, cause: err,
			detail: "the body stopped coming; nothing was applied"}
	}
	return &problem{status: http.StatusBadRequest, code: codeBadRequest, cause: err,
		detail: "the body ended before its time or is malformed; nothing was applied"}
}
