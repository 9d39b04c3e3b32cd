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
func (c *call) watch() error {
	w, err := c.prepareWatch()
	if err != nil {
		return err
	}
	if err := c.api.watches.take(); err != nil {
		return err
	}
	defer c.api.watches.leave()
	media := mediaNDJSON
	if w.sse {
		media = "text/event-stream"
	}
	c.head.addUint("X-Scribe-From", w.next)
	c.head.add("X-Scribe-Cluster", c.backend.Status().ClusterID)
	if c.beginLasting(media) != nil || c.r.Method == http.MethodHead {
		return nil
	}
	if err := w.follow(); !errors.Is(err, errGone) && c.r.Context().Err() == nil {
		w.frame("event: end\ndata: ")
		w.out.buf = c.appendEnd(w.out.buf, err, w.next)
		w.frame("\n")
		_ = w.out.spill() // there is nobody else to tell
	}
	c.extendWrite() // for what net/http sends at the end
	return nil
}

// prepareWatch reads the request, and finds where the watch begins.
func (c *call) prepareWatch() (*watching, error) {
	q, err := c.query()
	if err != nil {
		return nil, err
	}
	w := &watching{c: c, sse: !c.negotiate(mediaNDJSON)}
	// A piece that is not full yet has room for one more small entry. Such pieces do not draw on the budget: seats bound them.
	w.out = listWriter{c: c, ndjson: true, sent: true, room: 2 * watchPiece}
	if w.filter, err = c.feedFilterOf(&q); err != nil {
		return nil, err
	}
	if w.filter.To != nil {
		return nil, badRequest("a watch has no end; /v1/entries takes to_time")
	}
	keysOnly, err := q.flag("keys_only")
	if err != nil {
		return nil, err
	}
	w.out.values = !keysOnly && c.readsValues()
	from, given, err := c.watchFrom(&q)
	if err != nil {
		return nil, err
	}
	if err := c.barrier(&q); err != nil {
		return nil, err
	}
	if !given && w.filter.From == nil {
		from = c.backend.NextSeq()
	}
	w.next, err = c.skipEarly(&w.filter, from)
	return w, err
}

// watchFrom returns the first seq that is asked for. A browser that connects again repeats its query, so Last-Event-ID beats from.
func (c *call) watchFrom(q *query) (from uint64, given bool, err error) {
	from, given, err = q.number("from")
	if id := c.r.Header.Get("Last-Event-Id"); id != "" && err == nil {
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
	api := w.c.api
	watcher := api.hub.Watch(string(w.filter.Prefix), w.next)
	defer watcher.Close()
	w.beat = time.NewTicker(api.opt.Heartbeat)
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
		case <-w.c.r.Context().Done():
			err = errGone
		case <-api.closing.Done():
			err = ledger.ErrClosed
		}
		if err != nil {
			return err
		}
	}
}

// sendSpan sends the wanted entries of a span, all but its last piece.
func (w *watching) sendSpan(s feed.Span) error {
	w.out.from = w.c.feed(s.First, s.End, &w.filter, w.out.values)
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
		case <-w.c.api.closing.Done():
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
	if c.api.opt.Backend() != c.backend {
		return ledger.ErrRebuilding
	}
	if err := c.rejudge(); err != nil {
		return err
	}
	if !c.alone {
		ctx, cancel := context.WithTimeout(c.r.Context(), c.api.opt.Heartbeat/3)
		defer cancel()
		if err := c.backend.Barrier(ctx); err == nil {
			w.doubts = 0
		} else if w.doubts++; w.doubts == 2 {
			return err
		}
	}
	w.frame(":\n")
	w.out.buf, w.unsent = append(w.out.buf, '\n'), true
	return w.send()
}
