package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
)

// watchStream is an open watch. While it waits for the client, its walk is paused. While it waits
// for new entries, it holds no walk.
type watchStream struct {
	h       streamHandler
	c       *call
	filter  listFilter
	sse     bool // Server-Sent Events instead of NDJSON
	out     listWriter
	batches *batchFramer // nil without whole_batches
	unsent  bool         // out or the buffers of net/http hold data

	start     resumePoint // where the watch began
	beyondEnd bool        // the start is past the end of the ledger
	erasures  bool        // erasures are sent as events
	expiries  bool        // expiries are sent as events

	next           uint64 // all matching entries below this seq have been sent or are in out
	until          uint64 // if not 0, the watch ends once next has reached it
	heartbeat      *time.Ticker
	unreadableSeqs [jsonfilter.NumCauses][]uint64 // of the unreadable values that are not yet reported
	failedBarriers int                            // consecutive heartbeats at which the read barrier failed
}

// errDisconnected means that a write to the client has failed.
var errDisconnected = errors.New("the client disconnected")

// serveWatch serves /v1/watch.
func (h streamHandler) serveWatch(c *call) error {
	w, err := h.prepareWatch(c)
	if err != nil {
		return err
	}
	if err := w.admitValues(); err != nil {
		return err
	}
	if err := h.watches.acquire(c.req.origin.Caller); err != nil {
		return err
	}
	defer h.watches.release(c.req.origin.Caller)
	media := mediaNDJSON
	if w.sse {
		media = mediaEventStream
	}
	c.resp.head.addUint("X-Scribe-From", w.next)
	if w.start.tagged {
		c.resp.head.add("X-Scribe-Position", w.start.String())
	}
	if !c.resp.head.has("X-Scribe-Cluster") {
		c.resp.head.add("X-Scribe-Cluster", h.backend.Status.Status().ClusterID)
	}
	if c.resp.startStreaming(media) != nil || c.req.Method == http.MethodHead {
		return nil
	}
	if w.beyondEnd {
		w.addBeyondEndNotice()
	} else if w.next <= h.backend.Reads.NextSeq() {
		w.addResumeID(w.start)
	}
	if err := w.followEntries(); !errors.Is(err, errDisconnected) {
		w.sendEnd(err)
	}
	c.resp.extendWriteDeadline() // for the final write by net/http
	return nil
}

// prepareWatch parses the request and determines where the watch starts.
func (h streamHandler) prepareWatch(c *call) (*watchStream, error) {
	q, err := c.req.parseQuery()
	if err != nil {
		return nil, err
	}
	w := &watchStream{h: h, c: c, sse: !c.resp.negotiate(mediaNDJSON)}
	// A chunk that is not yet full has space for one more small entry. Such chunks reserve no
	// memory, because MaxWatches bounds them.
	w.out = listWriter{c: c, ndjson: true, sent: true, capacity: 2 * watchChunkSize}
	if w.filter, err = parseFeedFilter(c, &q); err != nil {
		return nil, err
	}
	if w.filter.To != nil {
		return nil, badRequest("a watch does not support to_time; use /v1/entries")
	}
	keysOnly, err := q.getBool("keys_only")
	if err != nil {
		return nil, err
	}
	w.out.values = !keysOnly && c.auth.canReadValues()
	if w.out.asJSON, err = q.getBool("json"); err != nil {
		return nil, err
	}
	whole, err := q.getBool("whole_batches")
	if err != nil {
		return nil, err
	}
	if err := w.parseErasureOptions(&q); err != nil {
		return nil, err
	}
	if w.until, _, err = q.getUint("until"); err != nil {
		return nil, err
	}
	from, given, err := q.getUint("from")
	if err != nil {
		return nil, err
	}
	resumed, err := parseWatchResumePoint(c, &q)
	if err != nil {
		return nil, err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return nil, err
	}
	// A lagging node can wait for a plain seq, but cannot check a position that it has not reached.
	if resumed != nil && (resumed.tagged || !c.read.canLag()) {
		if err := c.read.checkResumePoint(resumed); err != nil {
			return nil, err
		}
	}
	if resumed != nil {
		from = resumed.Size
	} else if !given && w.filter.From == nil {
		from = h.backend.Reads.NextSeq()
	}
	if w.next, err = seekFromTime(h.backend.Reads, &w.filter, from); err != nil {
		return nil, err
	}
	if whole {
		w.batches = new(batchFramer)
	}
	if whole && resumed == nil { // a client that resumes already has the earlier entries
		if err := w.alignToBatch(); err != nil {
			return nil, err
		}
	}
	w.beyondEnd, w.start = c.read.noticeBeyondEnd(w.next), c.read.pointAt(w.next)
	return w, nil
}

// parseWatchResumePoint returns the point at which the watch resumes, or nil. A browser repeats its
// query when it reconnects, so Last-Event-ID takes precedence over the query.
func parseWatchResumePoint(c *call, q *query) (*resumePoint, error) {
	if id := c.req.Header.Get("Last-Event-Id"); id != "" {
		at, err := parseResumePoint("Last-Event-ID", id, 1)
		return &at, err
	}
	return q.getResumePoint(0)
}

