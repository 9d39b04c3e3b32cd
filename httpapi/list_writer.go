package httpapi

import (
	"encoding/base64"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// streamFlushSize is how much of a stream's response is buffered before it is written.
	streamFlushSize = 64 << 10
	// entryOverhead estimates the JSON size of an entry, excluding its key and value.
	entryOverhead = 320
	// reserveStep is the increment in which a growing page reserves memory.
	reserveStep = 256 << 10
)

// listWriter encodes the entries of a walk into a buffer, and sends the buffer when it is full.
type listWriter struct {
	c          *call
	walk       *filteredWalk // nil between the walks of a watch
	buf        []byte
	capacity   int // limit for buf; anything above smallBytes is reserved in the budget
	ndjson     bool
	binary     bool
	values     bool
	asJSON     bool // see canEmbed
	entryFits  bool // the current entry fits in the page
	sendsAll   bool // every entry of the walk is sent; see requestInfo.outlastClose
	sent       bool // the headers have been sent
	hasEntries bool

	last      position.Position // after the last entry that a JSON page has passed
	positions bool              // last is reported in the headers
}

// reserveEntry reserves n more bytes for a JSON page and reports whether it succeeded.
func (w *listWriter) reserveEntry(n int) bool {
	w.entryFits = len(w.buf)+n <= w.c.req.opt.MaxPageBytes && w.growBuffer(len(w.buf)+n)
	return w.entryFits
}

// growBuffer raises the capacity to at least size and reports whether it succeeded. It waits for
// memory only for the first step.
func (w *listWriter) growBuffer(size int) bool {
	if size <= w.capacity {
		return true
	}
	step := (size - w.capacity + reserveStep - 1) / reserveStep * reserveStep
	ok := w.c.resp.unsent.GrowIfSpare(int64(step)) || (size <= smallBytes+reserveStep && w.c.resp.reserveUnsent(step) == nil)
	if ok {
		w.capacity += step
	}
	return ok
}

func encodedLen(e *ledger.Entry, values bool) int {
	n := entryOverhead + len(e.Key) + len(e.ContentType)
	if values {
		n += base64.StdEncoding.EncodedLen(int(e.ValueSize))
	}
	return n
}

// addEntry encodes the current entry between prefix and suffix, which apply only to JSON.
func (w *listWriter) addEntry(prefix, suffix string) (err error) {
	if err := w.prepareEntry(); err != nil {
		return err
	}
	w.hasEntries = true
	if w.binary {
		err = w.addBinaryEntry()
	} else {
		err = w.addJSONEntry(prefix, suffix)
	}
	if err != nil {
		return err
	}
	w.walk.releaseValue()
	if w.sent && w.sendsAll && w.c.req.hasClientClosed() {
		return w.probeClient()
	}
	return w.flushIfFull()
}

// probeClient sends the buffer at once, which fails if the client has gone. Filling the buffer first
// could cost hundreds of reads from the store.
func (w *listWriter) probeClient() error {
	if err := w.flushBuffer(); err != nil {
		return err
	}
	if w.c.resp.flush() != nil {
		return errDisconnected
	}
	return nil
}

func (w *listWriter) addJSONEntry(prefix, suffix string) error {
	e, contentType := w.walk.Entry(), w.walk.Entry().ContentType
	w.buf = appendEntryHead(append(w.buf, prefix...), e)
	if w.values && e.Op != tlog.OpDelete && !w.walk.isUnreadable() {
		w.c.noteSent(e)
		if err := w.addValue(); err != nil {
			return err
		}
	}
	if v := w.walk.protected; v != nil {
		w.buf, contentType = v.appendFields(w.buf, w.values), v.ContentType
		if v.isExpired {
			w.buf = append(w.buf, `,"expired":true`...)
		}
	}
	w.buf = append(appendEntryTail(w.buf, e, contentType), suffix...)
	return nil
}

func (w *listWriter) flushIfFull() error {
	// Escaping can make an entry longer than estimated.
	if n := len(w.buf); n <= w.capacity || (w.entryFits && n <= w.c.req.opt.MaxPageBytes+smallBytes && w.growBuffer(n)) {
		return nil
	}
	return w.flushBuffer()
}

