package transport

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// A source identifies a connection's sender and class.
type source struct {
	from  uint64
	class Class
}

// An inbound is an accepted connection, read by its own goroutine.
type inbound struct {
	t       *Transport
	conn    net.Conn // the raw connection; closing it stops everything
	number  uint64
	done    chan struct{} // closed once its goroutine has stopped delivering
	greeted bool          // guarded by t.mu

	received atomic.Uint64 // frames, including pings

	// Owned by the connection's goroutine.
	from source // set once the hello has been read
	// instance is the sender's data instance, set together with from.
	instance uint64
	addr     string // the sender's advertised address
	peer     *peer  // the sender, while it considers this node a member
	reported bool   // reportEnd has been called

	once sync.Once
	why  error // set once
}

// closeWith closes the connection and records the reason. It does nothing if the connection is
// already closed.
func (in *inbound) closeWith(why error) {
	in.once.Do(func() {
		in.why = why
		_ = in.conn.Close() // unblocks the reader
	})
}

// run serves the connection until it closes.
func (in *inbound) run() {
	t := in.t
	err := in.serveSession()
	close(in.done)
	ended := true
	in.once.Do(func() { in.why, ended = err, false })
	in.reportEnd(in.why) // if closeWith ran first, err is only a consequence
	if !ended {
		_ = in.conn.Close() // after reportEnd, so that the metric is updated before the peer sees the close
	}
	t.mu.Lock()
	delete(t.conns, in)
	t.mu.Unlock()
}

