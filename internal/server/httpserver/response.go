package httpserver

import (
	"io"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// gatherBytes is the largest response that is sent in a single write.
const gatherBytes = 32 << 10

// response is the fast path's http.ResponseWriter. It produces the same bytes as net/http: the
// handler's headers sorted by name, followed by the server's.
type response struct {
	to      io.Writer
	conn    *conn
	watcher *disconnectWatcher
	header  http.Header
	writing deadline
	fields  []field // the headers of the response, sorted by name
	date    []byte  // cached Date header
	second  int64   // Unix time of date

	exchange
}

// exchange is the per-request state of a response.
type exchange struct {
	request       *http.Request
	pool          *sync.Pool
	pooled        *[]byte
	out           []byte    // buffered output
	writeDeadline time.Time // the handler's deadline

	status    int
	bodyAt    int   // offset in out for the server's headers; 0 once they are inserted
	announced int64 // the handler's Content-Length; -1 for none
	written   int64
	dated     bool // the handler set Date
	last      bool // the handler set Connection: close
	err       error
}

type field struct {
	name, value string
}

func (w *response) reset(r *http.Request, pool *sync.Pool) {
	clear(w.header)
	w.fields = w.fields[:0]
	w.exchange = exchange{request: r, pool: pool, announced: -1}
}

func (w *response) Header() http.Header { return w.header }

// SetField sets a header without the cost of the map. The name must be canonical. The field takes
// precedence over the map's, and cannot be read or removed.
func (w *response) SetField(name, value string) {
	if at, found := w.findField(name); found {
		w.fields[at].value = value
	} else {
		w.fields = slices.Insert(w.fields, at, field{name, value})
	}
}

// findField returns the position of a field, or the position at which to insert it.
func (w *response) findField(name string) (at int, found bool) {
	for at < len(w.fields) && w.fields[at].name < name {
		at++
	}
	return at, at < len(w.fields) && w.fields[at].name == name
}

// SetReadDeadline does nothing, because the whole request has been read.
func (w *response) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline sets the deadline for the rest of this response.
func (w *response) SetWriteDeadline(t time.Time) error { w.writeDeadline = t; return nil }

// Abort makes a pending write fail. It can be called from any goroutine while the handler runs. The
// handler must then end with http.ErrAbortHandler.
func (w *response) Abort() { _ = w.writing.set(time.Unix(1, 0)) }

func (w *response) isBodyless() bool {
	return w.status == http.StatusNoContent || w.status == http.StatusNotModified
}

func (w *response) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	w.status = status
	w.pooled, _ = w.pool.Get().(*[]byte) // the pool holds no other type
	out := strconv.AppendInt(append((*w.pooled)[:0], "HTTP/1.1 "...), int64(status), 10)
	out = append(append(append(out, ' '), http.StatusText(status)...), "\r\n"...)
	for name, values := range w.header {
		if at, found := w.findField(name); !found {
			for i, value := range values {
				w.fields = slices.Insert(w.fields, at+i, field{name, value})
			}
		}
	}
	send := false
	for i, f := range w.fields {
		if i == 0 || f.name != w.fields[i-1].name {
			send = w.recordHeader(f.name, f.value)
		}
		if send {
			out = appendField(out, f.name, f.value)
		}
	}
	w.out, w.bodyAt = out, len(out)
}

// recordHeader records the handler's headers that affect the server and reports whether the header
// should be sent.
func (w *response) recordHeader(name, value string) bool {
	switch name {
	case "Content-Length":
		w.announced, _ = strconv.ParseInt(value, 10, 64)
		return !w.isBodyless()
	case "Content-Type":
		return w.status != http.StatusNotModified
	case "Date":
		w.dated = true
	case "Connection":
		w.last = value == "close"
	}
	return true
}

// appendField appends one header line, replacing line breaks in the value with spaces.
func appendField(out []byte, name, value string) []byte {
	if strings.IndexByte(value, '\n') >= 0 || strings.IndexByte(value, '\r') >= 0 {
		value = strings.NewReplacer("\n", " ", "\r", " ").Replace(value)
	}
	return append(append(append(append(out, name...), ": "...), textproto.TrimString(value)...), "\r\n"...)
}

func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if len(p) > 0 && w.isBodyless() {
		return 0, http.ErrBodyNotAllowed
	}
	w.written += int64(len(p))
	if w.announced >= 0 && w.written > w.announced {
		return 0, http.ErrContentLength
	}
	switch {
	case w.request.Method == http.MethodHead:
	case w.announced < 0 || len(w.out)+len(p) <= gatherBytes:
		w.out = append(w.out, p...)
	default:
		w.flush()
		w.send(p)
	}
	if w.err != nil {
		return 0, w.err
	}
	return len(p), nil
}

// endHead inserts the server's headers between the handler's headers and the body.
func (w *response) endHead() {
	fields := make([]byte, 0, 160)
	if !w.dated {
		if now := time.Now(); w.date == nil || now.Unix() != w.second {
			w.second, w.date = now.Unix(), appendField(w.date[:0], "Date", now.UTC().Format(http.TimeFormat))
		}
		fields = append(fields, w.date...)
	}
	if w.announced < 0 && !w.isBodyless() && (w.request.Method != http.MethodHead || w.written > 0) {
		fields = append(strconv.AppendInt(append(fields, "Content-Length: "...), w.written, 10), "\r\n"...)
	}
	if w.request.Close && !w.last {
		fields = append(fields, "Connection: close\r\n"...)
	}
	w.out, w.bodyAt = slices.Insert(w.out, w.bodyAt, append(fields, "\r\n"...)...), 0
}

func (w *response) flush() {
	if w.bodyAt > 0 {
		w.endHead()
	}
	w.send(w.out)
	w.out = w.out[:0]
}

func (w *response) send(p []byte) {
	if w.err == nil && len(p) > 0 {
		w.writing.moveTo(w.writeDeadline)
		_, w.err = w.to.Write(p)
	}
}

// finish sends the rest of the response and reports whether the connection can be reused.
func (w *response) finish() bool {
	w.WriteHeader(http.StatusOK)
	w.flush()
	*w.pooled = w.out
	w.pool.Put(w.pooled)
	w.pooled, w.out = nil, nil
	whole := w.announced < 0 || w.written == w.announced || w.isBodyless() || w.request.Method == http.MethodHead
	return whole && w.err == nil && !w.last && !w.request.Close
}

// abort sends the partial output of a handler that panicked, but only if the client cannot mistake
// it for a complete response.
func (w *response) abort() {
	if w.written > 0 && w.written < w.announced && w.request.Method != http.MethodHead {
		w.flush()
	}
}
