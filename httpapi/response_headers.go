package httpapi

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/merkle"
)

// headers collects response headers with only two allocations: one string for all values, and one
// slice that backs the values in the header map. Keys are in canonical form.
//
// The map outlives the call, because net/http may write it after the handler returns. It must
// therefore not point into scratch space.
type headers struct {
	buf  []byte // concatenated values
	list []headerEnd
}

type headerEnd struct {
	key string
	end int // end offset of the value in buf
}

func (h *headers) reset() {
	h.buf, h.list = h.buf[:0], h.list[:0]
}

// endValue assigns key to the bytes appended to buf since the previous header.
func (h *headers) endValue(key string) {
	h.list = append(h.list, headerEnd{key: key, end: len(h.buf)})
}

func (h *headers) has(key string) bool {
	return slices.ContainsFunc(h.list, func(e headerEnd) bool { return e.key == key })
}

func (h *headers) add(key, value string) {
	h.buf = append(h.buf, value...)
	h.endValue(key)
}

func (h *headers) addBytes(key string, value []byte) {
	h.buf = append(h.buf, value...)
	h.endValue(key)
}

func (h *headers) addUint(key string, n uint64) {
	h.buf = strconv.AppendUint(h.buf, n, 10)
	h.endValue(key)
}

func (h *headers) addETag(seq uint64) {
	h.buf = append(h.buf, '"')
	h.buf = strconv.AppendUint(h.buf, seq, 10)
	h.buf = append(h.buf, '"')
	h.endValue("Etag")
}

func (h *headers) addTime(key string, micros int64) {
	h.buf = jsonenc.AppendTime(h.buf, micros)
	h.endValue(key)
}

// addDate adds an HTTP date (RFC 9110 §5.6.7), which has a resolution of one second.
func (h *headers) addDate(key string, micros int64) {
	h.buf = appendDate(h.buf, time.UnixMicro(micros).UTC())
	h.endValue(key)
}

// appendDate is equivalent to t.AppendFormat(dst, http.TimeFormat), but several times faster.
func appendDate(dst []byte, t time.Time) []byte {
	year, month, day := t.Date()
	hour, minute, second := t.Clock()
	dst = append(dst, t.Weekday().String()[:3]...)
	dst = append(dst, ',', ' ')
	dst = appendTwoDigits(dst, day, ' ')
	dst = append(dst, month.String()[:3]...)
	dst = append(dst, ' ')
	dst = appendTwoDigits(dst, year/100, byte('0'+year/10%10))
	dst = append(dst, byte('0'+year%10), ' ')
	dst = appendTwoDigits(dst, hour, ':')
	dst = appendTwoDigits(dst, minute, ':')
	dst = appendTwoDigits(dst, second, ' ')
	return append(dst, "GMT"...)
}

// appendTwoDigits appends n as two digits, followed by the byte suffix.
func appendTwoDigits(dst []byte, n int, suffix byte) []byte {
	return append(dst, byte('0'+n/10), byte('0'+n%10), suffix)
}

// addDigest adds a Repr-Digest header with the given SHA-256 (RFC 9530 §3).
func (h *headers) addDigest(sum merkle.Hash) {
	h.buf = append(h.buf, "sha-256=:"...)
	h.buf = base64.StdEncoding.AppendEncode(h.buf, sum[:])
	h.buf = append(h.buf, ':')
	h.endValue("Repr-Digest")
}

// addContentRange adds a Content-Range header (RFC 9110 §14.4).
func (h *headers) addContentRange(part request.ByteRange, size uint64) {
	h.buf = append(h.buf, "bytes "...)
	h.buf = strconv.AppendInt(h.buf, int64(part.From), 10)
	h.buf = append(h.buf, '-')
	h.buf = strconv.AppendInt(h.buf, int64(part.From+part.Length-1), 10)
	h.buf = append(h.buf, '/')
	h.buf = strconv.AppendUint(h.buf, size, 10)
	h.endValue("Content-Range")
}

