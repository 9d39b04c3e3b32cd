package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// secureConn performs the TLS handshake, if configured.
func (in *inbound) secureConn() (net.Conn, error) {
	handshake := in.t.o.Secure
	if handshake == nil {
		if in.t.o.TLS == nil {
			return in.conn, nil
		}
		handshake = func(ctx context.Context, raw net.Conn) (net.Conn, error) {
			conn := tls.Server(raw, in.t.o.TLS)
			return conn, conn.HandshakeContext(ctx)
		}
	}
	conn, err := handshake(in.t.ctx, in.conn)
	if err != nil {
		if isTimeout(err) {
			return nil, rejectIfTimeout(err)
		}
		if no := asRejection(err); no != nil {
			return nil, no
		}
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Addr != nil {
			err = op.Err // omit the port, which would defeat log deduplication
		}
		return nil, newRejection(rejectedTLS, "TLS: %v", err)
	}
	return conn, nil
}

// errGuest closes the connection of a guest or a call after it has been served.
var errGuest = errors.New("guest connection finished")

// receiveHello reads and validates the hello. If it rejects the hello, it has informed the peer.
func (in *inbound) receiveHello(conn net.Conn) (hello, error) {
	h, err := readHello(conn)
	if t := in.t; err == nil && h.isGuest() && t.o.Guest != nil {
		return h, errors.Join(errGuest, t.o.Guest.serve(t.ctx, conn, h, t.newReply(h, rejectedCluster, "")))
	}
	if err == nil && h.class == classCall {
		var no *rejectedError
		if err := in.t.validateHello(h, conn); errors.As(err, &no) {
			in.sendRejection(conn, h, no)
			return h, err
		}
		return h, errors.Join(errGuest, in.t.serveCall(conn, h))
	}
	if err != nil {
		err = rejectIfTimeout(err)
	} else {
		in.from, in.addr = source{h.from, h.class}, resolveAdvertised(h.addr, in.conn.RemoteAddr())
		in.instance = h.instance
		err = in.t.validateHello(h, conn)
	}
	if err == nil {
		err = in.checkDuplicate()
	}
	if err == nil {
		err = in.setCountsUs(!h.replyOnly)
	}
	if no, ok := errors.AsType[*rejectedError](err); ok {
		in.sendRejection(conn, h, no)
	}
	return h, err
}

// validateHello returns an error if the hello must be rejected.
func (t *Transport) validateHello(h hello, conn net.Conn) error {
	switch {
	case h.cluster == raft.ClusterID{}:
		return &rejectedError{reason: rejectedCluster, isQuery: true,
			text: fmt.Sprintf("node %d belongs to cluster %s, node %d to none yet", t.o.ID, t.o.Cluster, h.from)}
	case h.cluster != t.o.Cluster && h.class != classCall:
		return newRejection(rejectedCluster, "node %d belongs to cluster %s, node %d to cluster %s",
			t.o.ID, t.o.Cluster, h.from, h.cluster)
	case h.to != t.o.ID:
		return newRejection(rejectedTo, "this is node %d, not node %d", t.o.ID, h.to)
	case h.from == t.o.ID:
		return newRejection(rejectedOwnID, "both ends of the connection have node ID %d", t.o.ID)
	}
	if tc, ok := conn.(*tls.Conn); ok && t.o.VerifyPeer != nil {
		if err := t.o.VerifyPeer(h.from, tc.ConnectionState()); err != nil {
			return newRejection(rejectedCert, "certificate of node %d: %v", h.from, err)
		}
	}
	if h.class == classCall {
		return nil // calls are how a node removed by a failover learns of its removal
	}
	return t.checkAdmitted(h.from, h.instance)
}

func (t *Transport) newReply(h hello, verdict verdictCode, reason string) helloReply {
	return helloReply{
		verdict: verdict, level: t.o.Level, reason: reason, nonce: rand.Uint64(),
		cluster: t.o.Cluster, from: t.o.ID, to: h.from, instance: t.o.Instance,
	}
}

// linger is how long a rejected node has to read the reason.
const linger = 250 * time.Millisecond

// sendRejection sends the reason to the peer, provided that the peer can read a reply. It then
// waits for the peer to close the connection. Closing with unread data would reset the connection
// and discard the reply.
func (in *inbound) sendRejection(conn net.Conn, h hello, no *rejectedError) {
	in.reportEnd(no)
	if no.reason == rejectedMagic || no.reason == rejectedTLS || no.reason == rejectedSlow {
		return
	}
	a := in.t.newReply(h, no.reason, no.text)
	if _, err := conn.Write(a.append(nil, h.nonce)); err != nil {
		return // the peer will see the connection fail
	}
	if err := in.conn.SetReadDeadline(time.Now().Add(linger)); err != nil {
		return
	}
	if half, ok := conn.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_, _ = io.CopyN(io.Discard, conn, maxHello) // returns when the peer closes, or after linger
	}
}

// rejectIfTimeout converts a handshake timeout to a rejection and returns other errors unchanged.
func rejectIfTimeout(err error) error {
	if isTimeout(err) {
		return newRejection(rejectedSlow, "timed out waiting for hello")
	}
	return err
}

// resolveAdvertised returns a peer's advertised address, replacing an unspecified host with the
// connection's remote host.
func resolveAdvertised(addr string, remote net.Addr) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return addr
	}
	from, _, err := net.SplitHostPort(remote.String())
	if err != nil {
		return addr
	}
	return net.JoinHostPort(from, port)
}
