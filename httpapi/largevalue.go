package httpapi

import (
	"io"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// readPiece is what is read of a large value, and sent, at a time.
	readPiece = 64 << 10
	// readBytes is what a streamed value holds of the budget: the piece, and the block of the segment that it is from.
	readBytes = readPiece + 256<<10
	// wholeBytes is the largest value that is sent from the memory of its memtable.
	wholeBytes = 1 << 20
)

// stream sends a part of a large value piece by piece, each verified before it goes. Damage in the first piece is answered
// like any error. Later the status is out, and the length with it: then the connection is cut, so that nobody takes what
// came for the whole.
func (h kvHandler) streamValue(c *call, e *ledger.Entry, part request.ByteRange) error {
	if err := c.usage.reserveMemory(readBytes); err != nil {
		return err
	}
	value := feed.ValueOf(h.backend, e)
	status := c.resp.addValueHeaders(e, part) // the last use of e, which may keep the whole value
	defer value.Close()
	buf, _ := h.pieces.Get().(*[readPiece]byte) // the pool's New makes nothing else
	defer h.pieces.Put(buf)
	at, end := int64(part.From), int64(part.From+part.Length)
	for first := true; at < end; first = false {
		piece := buf[:min(int64(readPiece), end-at)]
		if n, err := value.ReadAt(piece, at); n < len(piece) {
			if err == nil || err == io.EOF { // the entry says that there is more
				err = io.ErrUnexpectedEOF
			}
			return err
		}
		if first {
			c.resp.writeHeader(status)
		}
		if err := c.resp.sendChunk(piece); err != nil {
			return nil // there is nobody left to tell
		}
		at += int64(len(piece))
	}
	c.resp.extendWriteDeadline() // for what net/http sends at the end
	return nil
}

// valueHead prepares the headers of a value, or of a part of it, and returns the status.
func (rw *responseWriter) addValueHeaders(e *ledger.Entry, part request.ByteRange) (status int) {
	rw.addVersionHeaders(e)
	contentType := e.ContentType
	if contentType == "" {
		contentType = defaultContentType
	}
	rw.untyped = contentType == defaultContentType
	rw.head.add("Content-Type", contentType)
	rw.head.addDigest(valueSum(e))
	rw.setContentLength(part.Length)
	status = http.StatusOK
	if part.Partial {
		status = http.StatusPartialContent
		rw.head.addContentRange(part, e.ValueSize)
	}
	if e.ValueSize > netBuffer {
		rw.w.Header()["Accept-Ranges"] = rw.fixed.ranges // who would read a short value in parts?
	}
	if active(contentType) {
		rw.w.Header()["Content-Security-Policy"] = rw.fixed.sandbox
	}
	return status
}
