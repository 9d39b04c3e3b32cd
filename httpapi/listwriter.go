package httpapi

import (
	"encoding/base64"
	"net/http"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// streamPiece is what a stream gathers of its answer before it writes.
	streamPiece = 64 << 10
	// entryOverhead is about what an entry takes in JSON beside its key and value.
	entryOverhead = 320
	// holdStep is how a page draws on the budget as it grows.
	holdStep = 256 << 10
)

// listWriter encodes the entries of a walk into a buffer, and sends the buffer when it has no more room.
type listWriter struct {
	c      *call
	from   *filtered // nil between the walks of a watch
	buf    []byte
	room   int // for buf; the budget is charged for what is above smallBytes
	ndjson bool
	values bool
	whole  bool // the current entry was found to fit into its page
	sent   bool // the headers are out
}

// makeRoom says whether a JSON page can grow by n bytes, and charges them.
func (w *listWriter) makeRoom(n int) bool {
	w.whole = len(w.buf)+n <= w.c.req.opt.MaxPageBytes && w.grow(len(w.buf)+n)
	return w.whole
}

// grow makes room for a buffer of so many bytes. Only the first step is waited for.
func (w *listWriter) grow(size int) bool {
	if size <= w.room {
		return true
	}
	step := (size - w.room + holdStep - 1) / holdStep * holdStep
	ok := w.c.resp.unsent.GrowIfSpare(int64(step)) || size <= smallBytes+holdStep && w.c.resp.reserveUnsent(step) == nil
	if ok {
		w.room += step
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

// add encodes the current entry between two texts.
func (w *listWriter) add(before, behind string) error {
	e := w.from.Entry()
	w.buf = appendEntryHead(append(w.buf, before...), e)
	if w.values && e.Op != tlog.OpDelete {
		if err := w.addValue(); err != nil {
			return err
		}
	}
	w.from.unload()
	w.buf = append(appendEntryTail(w.buf, e), behind...)
	return w.spillIfLong()
}

func (w *listWriter) spillIfLong() error {
	// Escapes make an entry longer than was reckoned.
	if n := len(w.buf); n <= w.room || w.whole && n <= w.c.req.opt.MaxPageBytes+smallBytes && w.grow(n) {
		return nil
	}
	return w.spill()
}

// spill sends the buffer, behind the headers when it is the first time.
func (w *listWriter) spill() error {
	if !w.sent {
		w.sent, w.whole = true, false
		w.c.resp.head.add("Content-Type", w.contentType())
		w.c.resp.writeHeader(http.StatusOK)
	}
	if w.from != nil {
		w.from.Pause()
	}
	err := w.c.resp.sendChunk(w.buf)
	if w.buf = w.buf[:0]; err != nil {
		return errGone
	}
	return nil
}

// close sends what is left of the list.
func (w *listWriter) close() error {
	w.c.resp.out = w.buf // the space goes back to the pool with the call
	if w.sent {
		defer w.c.resp.extendWriteDeadline() // for what net/http sends at the end
		return w.spill()
	}
	w.c.resp.head.add("Content-Type", w.contentType())
	w.c.resp.send(http.StatusOK, w.buf)
	return nil
}

func (w *listWriter) contentType() string {
	if w.ndjson {
		return mediaNDJSON
	}
	return "application/json"
}
