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

// watching is a watch under way. Its walk is paused while it waits for its client, and it has none while it waits for entries.
type watching struct {
	h      streamHandler
	c      *call
	filter request.Filter
	sse    bool // Server-Sent Events; else NDJSON
	out    listWriter
	unsent bool // something is in out, or in the buffers of net/http

	next   uint64 // all wanted entries below it are sent, or in out
	beat   *time.Ticker
	doubts int // signs of life in a row at which no majority has confirmed this node's state
}

var errGone = errors.New("the client has gone")

// watch answers /v1/watch.
func (h streamHandler) serveWatch(c *call) error {
	w, err := h.prepareWatch(c)
	if err != nil {
		return err
	}
	if err := h.watches.take(); err != nil {
		return err
	}
	defer h.watches.leave()
	media := mediaNDJSON
	if w.sse {
		media = "text/event-stream"
	}
	c.resp.head.addUint("X-Scribe-From", w.next)
	c.resp.head.add("X-Scribe-Cluster", h.backend.Status().ClusterID)
	if c.resp.startStreaming(media) != nil || c.req.Method == http.MethodHead {
		return nil
	}
	if err := w.follow(); !errors.Is(err, errGone) && c.req.Context().Err() == nil {
		w.frame("event: end\ndata: ")
		w.out.buf = h.appendEnd(c, w.out.buf, err, w.next)
		w.frame("\n")
		_ = w.out.spill() // there is nobody else to tell
	}
	c.resp.extendWriteDeadline() // for what net/http sends at the end
	return nil
}

// prepareWatch reads the request, and finds where the watch begins.
func (h streamHandler) prepareWatch(c *call) (*watching, error) {
	q, err := c.req.parseQuery()
	if err != nil {
		return nil, err
	}
	w := &watching{h: h, c: c, sse: !c.resp.negotiate(mediaNDJSON)}
	// A piece that is not full yet has room for one more small entry. Such pieces do not draw on the budget: seats bound them.
	w.out = listWriter{c: c, ndjson: true, sent: true, room: 2 * watchPiece}
	if w.filter, err = parseFeedFilter(c, &q); err != nil {
		return nil, err
	}
	if w.filter.To != nil {
		return nil, badRequest("a watch has no end; /v1/entries takes to_time")
	}
	keysOnly, err := q.flag("keys_only")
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
	w.next, err = skipEarly(h.backend, &w.filter, from)
	return w, err
}

// watchFrom returns the first seq that is asked for. A browser that connects again repeats its query, so Last-Event-ID beats from.
func parseWatchStart(c *call, q *query) (from uint64, given bool, err error) {
	from, given, err = q.number("from")
	if id := c.req.Header.Get("Last-Event-Id"); id != "" && err == nil {
		last, err := strconv.ParseUint(id, 10, 63)
		if err != nil {
			return 0, false, badRequest("Last-Event-ID is the seq of the last entry that was seen")
		}
		return last + 1, true, nil
	}
	return from, given, err
}

// follow sends entries as they come, and returns why it has ceased to.
func (w *watching) follow() error {
	watcher := w.h.hub.Watch(string(w.filter.Prefix), w.next)
	defer watcher.Close()
	w.beat = time.NewTicker(w.h.opt.Heartbeat)
	defer w.beat.Stop()
	for {
		spans, through := watcher.Take()
		for _, s := range spans {
			if err := w.sendSpan(s); err != nil {
				return err
			}
		}
		w.next = through
		err := w.send()
		if err != nil {
			return err
		}
		select {
		case <-watcher.Woken():
		case <-w.beat.C:
			err = w.signOfLife()
		case <-w.c.req.Context().Done():
			err = errGone
		case <-w.h.closing.Done():
			err = ledger.ErrClosed
		}
		if err != nil {
			return err
		}
	}
}

// sendSpan sends the wanted entries of a span, all but its last piece.
func (w *watching) sendSpan(s feed.Span) error {
	w.out.from = walkFeed(w.c, w.h.backend, s.First, s.End, &w.filter, w.out.values)
	defer func() {
		w.out.from.Close()
		w.out.from = nil
	}()
	for w.next = s.First; w.next < s.End; {
		err := w.gather()
		if len(w.out.buf) >= watchPiece || w.next < s.End {
			err = cmp.Or(w.send(), err)
		}
		if err != nil {
			return err
		}
		select {
		case <-w.beat.C: // a long history may have nothing that is wanted
			err = w.signOfLife()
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

// signOfLife keeps proxies from closing the watch. It is sent only while silence means that nothing was written: a node that is cut off
// from the others ends its watches, unless they are stale ones. An election is over before the second look.
func (w *watching) signOfLife() error {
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
			w.doubts = 0
		} else if w.doubts++; w.doubts == 2 {
			return err
		}
	}
	w.frame(":\n")
	w.out.buf, w.unsent = append(w.out.buf, '\n'), true
	return w.send()
}
