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
	// bodyChunkSize is the amount of data that must arrive within Options.BodyTimeout. The first
	// byte of a small put must arrive within Options.HeaderTimeout instead: a small body usually
	// arrives with the headers, and then needs no deadline of its own.
	bodyChunkSize = 64 << 10
)

// bodyReader reads a request body within the memory budget and the read deadlines.
type bodyReader struct {
	req       *requestInfo
	auth      *authorization
	usage     *usage
	chunkPool *sync.Pool // shared read buffers

	opened bool // readAll was called
	unread bool // the body was abandoned, so the connection cannot be reused
}

// readAll reads the whole body into a new buffer, which the caller may keep. Memory is reserved as
// the body arrives. If the body exceeds maxBytes, readAll returns the result of tooLarge. A body
// whose declared length is too large is not read.
func (br *bodyReader) readAll(maxBytes int, tooLarge func() error) ([]byte, error) {
	br.opened = true
	if err := br.checkEncoding(); err != nil {
		return nil, err
	}
	var buf []byte
	var err error
	if br.req.ContentLength == 0 {
		return nil, nil
	}
	br.req.lease.reading.Store(true)
	switch n := br.req.ContentLength; {
	case n > int64(maxBytes):
		err = tooLarge()
	case n > 0 && n <= quota.SmallBytes:
		buf, err = br.readSmall(int(n))
	default:
		buf, err = br.readChunks(maxBytes, tooLarge)
	}
	br.req.lease.reading.Store(false)
	if err == nil {
		return buf, br.auth.reauthorize()
	}
	// The rest of the body may still arrive, and must not be parsed as the next request.
	br.unread = true
	return nil, err
}

func (br *bodyReader) checkEncoding() error {
	if coding := br.req.Header.Get("Content-Encoding"); coding != "" && !strings.EqualFold(coding, "identity") {
		br.unread = true
		return &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
			detail: "Content-Encoding is not supported, because a body is stored as received; send the request without it"}
	}
	return nil
}

// readSmall reads a body of n bytes, which must fit in one chunk.
func (br *bodyReader) readSmall(n int) ([]byte, error) {
	if err := br.usage.reserveMemory(n); err != nil {
		return nil, err
	}
	br.usage.addBytes(n)
	buf := make([]byte, n)
	got := 0
	if br.req.route.brief {
		var err error
		// An io.Reader may return io.EOF along with the last bytes.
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

// readChunks reads a large or chunked body into pooled buffers, so that a rejected request produces
// no garbage. On success, the memory reserved for the chunks is kept for the joined body.
func (br *bodyReader) readChunks(maxBytes int, tooLarge func() error) ([]byte, error) {
	var chunks [][]byte
	defer func() {
		for _, p := range chunks {
			br.chunkPool.Put((*[readChunkSize]byte)(p[:readChunkSize]))
		}
	}()
	size, declared, interrupt := 0, int(br.req.ContentLength), br.req.interruptRead
	var err error
	for err == nil && size != declared && size <= maxBytes {
		if declared > 0 || size > 0 { // a chunked body is treated as small until it fills a chunk
			br.usage.claim.BeginUpload(interrupt)
		}
		if err = br.usage.reserveMemory(readChunkSize); err == nil {
			p, _ := br.chunkPool.Get().(*[readChunkSize]byte) // the pool holds no other type
			var n int
			n, err = br.fillChunk(p[:min(readChunkSize, maxBytes+1-size)])
			chunks, size = append(chunks, p[:n]), size+n
		}
	}
	switch {
	case !br.usage.claim.EndUpload():
		err = budgetExhausted()
	case size > maxBytes:
		err = tooLarge()
	case err == io.EOF && size < declared:
		err = bodyError(io.ErrUnexpectedEOF)
	case err == io.EOF || err == nil:
		br.req.clearReadDeadline()
		br.usage.claim.Shrink(int64(len(chunks)*readChunkSize - size))
		return bytes.Join(chunks, nil), nil
	}
	br.usage.claim.Release() // the client may be slow to read the error
	return nil, err
}

// fillChunk reads until p is full. The error is io.EOF at the end of the body, and a problem
// otherwise.
func (br *bodyReader) fillChunk(p []byte) (got int, err error) {
	br.req.extendReadDeadline()
	if br.usage.claim.Evicted() { // the new deadline may have overridden interruptRead
		return 0, budgetExhausted()
	}
	if err := br.req.lease.err(); err != nil {
		return 0, err
	}
	for n := 0; got < len(p) && err == nil; got += n {
		n, err = br.req.Body.Read(p[got:])
	}
	br.usage.addBytes(got)
	if err != nil && err != io.EOF {
		return got, bodyError(err)
	}
	return got, err
}

func bodyError(err error) *problem {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return &problem{status: http.StatusRequestTimeout, code: codeRequestTimeout, cause: err,
			detail: "timed out reading the request body; nothing was applied"}
	}
	return &problem{status: http.StatusBadRequest, code: codeBadRequest, cause: err,
		detail: "the request body is truncated or malformed; nothing was applied"}
}
