package httpapi

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

const (
	// bodyPiece is what must arrive within Options.BodyTimeout. The first byte of a small put must do so within
	// Options.HeaderTimeout: a small body mostly comes with the headers, and then needs no deadline of its own.
	bodyPiece = 64 << 10
)

// bodyReader reads a request body within the memory budget and the read deadlines.
type bodyReader struct {
	req    *requestInfo
	auth   *authorization
	usage  *usage
	pieces *sync.Pool // shared read buffers

	unread bool // the body was abandoned, so the connection cannot be reused
}

// readBody reads the whole body into memory of its own, which the caller may keep. The budget is charged as the body
// arrives. A body of more than most bytes gives tooLarge, without being read when it says its length.
func (br *bodyReader) readAll(most int, tooLarge func() error) ([]byte, error) {
	if err := br.checkEncoding(); err != nil {
		return nil, err
	}
	var buf []byte
	var err error
	switch n := br.req.ContentLength; {
	case n == 0:
		return nil, nil
	case n > int64(most):
		err = tooLarge()
	case n > 0 && n <= quota.SmallBytes:
		buf, err = br.readSmall(int(n))
	default:
		buf, err = br.readChunks(most, tooLarge)
	}
	if err == nil {
		return buf, br.auth.reauthorize()
	}
	// The rest of the body may still be on its way, and must not be taken for the next request.
	br.unread = true
	return nil, err
}

func (br *bodyReader) checkEncoding() error {
	if coding := br.req.Header.Get("Content-Encoding"); coding != "" && !strings.EqualFold(coding, "identity") {
		br.unread = true
		return &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
			detail: "a body is stored as it comes, so a Content-Encoding would be lost; send it without one"}
	}
	return nil
}

// readSmall reads a body of n bytes, which are one piece at most.
func (br *bodyReader) readSmall(n int) ([]byte, error) {
	if err := br.usage.reserveMemory(n); err != nil {
		return nil, err
	}
	br.usage.addBytes(n)
	buf := make([]byte, n)
	got := 0
	if br.req.route.brief {
		var err error
		// A reader may say that it is at the end along with the last bytes (io.Reader).
		if got, err = io.ReadAtLeast(br.req.Body, buf, 1); err != nil {
			return nil, bodyError(err)
		}
		if got == n {
			return buf, nil
		}
	}
	br.req.extendReadDeadline()
	if _, err := io.ReadFull(br.req.Body, buf[got:]); err != nil {
		return nil, bodyError(err)
	}
	br.req.clearReadDeadline()
	return buf, nil
}

// readPieces reads a large or a chunked body into pieces that all requests share, so that one which is refused leaves no garbage.
// The charge for the pieces goes over to the whole.
func (br *bodyReader) readChunks(most int, tooLarge func() error) ([]byte, error) {
	var pieces [][]byte
	defer func() {
		for _, p := range pieces {
			br.pieces.Put((*[readPiece]byte)(p[:readPiece]))
		}
	}()
	size, declared, interrupt := 0, int(br.req.ContentLength), br.req.interruptRead
	var err error
	for err == nil && size != declared && size <= most {
		if declared > 0 || size > 0 { // a chunked body is small until it has filled a piece
			br.usage.claim.BeginUpload(interrupt)
		}
		if err = br.usage.reserveMemory(readPiece); err == nil {
			p, _ := br.pieces.Get().(*[readPiece]byte) // the pool's New makes nothing else
			var n int
			n, err = br.fillChunk(p[:min(readPiece, most+1-size)])
			pieces, size = append(pieces, p[:n]), size+n
		}
	}
	switch {
	case !br.usage.claim.EndUpload():
		err = noRoom()
	case size > most:
		err = tooLarge()
	case err == io.EOF && size < declared:
		err = bodyError(io.ErrUnexpectedEOF)
	case err == io.EOF || err == nil:
		br.req.clearReadDeadline()
		br.usage.claim.Shrink(int64(len(pieces)*readPiece - size))
		return bytes.Join(pieces, nil), nil
	}
	br.usage.claim.Release() // the client may be slow to take the refusal
	return nil, err
}

// fillPiece reads until p is full. The error is io.EOF at the end of the body, and else a problem.
func (br *bodyReader) fillChunk(p []byte) (got int, err error) {
	br.req.extendReadDeadline()
	if br.usage.claim.Evicted() { // the new deadline may have undone the interruption
		return 0, noRoom()
	}
	for n := 0; got < len(p) && err == nil; got += n {
		n, err = br.req.Body.Read(p[got:])
	}
	if br.usage.addBytes(got); err != nil && err != io.EOF {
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