// moveTo moves the headers to w and resets h. They replace any of the same name.
func (h *headers) moveTo(w http.ResponseWriter) {
	defer h.reset()
	text, from := string(h.buf), 0
	if fast, ok := w.(interface{ SetField(name, value string) }); ok {
		for _, l := range h.list {
			fast.SetField(l.key, text[from:l.end])
			from = l.end
		}
		return
	}
	dst, values := w.Header(), make([]string, len(h.list))
	for i, l := range h.list {
		values[i] = text[from:l.end]
		dst[l.key] = values[i : i+1 : i+1]
		from = l.end
	}
}

// fixedHeaders holds constant header values. All responses share these slices, so they must not be
// modified.
type fixedHeaders struct {
	nosniff []string // X-Content-Type-Options
	sandbox []string // Content-Security-Policy for stored values
	noCache []string // Cache-Control for stored values
	ranges  []string // Accept-Ranges
	noStore []string // default Cache-Control
	// Cache policies for anonymous and authenticated requests.
	open, protected cacheControl

	challenges []string // WWW-Authenticate; one line each, because browsers do not split them
}

// cacheControl holds the Cache-Control values for cacheable responses.
type cacheControl struct {
	oneSecond []string // for data that changes constantly
	immutable []string // for immutable data
}

func newCacheControl(by string) cacheControl {
	return cacheControl{oneSecond: []string{by + ", max-age=1"}, immutable: []string{by + ", max-age=31536000, immutable"}}
}

// cachePolicy returns the Cache-Control values for this request, which are private if it was
// authenticated.
func (c *call) cachePolicy() *cacheControl {
	if c.auth.principal != nil || (c.req.TLS != nil && len(c.req.TLS.PeerCertificates) > 0) {
		return &c.resp.fixed.protected
	}
	return &c.resp.fixed.open
}

// directHeaders returns the names of the headers that are set on stored values without going
// through the headers type.
func directHeaders() []string {
	return []string{"Cache-Control", "Accept-Ranges", "Content-Security-Policy"}
}

func newFixedHeaders() fixedHeaders {
	return fixedHeaders{
		nosniff: []string{"nosniff"},
		sandbox: []string{"sandbox"},
		noCache: []string{"no-cache"},
		ranges:  []string{"bytes"},
		noStore: []string{"no-store"},

		open: newCacheControl("public"), protected: newCacheControl("private"),

		challenges: []string{`Basic realm="Scribe Ledger", charset="UTF-8"`, `Bearer realm="Scribe Ledger"`},
	}
}

// maxRequestID is the maximum length of a client-supplied request ID.
const maxRequestID = 128

// requestIDs generates request IDs from a random per-process prefix and a counter.
type requestIDs struct {
	prefix string
	last   *atomic.Uint64
}

func newRequestIDs() requestIDs {
	var b [8]byte
	_, _ = rand.Read(b[:]) // crypto/rand.Read never fails
	return requestIDs{prefix: hex.EncodeToString(b[:]) + "-", last: new(atomic.Uint64)}
}

// appendFor appends the client's request ID if it is valid, and a new ID otherwise.
func (ids *requestIDs) appendFor(dst []byte, r *http.Request) []byte {
	if v := r.Header["X-Request-Id"]; len(v) == 1 && isValidRequestID(v[0]) {
		return append(dst, v[0]...)
	}
	dst = append(dst, ids.prefix...)
	return strconv.AppendUint(dst, ids.last.Add(1), 16)
}

func isValidRequestID(s string) bool {
	if len(s) == 0 || len(s) > maxRequestID {
		return false
	}
	for i := 0; i < len(s); i++ {
		if s[i] < 0x20 || s[i] > 0x7e {
			return false
		}
	}
	return true
}

// challengesFor returns the WWW-Authenticate values for a request. A script that sends
// X-Requested-With is not offered Basic, for which the browser would open its own password prompt.
func (f *fixedHeaders) challengesFor(h http.Header) []string {
	if h["X-Requested-With"] != nil {
		return f.challenges[1:]
	}
	return f.challenges
}
