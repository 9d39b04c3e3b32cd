package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

// responseWriter sends the response to one request. It is an io.Writer for the response body.
// Handlers add headers to head and then call one of the send methods.
type responseWriter struct {
	w       http.ResponseWriter
	req     *requestInfo
	usage   *usage
	guard   responseGuard
	fixed   *fixedHeaders
	closing context.Context // done once the server shuts down

	head      headers     // response headers that have not been sent yet
	status    int         // status that was sent, or 0 if nothing has been sent
	code      string      // code of the problem that was sent, if any
	lastWrite time.Time   // when the last chunk was sent
	unsent    quota.Claim // memory that is held until the client reads it
	// untyped indicates that the body is a value of type application/octet-stream, explicitly or by
	// default. Browsers download such values without sniffing them, so the nosniff header is omitted.
	// See setContentLength for the cost of a ninth header.
	untyped bool

	out []byte // scratch space for the body, reused across requests
}

// A responseGuard runs just before the status line is sent. It may send an error response instead,
// in which case it ends the handler by panicking.
type responseGuard interface{ beforeResponse() }

// netBuffer is the size up to which net/http holds a body back until the handler returns, and then finds its length.
const netBuffer = 2048

// sendJSON sends a whole JSON body.
func (rw *responseWriter) sendJSON(status int, body []byte) {
	rw.head.add("Content-Type", "application/json")
	rw.send(status, body)
}

// send sends the status, the prepared headers with the body's length, and the body. An error of the connection is not
// reported: there is nobody left to tell.
func (rw *responseWriter) send(status int, body []byte) {
	if status != http.StatusNoContent && status != http.StatusNotModified {
		rw.setContentLength(len(body))
	}
	rw.writeHeader(status)
	if rw.req.Method != http.MethodHead {
		_, _ = rw.Write(body)
	}
}

// contentLength announces a body that will be sent whole. A short one announces itself, and a header map of at most
// eight entries costs net/http half of what a larger one does.
func (rw *responseWriter) setContentLength(n int) {
	if n > netBuffer || rw.req.Method == http.MethodHead {
		rw.head.addUint("Content-Length", uint64(n))
	}
}

// begin sends the status line and the prepared headers. What may not be told any more is not: the handler ends there.
func (rw *responseWriter) writeHeader(status int) {
	h := rw.w.Header()
	rw.guard.beforeResponse()
	rw.head.moveTo(h)
	if h["Cache-Control"] == nil {
		h["Cache-Control"] = rw.fixed.noStore // else a cache may guess a lifetime (RFC 9111 §4.2.2)
	}
	if !rw.untyped {
		h["X-Content-Type-Options"] = rw.fixed.nosniff
	}
	rw.status = status
	rw.extendWriteDeadline()
	rw.w.WriteHeader(status)
}

// Write sends a piece of the body behind begin. A long piece is sent in parts, each with time of its own.
func (rw *responseWriter) Write(p []byte) (int, error) {
	done := 0
	for len(p) > 0 {
		part := p[:min(len(p), writePiece)]
		if len(part) > smallBytes/2 {
			rw.extendWriteDeadline()
		}
		n, err := rw.w.Write(part)
		done += n
		rw.usage.addBytes(n)
		if err != nil {
			return done, err
		}
		p = p[len(part):]
	}
	return done, nil
}

// extendWrite gives the client WriteTimeout to take what is sent next. Every answer needs it: net/http lifts the deadline behind each
// request. A writer without deadlines, such as a test's recorder, has no slow client either.
func (rw *responseWriter) extendWriteDeadline() {
	rw.lastWrite = time.Now()
	_ = http.NewResponseController(rw.w).SetWriteDeadline(rw.lastWrite.Add(rw.req.opt.WriteTimeout))
}

// sendPiece sends a piece of a long answer. The time until the next one is not the client's, and in HTTP/2 a deadline would end the answer
// meanwhile. Behind the last piece the caller calls extendWrite.
func (rw *responseWriter) sendChunk(p []byte) error {
	rw.extendWriteDeadline()
	_, err := rw.Write(p)
	if err == nil && rw.req.ProtoMajor > 1 {
		err = rw.flush()
	}
	return err
}

// beginLasting sends the headers at once, and keeps proxies from holding back what follows.
func (rw *responseWriter) startStreaming(media string) error {
	rw.head.add("Content-Type", media)
	rw.head.add("X-Accel-Buffering", "no")
	rw.writeHeader(http.StatusOK)
	return rw.flush()
}

// flush sends what was written, and lifts the deadline for it: in HTTP/2 it would end an answer that has nothing to say.
func (rw *responseWriter) flush() error {
	rc := http.NewResponseController(rw.w)
	err := rc.Flush()
	_ = rc.SetWriteDeadline(time.Time{})
	return err
}

func (rw *responseWriter) sendText(text string) {
	rw.head.add("Content-Type", "text/plain; charset=utf-8")
	rw.send(http.StatusOK, []byte(text))
}

// sendValueJSON encodes and sends the answer of a route that is seldom called.
func (rw *responseWriter) encodeJSON(status int, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	rw.sendJSON(status, append(body, '\n'))
	return nil
}