// serveSession performs the handshake and reads frames until the connection closes.
func (in *inbound) serveSession() error {
	t := in.t
	if err := in.conn.SetDeadline(time.Now().Add(t.o.HandshakeTimeout)); err != nil {
		return err
	}
	conn, err := in.secureConn()
	if err != nil {
		return err
	}
	h, err := in.receiveHello(conn)
	if err != nil {
		return err
	}
	defer t.notifyBroken(in.from.from, in.from.class)
	defer in.unregister()
	if err := in.becomeCurrent(); err != nil {
		return err
	}
	// If the member was replaced since its hello, recheckAdmission has missed this connection.
	if err := t.checkAdmitted(h.from, h.instance); err != nil {
		return err
	}
	a := t.newReply(h, accepted, "")
	if _, err := conn.Write(a.append(nil, h.nonce)); err != nil {
		return fmt.Errorf("reply to hello: %w", err)
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	if p := t.peerTable()[h.from]; p != nil {
		p.noteContact(in.addr)
	}
	return in.readFrames(conn, newSalt(h.nonce, a.nonce), newSalt(a.nonce, h.nonce))
}

// setCountsUs records whether the sender considers this node a member. It returns a *rejectedError
// if there are too many unlisted peers, or ErrClosed.
func (in *inbound) setCountsUs(us bool) error {
	if us == (in.peer != nil) {
		return nil
	}
	if !us {
		in.t.releasePeer(in.peer)
		in.peer = nil
		return nil
	}
	var err error
	in.peer, err = in.t.retainPeer(in.from.from, in.addr)
	return err
}

// unregister undoes setCountsUs and becomeCurrent.
func (in *inbound) unregister() {
	t := in.t
	t.mu.Lock()
	if t.current[in.from] == in {
		delete(t.current, in.from)
	}
	t.mu.Unlock()
	if in.peer != nil {
		t.releasePeer(in.peer)
	}
}

// becomeCurrent makes this the current connection of its source, after closing any older one and
// waiting for its reader. It returns errReplaced if this connection is older than the current one,
// which happens if its hello was read late.
func (in *inbound) becomeCurrent() error {
	t, from := in.t, in.from
	t.mu.Lock()
	old := t.current[from]
	if old != nil && old.number > in.number {
		t.mu.Unlock()
		return errReplaced
	}
	t.current[from] = in
	in.greeted = true
	t.mu.Unlock()
	if old != nil {
		old.closeWith(errReplaced)
		<-old.done
	}
	return nil
}

// readFrames delivers frames until the connection closes.
func (in *inbound) readFrames(conn net.Conn, out, back salt) error {
	t, from := in.t, in.from
	got := t.receivedCounts(from)
	w := &writer{conn: conn, salt: back, timeout: t.o.WriteTimeout, bytes: new(atomic.Uint64)}
	var shown time.Time // when the last pong was written
	pong := func() error {
		shown = time.Now()
		if err := w.writePayload(kindPong, nil); err != nil {
			return err
		}
		return w.flush()
	}

	// The reader rejects a kind of frame that is not in lim, and a limit of 0 allows only an empty
	// payload. Secrets are accepted only from a peer that has authenticated.
	lim := from.class.limits(t.o.MaxFrameBytes)
	if from.class == Messages && t.isMutualTLS(conn) {
		lim[kindSecret] = MaxSecretBytes
	}
	lim[kindCompress] = 0

	r := &reader{
		r: bufio.NewReaderSize(conn, readBuffer), salt: out, limits: lim,
		arm: func(within bool) error {
			// The sender's pings queue behind a large frame, so it would take this connection for
			// dead without these pongs.
			if within && time.Since(shown) >= t.o.Keepalive/5 {
				if from.class == Entries {
					// The node has no complete message yet, and must not take the peer for silent.
					t.notifyMoving(from.from)
				}
				if err := pong(); err != nil {
					return fmt.Errorf("write: %w", err)
				}
			}
			return conn.SetReadDeadline(time.Now().Add(t.o.IdleTimeout))
		},
		moved: func(n int) { got.bytes.Add(uint64(n)) },
	}

	for {
		k, payload, err := r.next()
		if err != nil {
			return describeClose(err, t.o.IdleTimeout)
		}
		in.received.Add(1)

		if k == kindPing || k == kindReplyOnlyPing {
			// The kind of ping indicates whether the sender considers this node a member. If it
			// does, the sender is kept as a peer, so that it gets replies even if this node does
			// not list it.
			if err := in.setCountsUs(k == kindPing); errors.Is(err, ErrClosed) {
				return err // on other errors the peer gets no replies, and retries with its next ping
			}

			// The ping may have made the sender a peer, which has counters of its own.
			got = t.receivedCounts(from)
			if err := pong(); err != nil {
				return fmt.Errorf("write: %w", err)
			}
			continue
		}
		if k == kindProbe {
			// flushed with the pong for the following ping
			if err := w.writePayload(kindEcho, payload); err != nil {
				return fmt.Errorf("write: %w", err)
			}
			continue
		}

		got.frames.Add(1)
		if err := t.deliverFrame(k, payload, from.from); err != nil {
			return err
		}
	}
}

// receivedCounts returns the counters for a source. If the source is not a peer, it returns
// counters that are never reported.
func (t *Transport) receivedCounts(from source) *counts {
	if p := t.peerTable()[from.from]; p != nil {
		return &p.received[from.class-Messages]
	}
	return new(counts)
}

// deliverFrame passes a frame to the handler.
func (t *Transport) deliverFrame(k kind, payload []byte, from uint64) error {
	switch k {
	case kindRequest:
		t.handler.ReceiveRequest(from, payload)
	case kindBulk:
		t.handler.ReceiveBulk(from, payload)
	case kindSecret:
		h, ok := t.handler.(SecretHandler)
		if !ok {
			return badFrame(badKind, "received a secret, but this node accepts none")
		}
		h.ReceiveSecret(from, payload)
	default:
		m, err := raft.ParseMessage(payload)
		if err != nil {
			return &frameError{reason: badMessage, text: "not a raft message", cause: err}
		}
		if m.From != from || m.To != t.o.ID || m.ClusterID != t.o.Cluster {
			return badFrame(badSender, "node %d sent a message from node %d for node %d of cluster %s",
				from, m.From, m.To, m.ClusterID)
		}
		t.handler.Receive(m)
	}
	return nil
}
