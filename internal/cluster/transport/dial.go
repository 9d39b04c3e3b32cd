package transport

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/base/socket"
)

// A link is an outbound connection whose hello was accepted.
type link struct {
	conn net.Conn
	raw  net.Conn // conn, or the connection under TLS; closing it never blocks
	addr string
	out  salt // salt of outgoing frames
	back salt // salt of incoming frames
	r    *bufio.Reader
	// instance is the data instance that the peer reported.
	instance uint64
	mutual   bool // both sides presented certificates
	opened   time.Time
	trip     roundTrip // guarded by stream.mu
}

// dial opens a connection to a peer. It returns a *rejectedError if either side rejects the
// handshake, or a network error.
func (t *Transport) dial(ctx context.Context, s *stream, addr string) (*link, error) {
	dialCtx, cancel := dial.WithTimeout(ctx, t.o.DialTimeout)
	defer cancel()
	raw, err := t.o.Dial(dialCtx, addr)
	if no := asRejection(err); no != nil {
		return nil, no
	}
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	setNoDelay(raw)
	conn := socket.Direct(raw)
	if tc, ok := conn.(*tls.Conn); ok {
		raw = tc.NetConn()
	} else if t.o.TLS != nil {
		conn = tls.Client(conn, t.clientTLS(addr))
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	l, err := t.sendHello(ctx, conn, s)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		_ = raw.Close() // err takes precedence
		return nil, err
	}
	l.raw, l.addr = raw, addr
	return l, nil
}

// sendHello sends the hello and validates the reply.
func (t *Transport) sendHello(ctx context.Context, conn net.Conn, s *stream) (*link, error) {
	id := s.id
	if err := conn.SetDeadline(time.Now().Add(t.o.HandshakeTimeout)); err != nil {
		return nil, err
	}
	if err := t.verifyDialed(ctx, conn, id); err != nil {
		return nil, err
	}
	h := hello{
		class: s.class, cluster: t.o.Cluster, from: t.o.ID, to: id, instance: t.o.Instance,
		nonce: rand.Uint64(), addr: t.o.Advertise, replyOnly: s.replyOnly.Load(),
	}
	if _, err := conn.Write(h.append(nil)); err != nil {
		return nil, fmt.Errorf("hello: %w", err)
	}
	r := bufio.NewReaderSize(conn, 4<<10)
	a, err := readReply(r, h.nonce)
	if err != nil {
		return nil, err
	}
	if err := t.validateReply(a, id); err != nil {
		return nil, err
	}
	s.peer.setLevel(a.level)
	if a.level < t.o.MinLevel {
		// Only a reply has a level, so the peer's own connections are accepted. Frames flow one way, so
		// it gets no response on them.
		return nil, newRejection(rejectedVersion, "node %d supports feature level %d, but this node requires %d; upgrade node %[1]d",
			id, a.level, t.o.MinLevel)
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return nil, err
	}
	return &link{conn: conn, r: r, out: newSalt(h.nonce, a.nonce), back: newSalt(a.nonce, h.nonce), instance: a.instance,
		mutual: t.isMutualTLS(conn), opened: time.Now()}, nil
}

// verifyDialed performs the TLS handshake, if any, and checks that the certificate belongs to node
// id.
func (t *Transport) verifyDialed(ctx context.Context, conn net.Conn, id uint64) error {
	if tc, ok := conn.(*tls.Conn); ok {
		if err := tc.HandshakeContext(ctx); err != nil {
			return fmt.Errorf("TLS handshake (does the peer speak TLS?): %w", err)
		}
		if t.o.VerifyPeer != nil {
			if err := t.o.VerifyPeer(id, tc.ConnectionState()); err != nil {
				return newRejection(rejectedCert, "certificate of node %d: %v", id, err)
			}
		}
	}
	return nil
}

// validateReply returns an error if the reply is a rejection or comes from an unacceptable node.
func (t *Transport) validateReply(a helloReply, id uint64) error {
	switch {
	case a.verdict != accepted:
		return &rejectedError{reason: min(a.verdict, lastVerdict), text: a.wireReason(), byPeer: true}
	case a.cluster != t.o.Cluster:
		return newRejection(rejectedCluster, "node %d belongs to cluster %s, node %d to cluster %s",
			a.from, a.cluster, t.o.ID, t.o.Cluster)
	case a.from != id || a.to != t.o.ID:
		return newRejection(rejectedTo, "the peer is node %d, not node %d", a.from, id)
	}
	return t.checkAdmitted(id, a.instance)
}

func (t *Transport) checkAdmitted(id, instance uint64) error {
	if t.o.Admit == nil {
		return nil
	}
	if err := t.o.Admit(id, instance); err != nil {
		return newRejection(rejectedAdmit, "node %d does not admit node %d: %v", t.o.ID, id, err)
	}
	return nil
}

// clientTLS returns the TLS configuration for dialing addr. The server name defaults to the host of
// addr.
func (t *Transport) clientTLS(addr string) *tls.Config {
	if t.o.TLS.ServerName != "" {
		return t.o.TLS
	}
	cfg := t.o.TLS.Clone()
	if host, _, err := net.SplitHostPort(addr); err == nil {
		cfg.ServerName = host
	}
	return cfg
}

// setNoDelay disables Nagle's algorithm on TCP connections.
func setNoDelay(conn net.Conn) {
	if tcp, ok := conn.(interface{ SetNoDelay(bool) error }); ok {
		// already the default; a failure means that the connection is broken and will soon fail
		_ = tcp.SetNoDelay(true)
	}
}