// sendEnd sends the final event, with the reason for ending and the point to resume from.
func (w *watchStream) sendEnd(err error) {
	if w.batches.isInEvent() {
		w.c.fail(err) // an error cannot be sent in the middle of an event, so abort the connection
	}
	at := w.c.read.pointAt(w.next)
	if at.tagged {
		w.addResumeID(at)
	}
	w.addFraming("event: end\ndata: ")
	if err != nil {
		w.out.buf = w.h.appendEnd(w.c, w.out.buf, err, at)
	} else {
		w.out.buf = fmt.Appendf(w.out.buf, `{"status":200,"resume":%d}`+"\n", at.Size)
	}
	w.addFraming("\n")
	_ = w.out.flushBuffer() // the client may already be gone
}

// followEntries sends entries as they are committed, and returns the reason why it stopped, or
// nil at w.until.
func (w *watchStream) followEntries() error {
	var alsoWatched []string
	if w.readsStatuses() {
		alsoWatched = []string{system.StatusPrefix}
	}
	watcher := w.h.hub.Watch(string(w.filter.Prefix), w.next, alsoWatched...)
	defer watcher.Close()
	w.heartbeat = time.NewTicker(w.h.opt.Heartbeat)
	defer w.heartbeat.Stop()
	ctx := w.c.req.Context()
	for {
		spans, through := watcher.Take()
		if err := w.sendSpans(spans); err != nil {
			return err
		}
		w.c.subjects.expire() // hold no key while waiting
		w.next = max(w.next, through)
		err := w.flushChunk()
		if err != nil || (w.until > 0 && w.next >= w.until) {
			return err
		}
		w.c.usage.coldGate.release() // An idle watch needs no slot.
		w.c.turn.end()               // a watch that keeps up never waits for a turn
		select {
		case <-watcher.Woken():
		case <-w.heartbeat.C:
			err = w.sendHeartbeat()
		case <-ctx.Done():
			err = context.Cause(ctx)
		case <-w.h.closing.Done():
			err = ledger.ErrClosed
		}
		if err != nil {
			return err
		}
	}
}

// sendSpan sends the matching entries of a span, leaving the last chunk buffered.
func (w *watchStream) sendSpan(s feed.Span) error {
	w.out.walk = walkFeed(w.c, w.h.backend.Reads, s.First, s.End, &w.filter, w.out.values)
	w.collectUnreadableSeqs()
	defer func() {
		w.out.walk.Close()
		w.out.walk = nil
	}()
	for w.next = s.First; w.next < s.End; {
		err := w.encodeChunk(s.End)
		w.endBatchEvent(w.next)
		w.addUnreadableEvents()
		if len(w.out.buf) >= watchChunkSize || w.next < s.End || w.isLongWalk(s.First, s.End) {
			err = cmp.Or(w.flushChunk(), err)
		}
		if err != nil {
			return err
		}
		if err := w.pollHeartbeat(); err != nil { // a long span may have no matching entries
			return err
		}
	}
	return nil
}

// pollHeartbeat sends a heartbeat if one is due. It fails if the server is closing.
func (w *watchStream) pollHeartbeat() error {
	select {
	case <-w.heartbeat.C:
		return w.sendHeartbeat()
	case <-w.h.closing.Done():
		return ledger.ErrClosed
	default:
		return nil
	}
}

// watchedLedger returns the ledger in which the hub looks for new entries. The watches outlive a node
// that is closed, until their next heartbeat.
func watchedLedger(b *Backend) feed.Ledger {
	if b.Closed != nil {
		return nil
	}
	return b.Reads
}

// sendHeartbeat keeps proxies from closing an idle watch. A heartbeat promises that nothing was
// written, so it requires a read barrier unless the watch allows stale reads. A node that is
// partitioned from the quorum therefore ends all watches that do not allow stale reads. One failed
// barrier is tolerated, because an election finishes before the next heartbeat.
func (w *watchStream) sendHeartbeat() error {
	c := w.c
	if w.h.opt.Backend() != c.plain {
		return ledger.ErrRebuilding
	}
	if err := c.auth.reauthorize(); err != nil {
		return err
	}
	if !c.read.localOnly {
		ctx, cancel := context.WithTimeout(c.req.Context(), w.h.opt.Heartbeat/3)
		defer cancel()
		if err := w.h.backend.Replica.Barrier(ctx); err == nil {
			w.failedBarriers = 0
		} else {
			w.failedBarriers++
			if w.failedBarriers == 2 {
				return err
			}
		}
	}
	if w.batches.isInEvent() {
		w.out.buf, w.unsent = append(w.out.buf, ' '), true // JSON allows a space between entries
		return w.flushChunk()
	}
	w.addFraming(":\n")
	w.out.buf, w.unsent = append(w.out.buf, '\n'), true
	return w.flushChunk()
}
