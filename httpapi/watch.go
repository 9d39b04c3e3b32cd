package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

// watchStream is an open watch. While it waits for the client, its walk is paused. While it waits
// for new entries, it holds no walk.
type watchStream struct {
	h      streamHandler
	c      *call
	filter request.Filter
	sse    bool // Server-Sent Events instead of NDJSON
	out    listWriter
	unsent bool // out or the buffers of net/http hold data

	next           uint64 // all matching entries below this seq have been sent or are in out
	heartbeat      *time.Ticker
	failedBarriers int // consecutive heartbeats at which the read barrier failed
}

var errDisconnected = errors.New("the client disconnected")

// serveWatch serves /v1/watch.
func (h streamHandler) serveWatch(c *call) error {
	w, err := h.prepareWatch(c)
	if err != nil {
		return err
	}
	if err := h.watches.acquire(); err != nil {
		return err
	}
	defer h.watches.release()
	media := mediaNDJSON
	if w.sse {
		media = "text/event-stream"
	}
	c.resp.head.addUint("X-Scribe-From", w.next)
	c.resp.head.add("X-Scribe-Cluster", h.backend.Status().ClusterID)
	if c.resp.startStreaming(media) != nil || c.req.Method == http.MethodHead {
		return nil
	}
	if err := w.followEntries(); !errors.Is(err, errDisconnected) && c.req.Request.Context().Err() == nil {
		w.addFraming("event: end\ndata: ")
		w.out.buf = h.appendEnd(c, w.out.buf, err, w.next)
		w.addFraming("\n")
		_ = w.out.flushBuffer() // the client may already be gone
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
	from, given, err := parseWatchStart(c, &q)
	if err != nil {
		return nil, err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return nil, err
	}
	if !given && w.filter.From == nil {
		from = h.backend.NextSeq()
	}
	w.next, err = seekFromTime(h.backend, &w.filter, from)
	return w, err
}

// parseWatchStart returns the first seq that is requested. A browser repeats its query when it
// reconnects, so Last-Event-ID takes precedence over from.
func parseWatchStart(c *call, q *query) (from uint64, given bool, err error) {
	from, given, err = q.getUint("from")
	if id := c.req.Header.Get("Last-Event-Id"); id != "" && err == nil {
		last, err := strconv.ParseUint(id, 10, 63)
		if err != nil {
			return 0, false, badRequest("Last-Event-ID must be the seq of the last entry received")
		}
		return last + 1, true, nil
	}
	return from, given, err
}

// followEntries sends entries as they are committed, and returns the reason why it stopped.
func (w *watchStream) followEntries() error {
	watcher := w.h.hub.Watch(string(w.filter.Prefix), w.next)
	defer watcher.Close()
	w.heartbeat = time.NewTicker(w.h.opt.Heartbeat)
	defer w.heartbeat.Stop()
	ctx := w.c.req.Context()
	for {
		spans, through := watcher.Take()
		for _, s := range spans {
			if err := w.sendSpan(s); err != nil {
				return err
			}
		}
		w.next = through
		err := w.flushChunk()
		if err != nil {
			return err
		}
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
	w.out.walk = walkFeed(w.c, w.h.backend, s.First, s.End, &w.filter, w.out.values)
	defer func() {
		w.out.walk.Close()
		w.out.walk = nil
	}()
	for w.next = s.First; w.next < s.End; {
		err := w.encodeChunk()
		if len(w.out.buf) >= watchChunkSize || w.next < s.End {
			err = cmp.Or(w.flushChunk(), err)
		}
		if err != nil {
			return err
		}
		select {
		case <-w.heartbeat.C: // a long span may have no matching entries
			err = w.sendHeartbeat()
		case <-w.h.closing.Done():
			err = ledger.ErrClosed
		default:
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sendHeartbeat keeps proxies from closing an idle watch. A heartbeat promises that nothing was
// written, so it requires a read barrier unless the watch allows stale reads. A node that is
// partitioned from the quorum therefore ends its other watches. One failed barrier is tolerated,
// because an election finishes before the next heartbeat.
func (w *watchStream) sendHeartbeat() error {
	c := w.c
	if w.h.opt.Backend() != w.h.backend {
		return ledger.ErrRebuilding
	}
	if err := c.auth.reauthorize(); err != nil {
		return err
	}
	if !c.read.localOnly {
		ctx, cancel := context.WithTimeout(c.req.Context(), w.h.opt.Heartbeat/3)
		defer cancel()
		if err := w.h.backend.Barrier(ctx); err == nil {
			w.failedBarriers = 0
		} else if w.failedBarriers++; w.failedBarriers == 2 {
			return err
		}
	}
	w.addFraming(":\n")
	w.out.buf, w.unsent = append(w.out.buf, '\n'), true
	return w.flushChunk()
}
