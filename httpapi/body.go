package httpapi

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

const (
	// bodyPiece is what must arrive within Options.BodyTimeout. The first byte of a small put must do so within
	// Options.HeaderTimeout: a small body mostly comes with the headers, and then needs no deadline of its own.
	bodyPiece = 64 << 10
)

// readBody reads the whole body into memory of its own, which the caller may keep. The budget is charged as the body
// arrives. A body of more than most bytes gives tooLarge, without being read when it says its length.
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
	case n > 0 && n <= quota.SmallBytes:
		buf, err = c.readSmall(int(n))
	default:
		buf, err = c.readPieces(most, tooLarge)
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

// readSmall reads a body of n bytes, which are one piece at most.
func (c *call) readSmall(n int) ([]byte, error) {
	if err := c.hold(n); err != nil {
		return nil, err
	}
	c.took(n)
	buf := make([]byte, n)
	got := 0
	if c.route.brief {
		var err error
		// A reader may say that it is at the end along with the last bytes (io.Reader).
		if got, err = io.ReadAtLeast(c.r.Body, buf, 1); err != nil {
			return nil, bodyError(err)
		}
		if got == n {
			return buf, nil
		}
	}
	c.extendRead()
	if _, err := io.ReadFull(c.r.Body, buf[got:]); err != nil {
		return nil, bodyError(err)
	}
	c.endRead()
	return buf, nil
}

// readPieces reads a large or a chunked body into pieces that all requests share, so that one which is refused leaves no garbage.
// The charge for the pieces goes over to the whole.
func (c *call) readPieces(most int, tooLarge func() error) ([]byte, error) {
	var pieces [][]byte
	defer func() {
		for _, p := range pieces {
			c.api.pieces.Put((*[readPiece]byte)(p[:readPiece]))
		}
	}()
	size, declared, interrupt := 0, int(c.r.ContentLength), c.interruptRead
	var err error
	for err == nil && size != declared && size <= most {
		if declared > 0 || size > 0 { // a chunked body is small until it has filled a piece
			c.held.BeginUpload(interrupt)
		}
		if err = c.hold(readPiece); err == nil {
			p, _ := c.api.pieces.Get().(*[readPiece]byte) // the pool's New makes nothing else
			var n int
			n, err = c.fillPiece(p[:min(readPiece, most+1-size)])
			pieces, size = append(pieces, p[:n]), size+n
		}
	}
	switch {
	case !c.held.EndUpload():
		err = noRoom()
	case size > most:
		err = tooLarge()
	case err == io.EOF && size < declared:
		err = bodyError(io.ErrUnexpectedEOF)
	case err == io.EOF || err == nil:
		c.endRead()
		c.held.Shrink(int64(len(pieces)*readPiece - size))
		return bytes.Join(pieces, nil), nil
	}
	c.held.Release() // the client may be slow to take the refusal
	return nil, err
}

// fillPiece reads until p is full. The error is io.EOF at the end of the body, and else a problem.
func (c *call) fillPiece(p []byte) (got int, err error) {
	c.extendRead()
	if c.held.Evicted() { // the new deadline may have undone the interruption
		return 0, noRoom()
	}
	for n := 0; got < len(p) && err == nil; got += n {
		n, err = c.r.Body.Read(p[got:])
	}
	if c.took(got); err != nil && err != io.EOF {
		return got, bodyError(err)
	}
	return got, err
}

func bodyError(err error) *problem {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return &problem{status: http.StatusRequestTimeout, code: codeRequestTimeout, cause: err,
			detail: "the body stopped coming; nothing was applied"}
	}
	return &problem{status: http.StatusBadRequest, code: codeBadRequest, cause: err,
		detail: "the body ended before its time or is malformed; nothing was applied"}
}
