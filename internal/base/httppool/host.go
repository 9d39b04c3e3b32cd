package httppool

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"
)

// An address identifies a server by the parts of its URL.
type address struct{ scheme, host string }

// A host holds the idle connections to one server, and the requests that wait for a connection.
type host struct {
	settings *http.Transport
	address  address

	mu         sync.Mutex
	idle       []*conn            // oldest first
	expiry     *time.Timer        // closes the oldest idle connections; nil if there are none
	dials      map[*dial]struct{} // in progress
	waiting    []*dial            // those whose request has no connection yet, oldest first
	isDraining bool               // closeIdle was called after the last request began
}

// A dial opens a connection for one request. It continues if that request ends or gets another
// connection. Otherwise, a handshake that takes longer than each request's deadline would never finish.
type dial struct {
	cancel context.CancelFunc
	result chan dialResult // capacity 1; filled by whoever removes the dial from host.waiting
}

type dialResult struct {
	conn *conn
	err  error
}

// takeConn returns an idle connection that is still open, or else the first one to become available.
func (h *host) takeConn(ctx context.Context) (*conn, error) {
	for {
		c, d := h.takeIdleOrDial(ctx)
		if d != nil {
			var err error
			if c, err = h.await(ctx, d); err != nil {
				return nil, err
			}
		}
		if d == nil && c.hasIdledTooLong() {
			// A firewall may have forgotten the connection, and would silently drop the request.
			c.close()
			continue
		}
		// A connection that another request has just released may have been closed with that response.
		if !c.isReused || c.isOpenAndSilent() {
			return c, nil
		}
		c.close()
	}
}

// takeIdleOrDial returns either the most recently used connection or a new dial.
func (h *host) takeIdleOrDial(ctx context.Context) (*conn, *dial) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isDraining = false
	if last := len(h.idle) - 1; last >= 0 {
		c := h.idle[last]
		h.idle = slices.Delete(h.idle, last, last+1)
		return c, nil
	}
	// The dialer needs the context's values to exclude a name lookup from the request's timeout.
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	d := &dial{cancel: cancel, result: make(chan dialResult, 1)}
	h.dials[d] = struct{}{}
	h.waiting = append(h.waiting, d)
	go h.runDial(ctx, d)
	return nil, d
}

func (h *host) runDial(ctx context.Context, d *dial) {
	defer d.cancel()
	c, err := h.connect(ctx)
	h.mu.Lock()
	delete(h.dials, d)
	h.mu.Unlock()
	if h.stopWaiting(d) {
		d.result <- dialResult{c, err}
	} else if err == nil {
		h.release(c)
	}
}

// await waits until d has finished, or another request has released its connection.
func (h *host) await(ctx context.Context, d *dial) (*conn, error) {
	select {
	case r := <-d.result:
		return r.conn, r.err
	case <-ctx.Done():
	}
	if !h.stopWaiting(d) {
		// A result is on its way, and another request can use its connection.
		if r := <-d.result; r.err == nil {
			h.release(r.conn)
		}
	}
	return nil, ctx.Err()
}

// stopWaiting removes d from the queue, and reports whether it was there.
func (h *host) stopWaiting(d *dial) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	at := slices.Index(h.waiting, d)
	if at >= 0 {
		h.waiting = slices.Delete(h.waiting, at, at+1)
	}
	return at >= 0
}

// release passes a connection to the request that has waited longest, or keeps it as idle.
func (h *host) release(c *conn) {
	c.isReused = true
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case len(h.waiting) > 0:
		h.waiting[0].result <- dialResult{conn: c}
		h.waiting = slices.Delete(h.waiting, 0, 1)
	case h.isDraining, len(h.idle) >= h.settings.MaxIdleConnsPerHost:
		c.close()
	default:
		c.idleSince = time.Now()
		h.idle = append(h.idle, c)
		if h.expiry == nil {
			h.expiry = time.AfterFunc(h.settings.IdleConnTimeout, h.closeExpired)
		}
	}
}

// closeExpired closes the connections that have been idle for too long, and schedules its next call.
func (h *host) closeExpired() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopExpiryLocked()
	for len(h.idle) > 0 {
		oldest := h.idle[0]
		if left := h.settings.IdleConnTimeout - time.Since(oldest.idleSince); left > 0 {
			h.expiry = time.AfterFunc(left, h.closeExpired)
			return
		}
		oldest.close()
		h.idle = slices.Delete(h.idle, 0, 1)
	}
}

func (h *host) stopExpiryLocked() {
	if h.expiry != nil {
		h.expiry.Stop()
		h.expiry = nil
	}
}

// closeIdle implements Pool.CloseIdleConnections.
func (h *host) closeIdle() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isDraining = true
	h.stopExpiryLocked()
	for _, c := range h.idle {
		c.close()
	}
	h.idle = nil
	for d := range h.dials {
		if !slices.Contains(h.waiting, d) {
			d.cancel()
		}
	}
}
