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

// gatherBytes is the size up to which an answer leaves in one write.
const gatherBytes = 32 << 10

// response is the loop's http.ResponseWriter. It writes the bytes that net/http would: the handler's fields by name, then those of the
// server.
type response struct {
	to      io.Writer
	header  http.Header
	writing deadline
	fields  []field // scratch space for sorting
	date    []byte  // the Date field of
	second  int64   // this second

	exchange
}

// exchange is what a response knows of one request.
type exchange struct {
	request *http.Request
	pool    *sync.Pool
	pooled  *[]byte
	out     []byte    // not sent yet
	by      time.Time // the handler's deadline

	status    int
	bodyAt    int   // where in out the server's fields are missing; 0 once they are there
	announced int64 // the handler's Content-Length; -1 for none
	written   int64
	dated     bool // the handler has set Date,
	last      bool // or Connection: close
	err       error
}

type field struct {
	name   string
	values []string
}

func (w *response) reset(r *http.Request, pool *sync.Pool) {
	clear(w.header)
	w.exchange = exchange{request: r, pool: pool, announced: -1}
}

func (w *response) Header() http.Header { return w.header }

// SetReadDeadline does nothing, as the whole request has been read.
func (w *response) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline holds for the rest of this answer.
func (w *response) SetWriteDeadline(t time.Time) error { w.by = t; return nil }

func (w *response) bodyless() bool {
	return w.status == http.StatusNoContent || w.status == http.StatusNotModified
}

func (w *response) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	w.status = status
	w.pooled, _ = w.pool.Get().(*[]byte) // the pool's New makes nothing else
	out := strconv.AppendInt(append((*w.pooled)[:0], "HTTP/1.1 "...), int64(status), 10)
	out = append(append(append(out, ' '), http.StatusText(status)...), "\r\n"...)
	w.fields = w.fields[:0]
	for name, values := range w.header {
		if len(values) > 0 && w.note(name, values[0]) {
			w.fields = append(w.fields, field{name, values})
		}
	}
	slices.SortFunc(w.fields, func(a, b field) int { return strings.Compare(a.name, b.name) })
	for _, f := range w.fields {
		for _, value := range f.values {
			out = appendField(out, f.name, value)
		}
	}
	w.out, w.bodyAt = out, len(out)
}

// note takes in the handler's fields that mean something to a server, and says whether a field is sent.
func (w *response) note(name, value string) bool {
	switch name {
	case "Content-Length":
		w.announced, _ = strconv.ParseInt(value, 10, 64)
		return !w.bodyless()
	case "Content-Type":
		return w.status != http.StatusNotModified
	case "Date":
		w.dated = true
	case "Connection":
		w.last = value == "close"
	}
	return true
}

// appendField appends one line, whatever is in the value.
func appendField(out []byte, name, value string) []byte {
	if strings.IndexByte(value, '\n') >= 0 || strings.IndexByte(value, '\r') >= 0 {
		value = strings.NewReplacer("\n", " ", "\r", " ").Replace(value)
	}
	return append(append(append(append(out, name...), ": "...), textproto.TrimString(value)...), "\r\n"...)
}

func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if len(p) > 0 && w.bodyless() {
		return 0, http.ErrBodyNotAllowed
	}
	if w.written += int64(len(p)); w.announced >= 0 && w.written > w.announced {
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

// endHead puts the server's fields between those of the handler and the body.
func (w *response) endHead() {
	fields := make([]byte, 0, 160)
	if !w.dated {
		if now := time.Now(); w.date == nil || now.Unix() != w.second {
			w.second, w.date = now.Unix(), appendField(w.date[:0], "Date", now.UTC().Format(http.TimeFormat))
		}
		fields = append(fields, w.date...)
	}
	if w.announced < 0 && !w.bodyless() && (w.request.Method != http.MethodHead || w.written > 0) {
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
		w.writing.moveTo(w.by)
		_, w.err = w.to.Write(p)
	}
}

// finish sends what is left, and says whether the connection can take another request.
func (w *response) finish() bool {
	w.WriteHeader(http.StatusOK)
	w.flush()
	*w.pooled = w.out
	w.pool.Put(w.pooled)
	w.pooled, w.out = nil, nil
	whole := w.announced < 0 || w.written == w.announced || w.bodyless() || w.request.Method == http.MethodHead
	return whole && w.err == nil && !w.last && !w.request.Close
}

// abort sends what a handler wrote before it gave up, but only if the client cannot take that for the whole answer.
func (w *response) abort() {
	if w.written > 0 && w.written < w.announced && w.request.Method != http.MethodHead {
		w.flush()
	}
}