// flushBuffer sends the buffer, preceded by the headers on the first call.
func (w *listWriter) flushBuffer() error {
	if !w.sent {
		w.sent, w.entryFits = true, false
		w.addHeaders()
		w.c.resp.writeHeader(http.StatusOK)
		if w.sendsAll {
			w.c.req.outlastClose()
		}
	}
	if w.walk != nil {
		w.walk.Pause()
	}
	w.c.subjects.expire()
	if err := w.c.recordSent(); err != nil {
		w.c.fail(err) // The previous chunk may have ended within an entry, so this aborts the connection.
	}
	err := w.c.resp.sendChunk(w.buf)
	w.buf = w.buf[:0]
	if err != nil {
		return errDisconnected
	}
	return nil
}

// close sends the rest of the list.
func (w *listWriter) close() error {
	w.c.resp.out = w.buf // return the buffer to the pool with the call
	if w.sent {
		defer w.c.resp.extendWriteDeadline() // for the final write by net/http
		return w.flushBuffer()
	}
	w.addHeaders()
	w.c.resp.send(http.StatusOK, w.buf)
	return nil
}

func (w *listWriter) addHeaders() {
	media := "application/json"
	if w.ndjson {
		media = mediaNDJSON
	} else if w.binary {
		media = listwire.MediaType
	}
	w.c.resp.head.add("Content-Type", media)
	w.addUnreadableHeaders()
	if w.positions && w.last.Size > 0 {
		w.c.resp.head.add("X-Scribe-Position", w.last.String())
	}
}

// addBinaryEntry encodes the prepared entry with the same fields as addJSONEntry.
func (w *listWriter) addBinaryEntry() error {
	f, e := w.walk, w.walk.Entry()
	out := listwire.Entry{Op: uint8(e.Op), Seq: e.Seq, Time: e.Time, Leaf: e.Leaf, Key: e.Key, Size: e.ValueSize}
	if e.Batch.Count > 0 {
		out.BatchFirst, out.BatchCount = e.Batch.FirstSeq, e.Batch.Count
	}
	if w.values && e.Op != tlog.OpDelete && !f.isUnreadable() {
		out.Flags = listwire.HasValue
	}
	contentType := e.ContentType
	if v := f.protected; v != nil {
		contentType, out.SubjectID = v.ContentType, v.Key.Subject[:]
		switch {
		case v.isExpired && acceptsExpiredFlag(w.c.req.Header):
			out.Flags = listwire.Erased | listwire.Expired
		case v.isErased:
			out.Flags = listwire.Erased
		case v.missing != nil && v.missing.IsLost:
			out.Flags = listwire.KeyMissing | listwire.Lost
		case v.missing != nil:
			out.Flags = listwire.KeyMissing
		case w.values && v.isDecrypted():
			out.Subject, out.Salt = []byte(v.Subject), v.Salt[:]
		}
	}
	out.ContentType, out.Principal = []byte(contentType), []byte(e.Principal)
	w.buf = listwire.AppendEntry(w.buf, &out)
	if out.Flags != listwire.HasValue {
		return nil
	}
	w.c.noteSent(e)
	if f.chunked != nil {
		return f.chunked.ForEachChunk(4*valueChunkSize, w.addBytes)
	}
	return w.addBytes(f.value())
}

// acceptsExpiredFlag reports whether the client can decode listwire.Expired.
func acceptsExpiredFlag(h http.Header) bool {
	return slices.ContainsFunc(h["Accept"], func(line string) bool { return strings.Contains(line, listwire.ExpiredParameter) })
}

// binaryTrailer returns the end of a page whose cursor is next.
func (p *page) binaryTrailer(next string) *listwire.Trailer {
	t := &listwire.Trailer{Next: next, Index: p.index}
	if v := p.coverage; v != nil {
		t.HasCoverage, t.IsUncoveredExact, t.Uncovered = true, v.isExact, uint64(v.uncovered)
	}
	return t
}
