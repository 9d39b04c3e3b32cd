package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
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
	// default. Browsers download such values without sniffing them, so the nosniff header is
	// omitted. See setContentLength for the cost of a ninth header.
	untyped bool
	// isDecrypted indicates that the body is a plaintext that only this request holds. It must not be
	// cached, because an erasure could not reach the copy.
	isDecrypted bool
	ending      bool // the rest of the response is an error, which is sent even without a lease
	cut         bool // data was withheld because the lease was ended

	out []byte // scratch space for the body, reused across requests
}

// A responseGuard runs just before the status line is sent. It may send an error response instead,
// in which case it ends the handler by panicking.
type responseGuard interface{ beforeResponse() }

// netBuffer is the size of the largest body that net/http buffers until the handler returns. For
// such a body, net/http sets Content-Length itself.
const netBuffer = 2048

// sendJSON sends a complete JSON body.
func (rw *responseWriter) sendJSON(status int, body []byte) {
	rw.head.add("Content-Type", "application/json")
	rw.send(status, body)
}

// send sends the status, the pending headers with Content-Length, and the body. Write errors are
// ignored, because they mean that the client has disconnected.
func (rw *responseWriter) send(status int, body []byte) {
	if status != http.StatusNoContent && status != http.StatusNotModified {
		rw.setContentLength(len(body))
	}
	rw.writeHeader(status)
	if rw.req.Method != http.MethodHead {
		_, _ = rw.Write(body)
	}
}

// setContentLength sets Content-Length unless the body is short enough for net/http to set it.
// Omitting the header helps to keep the header map within eight entries, which halves its cost in
// net/http.
func (rw *responseWriter) setContentLength(n int) {
	if n > netBuffer || rw.req.Method == http.MethodHead {
		rw.head.addUint("Content-Length", uint64(n))
	}
}

// writeHeader sends the status line and the pending headers. If the guard rejects the response,
// writeHeader does not return.
func (rw *responseWriter) writeHeader(status int) {
	h := rw.w.Header()
	rw.guard.beforeResponse()
	if h["Cache-Control"] == nil {
		h["Cache-Control"] = rw.fixed.noStore // otherwise a cache may infer a lifetime (RFC 9111 §4.2.2)
	}
	if !rw.untyped {
		h["X-Content-Type-Options"] = rw.fixed.nosniff
	}
	rw.head.moveTo(rw.w)
	rw.setStatus(status)
	rw.extendWriteDeadline()
	rw.w.WriteHeader(status)
}

// setStatus records that the response has started.
func (rw *responseWriter) setStatus(status int) {
	rw.status = status
	rw.req.lease.responding.Store(true)
	rw.usage.coldGate.release()
}

// checkLease returns an error if no more data may be sent, and marks the response as cut. The
// result of a write is always sent, because the write has taken effect.
func (rw *responseWriter) checkLease() error {
	err := rw.req.lease.err()
	if err == nil || rw.ending || rw.req.route.writes {
		return nil
	}
	rw.cut = true
	return err
}

// Write sends part of the body, after writeHeader. Large writes are split into chunks, each with
// its own deadline. Write fails once the caller has lost access.
func (rw *responseWriter) Write(p []byte) (int, error) {
	rw.usage.coldGate.release()
	done := 0
	for len(p) > 0 {
		if err := rw.checkLease(); err != nil {
			return done, err
		}
		part := p[:min(len(p), writeChunkSize)]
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

// extendWriteDeadline gives the client WriteTimeout to read the next write. Every response needs
// it, because net/http clears the deadline after each request. Writers that do not support
// deadlines, such as test recorders, have no slow clients.
func (rw *responseWriter) extendWriteDeadline() {
	rw.lastWrite = time.Now()
	_ = http.NewResponseController(rw.w).SetWriteDeadline(rw.lastWrite.Add(rw.req.opt.WriteTimeout))
}

// sendChunk sends one chunk of a long response. In HTTP/2 it then clears the write deadline, which
// would otherwise end the response if the server were slow to produce the next chunk. The caller
// must call extendWriteDeadline after the last chunk.
func (rw *responseWriter) sendChunk(p []byte) error {
	rw.extendWriteDeadline()
	if _, err := rw.Write(p); err != nil {
		return err
	}
	if rw.req.ProtoMajor > 1 {
		return rw.flush()
	}
	return nil
}

// startStreaming sends the headers immediately and disables buffering in proxies.
func (rw *responseWriter) startStreaming(media string) error {
	rw.head.add("Content-Type", media)
	rw.head.add("X-Accel-Buffering", "no")
	rw.writeHeader(http.StatusOK)
	return rw.flush()
}

// flush sends buffered data and clears the write deadline. In HTTP/2, an expired deadline would end
// an idle response.
func (rw *responseWriter) flush() error {
	rw.usage.coldGate.release()
	rc := http.NewResponseController(rw.w)
	err := rc.Flush()
	_ = rc.SetWriteDeadline(time.Time{})
	return err
}

func (rw *responseWriter) sendText(text string) {
	rw.head.add("Content-Type", "text/plain; charset=utf-8")
	rw.send(http.StatusOK, []byte(text))
}

// encodeJSON sends v using encoding/json. It is for routes that are not on the hot path.
func (rw *responseWriter) encodeJSON(status int, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	rw.sendJSON(status, append(body, '\n'))
	return nil
}

// maxHintBytes limits X-Scribe-Hint, which must fit in the 4 KiB that proxies allow for all headers.
const maxHintBytes = 512

// addHint adds X-Scribe-Hint if the text of a query suggests that its sender meant something else.
// This hint never depends on stored data.
func (c *call) addHint(q *query, conditions jsonfilter.Set) {
	hint := conditions.Hint()
	if i := slices.IndexFunc(q.params, param.isAmbiguous); i >= 0 {
		hint = q.params[i].spellings()
	}
	if hint == "" {
		return
	}
	var text []byte
	for _, r := range access.Redact(hint) {
		if len(text) > maxHintBytes-len(`\U0010ffff...`) {
			text = append(text, "..."...)
			break
		}
		switch { // as in a string of a filter
		case r > 0xffff:
			text = fmt.Appendf(text, `\U%08x`, r)
		case r < ' ' || r > '~':
			text = fmt.Appendf(text, `\u%04x`, r)
		default:
			text = append(text, byte(r))
		}
	}
	c.resp.head.addBytes("X-Scribe-Hint", text)
}
