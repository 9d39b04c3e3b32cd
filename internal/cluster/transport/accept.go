package transport

import (
	"errors"
	"net"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/socket"
)

// acceptLoop accepts connections until the listener is closed.
func (t *Transport) acceptLoop() {
	const most = time.Second
	pause := time.Duration(0)
	for {
		conn, err := t.o.Listener.Accept()
		if err == nil {
			pause = 0
			t.startInbound(socket.Direct(conn))
			continue
		}
		if t.ctx.Err() != nil {
			return
		}
		if errors.Is(err, net.ErrClosed) {
			t.o.Logger.Error("peer listener closed; no peer can reach this node", "err", err)
			return
		}
		// The process is probably out of file descriptors, which is temporary.
		pause = min(max(2*pause, 5*time.Millisecond), most)
		if t.quiet.allow("accept") {
			t.o.Logger.Error("failed to accept peer connection", "err", err)
		}
		if backoff.Sleep(t.ctx, pause) != nil {
			return
		}
	}
}

// startInbound starts a connection's goroutine, or closes the connection if there are too many.
func (t *Transport) startInbound(conn net.Conn) {
	setNoDelay(conn)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		_ = conn.Close()
		return
	}
	if (len(t.conns) >= t.o.MaxConnections || t.countPendingHellos() >= t.o.MaxPendingHellos) && !t.evictPending() {
		_ = conn.Close()
		t.metrics.countRejection(newRejection(rejectedFull, "too many connections"))
		if t.unknownLog.allow("full") {
			t.o.Logger.Warn("rejected connection: too many connections", "addr", conn.RemoteAddr(), "most", t.o.MaxConnections)
		}
		return
	}
	t.accepted++
	in := &inbound{t: t, conn: conn, number: t.accepted, done: make(chan struct{})}
	t.conns[in] = struct{}{}
	t.wg.Go(in.run)
}

// countPendingHellos returns the number of connections that have not sent a hello. The caller must
// hold t.mu.
func (t *Transport) countPendingHellos() (n int) {
	for in := range t.conns {
		if !in.greeted {
			n++
		}
	}
	return n
}

// evictPending closes the oldest connection that has not sent a hello. A member sends its hello
// immediately, so a flood of silent connections cannot lock it out. The caller must hold t.mu.
func (t *Transport) evictPending() bool {
	var oldest *inbound
	for in := range t.conns {
		if !in.greeted && (oldest == nil || in.number < oldest.number) {
			oldest = in
		}
	}
	if oldest == nil {
		return false
	}
	oldest.closeWith(newRejection(rejectedFull, "evicted by a newer connection before sending a hello"))
	delete(t.conns, oldest)
	return true
}
