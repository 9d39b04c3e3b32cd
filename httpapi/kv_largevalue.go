package httpapi

import (
	"io"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// readChunkSize is how much of a large value is read and sent at a time.
	readChunkSize = 64 << 10
	// streamedValueBytes is the memory reserved for a streamed value: one chunk and the segment
	// block that it comes from.
	streamedValueBytes = readChunkSize + 256<<10
	// maxUnstreamedBytes is the largest value that is sent directly from memtable memory.
	maxUnstreamedBytes = 1 << 20
)

// streamValue sends part of a large value in chunks, each of which is verified before it is sent.
// Corruption in the first chunk produces a normal error response. After that the status and length
// have been sent, so the connection is aborted to keep the client from accepting a partial value.
func (h kvHandler) streamValue(c *call, e *ledger.Entry, part request.ByteRange) error {
	value := feed.ValueOf(h.backend.Reads, e)
	status := c.resp.addValueHeaders(e, part) // last use of e, which may pin the whole value in memory
	defer value.Close()
	return c.readReserved(streamedValueBytes, func() error { return h.sendChunks(c, status, value, part) })
}

// sendChunks implements streamValue. It starts the response once it has read the first chunk.
func (h kvHandler) sendChunks(c *call, status int, value io.ReaderAt, part request.ByteRange) error {
	buf, _ := h.chunkPool.Get().(*[readChunkSize]byte) // the pool holds no other type
	defer h.chunkPool.Put(buf)
	at, end := int64(part.From), int64(part.From+part.Length)
	for first := true; at < end; first = false {
		chunk := buf[:min(int64(readChunkSize), end-at)]
		if n, err := value.ReadAt(chunk, at); n < len(chunk) {
			if err == nil || err == io.EOF { // the value is shorter than the entry claims
				err = io.ErrUnexpectedEOF
			}
			return err
		}
		if first {
			c.resp.writeHeader(status)
			c.req.outlastClose()
		}
		if err := c.resp.sendChunk(chunk); err != nil {
			return nil // the client has disconnected
		}
		at += int64(len(chunk))
	}
	c.resp.extendWriteDeadline() // for the final write by net/http
	return nil
}

// addValueHeaders adds the headers for a full or partial value and returns the status to send.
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
		rw.w.Header()["Accept-Ranges"] = rw.fixed.ranges // not worth advertising for short values
	}
	if isActiveContent(contentType) {
		rw.w.Header()["Content-Security-Policy"] = rw.fixed.sandbox
	}
	return status
}
