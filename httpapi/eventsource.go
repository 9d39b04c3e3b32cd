package httpapi

import (
	"fmt"
	"net/http"
	"strconv"
)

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
