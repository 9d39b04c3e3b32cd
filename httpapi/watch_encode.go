package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/ledger"
)

// A chunk of a watch ends after watchChunkSize bytes, or after watchScanLimit entries have been
// scanned.
const (
	watchChunkSize = 32 << 10
	watchScanLimit = 1024
)

// watchWalkSeqs limits the seqs of one walk. A walk does not return while it skips entries, so a
// longer walk would delay the watch's buffered entries and heartbeats.
const watchWalkSeqs = 1 << 21

// walkEnd returns the end of one walk over the seqs in [first, end).
func (w *watchStream) walkEnd(first, end uint64) uint64 {
	if !w.isLongWalk(first, end) {
		return end
	}
	return first + uint64(w.c.thresholds().Value("httpapi.watchWalkSeqs", watchWalkSeqs))
}

// isLongWalk reports whether the seqs in [first, end) fill a walk.
func (w *watchStream) isLongWalk(first, end uint64) bool {
	seqs := min(end-min(first, end), watchWalkSeqs)
	return w.c.thresholds().IsReached("httpapi.watchWalkSeqs", int(seqs), watchWalkSeqs)
}

// encodeChunk encodes the next chunk of the walk, which ends before seq end.
func (w *watchStream) encodeChunk(end uint64) error {
	// the access keys are at least as new as the entries, which were applied before the walk began
	if err := w.c.auth.reauthorize(); err != nil {
		return err
	}
	w.c.subjects.expire()
	it := w.out.walk
	it.scanned, it.bytes, it.scanLimit = 0, 0, w.c.thresholds().Value("httpapi.watchScanLimit", watchScanLimit)
	for size := len(w.out.buf); it.Next(); {
		e, before := it.Entry(), len(w.out.buf)
		if err := w.addEvent(e); err != nil {
			return err
		}
		w.next = e.Seq + 1
		added := len(w.out.buf) - before
		if w.out.values { // a large value may already have been sent
			added = max(added, int(e.ValueSize))
		}
		size += added
		if size >= watchChunkSize {
			return nil
		}
	}
	if it.truncated {
		w.next = it.Entry().Seq + 1
	} else if it.Err() == nil {
		w.next = end
	}
	return it.Err()
}

func (w *watchStream) addEvent(e *ledger.Entry) error {
	// fail before the event starts, so that the watch can still report why it ends
	if err := w.admitValues(); err != nil {
		return err
	}
	if err := w.out.prepareEntry(); err != nil {
		return err
	}
	// A client may stop at this entry, so it first learns of the values that were skipped.
	w.endBatchEvent(e.Seq)
	w.addUnreadableEvents()
	if w.batches != nil {
		return w.addToBatchEvent(e)
	}
	if w.sse {
		w.out.buf = strconv.AppendUint(append(w.out.buf, "id: "...), e.Seq, 10)
	}
	w.addFraming("\nevent: entry\ndata: ")
	if err := w.out.addEntry("", "\n"); err != nil {
		if !errors.Is(err, errDisconnected) {
			w.c.fail(err) // an error cannot be sent in the middle of an event, so abort the connection
		}
		return err
	}
	w.addFraming("\n")
	w.addResumeID(resumePoint{Position: position.After(e.Seq, e.Leaf), tagged: true})
	w.unsent = true
	return nil
}

// admitValues returns a problem if the watch has values, and the read log would reject them.
func (w *watchStream) admitValues() error {
	if !w.out.values {
		return nil
	}
	return w.c.admitRead()
}

// addFraming adds text only if the watch uses Server-Sent Events.
func (w *watchStream) addFraming(text string) {
	if w.sse {
		w.out.buf = append(w.out.buf, text...)
	}
}

// flushChunk sends the buffered data. If the client needs more than half of the write timeout to
// read the data, flushChunk ends the watch early, while there is still time to send the reason.
func (w *watchStream) flushChunk() error {
	if !w.unsent {
		return nil
	}
	w.unsent = false
	c := w.c
	if w.out.flushBuffer() != nil || c.resp.flush() != nil {
		return errDisconnected
	}
	if time.Since(c.resp.lastWrite) > w.h.opt.WriteTimeout/2 {
		return overloaded("the client is reading this watch too slowly")
	}
	w.out.buf = reuseBuffer(w.out.buf)
	c.usage.throttle(c.req.Context(), 0)
	return nil
}

// A browser's EventSource reconnects with the last id that it received, but gives up permanently if
// a response has any status other than 200 (HTML §9.2.2).

const mediaEventStream = "text/event-stream"

// addResumeID adds a block that sets the id with which an EventSource reconnects. It has no data,
// so it dispatches no event (HTML §9.2.6), and the id of each entry event stays a plain seq. The
// optional space after the colon is omitted, for programs that read seqs from lines that start with
// "id: ".
func (w *watchStream) addResumeID(at resumePoint) {
	switch {
	case !w.sse:
		return
	case at.tagged:
		w.out.buf = at.AppendTo(append(w.out.buf, "id:"...))
	case at.Size > 0:
		w.out.buf = strconv.AppendUint(append(w.out.buf, "id:"...), at.Size-1, 10)
	default:
		return
	}
	w.out.buf, w.unsent = append(w.out.buf, "\n\n"...), true
}

// addBeyondEndNotice adds the event for a watch that starts past the end of the ledger.
func (w *watchStream) addBeyondEndNotice() {
	if w.sse {
		w.out.buf, w.unsent = fmt.Appendf(w.out.buf, "event: notice\n"+
			`data: {"code":"beyond_end","detail":"the watch starts at seq %d, beyond the end of the ledger, `+
			`and skips the entries before it"}`+"\n\n", w.next), true
	}
}

// isRetriedByEventSource reports whether p is a temporary failure of a watch that may come from an
// EventSource.
func (c *call) isRetriedByEventSource(p *problem) bool {
	temporary := p.status == http.StatusTooManyRequests || p.status > http.StatusInternalServerError
	return temporary && c.req.route.class == classWatch && c.req.Method == http.MethodGet &&
		prefersMediaType(c.req.Header, mediaEventStream)
}

// sendEndEvent sends p as a watch that ends immediately, so that an EventSource tries again.
func (c *call) sendEndEvent(p *problem) {
	c.resp.head.add("Content-Type", mediaEventStream)
	c.resp.out = fmt.Appendf(c.resp.out[:0], "retry: %d\nevent: end\ndata: ", 1000*max(1, retrySeconds(p.retryAfter)))
	c.resp.out = append(appendFailure(c.resp.out, p), '\n')
	c.resp.send(http.StatusOK, c.resp.out)
}
