package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/raft"
)

// A Lobby serves a node that has not joined a cluster yet. It queries the identity of other nodes
// and replies to their queries. It exchanges only hellos and replies, so it works with nodes of
// every version.
type Lobby struct {
	o       LobbyOptions
	agreed  atomic.Pointer[agreement]
	mu      sync.Mutex
	conns   map[net.Conn]struct{}
	closing bool
	wg      sync.WaitGroup
}

// LobbyOptions identifies the node. All fields except OnContact, Guest and Dial are required.
type LobbyOptions struct {
	ID       uint64 // 0 if not yet assigned; hellos for any node ID are then reported
	Instance uint64
	// Cluster identifies the future cluster. Nodes that bootstrap the same cluster use the same
	// value.
	Cluster raft.ClusterID
	// Listener accepts connections. Close leaves it open for the transport that follows.
	Listener  net.Listener
	Advertise string
	// OnContact is called for each node that dials this one. It may be called from any goroutine
	// and must not block.
	OnContact func(Presence)
	// Guest is as in Options.
	Guest Guest
	// Dial opens a connection. Default: TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Secure and VerifyPeer are as in Options. Default: plain TCP.
	Secure     func(ctx context.Context, conn net.Conn) (net.Conn, error)
	VerifyPeer func(id uint64, state tls.ConnectionState) error
}

// Presence is the identity that a node reports.
type Presence struct {
	ID       uint64
	Instance uint64
	Addr     string // listen address; empty in a reply
	// Cluster is the node's cluster, or the one that it is bootstrapping. It is zero in a query
	// from a bootstrapping node.
	Cluster raft.ClusterID
	// Bootstrapping indicates that the node has no cluster yet. Agreed is then the last value that
	// it passed to Lobby.SetAgreed.
	Bootstrapping bool
	Agreed        string
}

const (
	// lobbyTimeout limits one query, and the wait for a connection's hello.
	lobbyTimeout = time.Second
	// maxLobbyConns limits concurrent connections. Excess connections are closed.
	maxLobbyConns = 64
	// MaxAgreed is the maximum length of the text for Lobby.SetAgreed.
	MaxAgreed = maxReason - len(agreementPrefix)
)

// OpenLobby starts serving queries.
func OpenLobby(o LobbyOptions) *Lobby {
	if o.Dial == nil {
		o.Dial = dial.TCP
	}
	l := &Lobby{o: o, conns: make(map[net.Conn]struct{})}
	l.SetAgreed("")
	l.wg.Go(l.acceptLoop)
	return l
}

// SetAgreed sets the text that the node reports about the cluster it is bootstrapping, truncated to
// MaxAgreed bytes.
func (l *Lobby) SetAgreed(agreed string) {
	l.agreed.Store(&agreement{present: true, text: agreed[:min(len(agreed), MaxAgreed)]})
}

// Query returns the identity of the node at addr.
func (l *Lobby) Query(ctx context.Context, id uint64, addr string) (Presence, error) {
	ctx, cancel := dial.WithTimeout(ctx, lobbyTimeout)
	defer cancel()
	conn, err := l.o.Dial(ctx, addr)
	if err != nil {
		return Presence{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	if err := l.verifyCertificate(conn, id); err != nil {
		return Presence{}, err
	}
	h := hello{class: Messages, from: l.o.ID, to: id, instance: l.o.Instance, nonce: rand.Uint64(),
		addr: l.o.Advertise}
	if _, err := conn.Write(h.append(nil)); err != nil {
		return Presence{}, fmt.Errorf("hello: %w", err)
	}
	a, err := readReply(conn, h.nonce)
	if err != nil {
		return Presence{}, err
	}
	if a.from != id {
		return Presence{}, newRejection(rejectedTo, "the peer is node %d, not node %d", a.from, id)
	}
	p := Presence{ID: a.from, Instance: a.instance, Cluster: a.cluster, Bootstrapping: a.verdict == rejectedBootstrap}
	if p.Bootstrapping {
		p.Agreed = a.agreement.text
	}
	return p, nil
}

// acceptLoop accepts connections until Close.
func (l *Lobby) acceptLoop() {
	for {
		conn, err := l.o.Listener.Accept()
		l.mu.Lock()
		if l.closing {
			l.mu.Unlock()
			if err == nil {
				_ = conn.Close()
			}
			return
		}
		full := len(l.conns) >= maxLobbyConns
		if err == nil && !full {
			l.conns[conn] = struct{}{}
			l.wg.Go(func() { l.serveHello(conn) })
		}
		l.mu.Unlock()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(10 * time.Millisecond) // probably out of file descriptors, which is temporary
		case full:
			_ = conn.Close()
		}
	}
}

// serveHello replies to one hello.
func (l *Lobby) serveHello(raw net.Conn) {
	defer func() {
		_ = raw.Close()
		l.mu.Lock()
		delete(l.conns, raw)
		l.mu.Unlock()
	}()
	if raw.SetDeadline(time.Now().Add(lobbyTimeout)) != nil {
		return
	}
	conn := raw
	if l.o.Secure != nil {
		var err error
		if conn, err = l.o.Secure(context.Background(), raw); err != nil {
			return // the peer sees and reports the error
		}
	}
	h, err := readHello(conn)
	if err != nil || (!h.isGuest() && l.verifyCertificate(conn, h.from) != nil) {
		return
	}
	a := helloReply{verdict: rejectedBootstrap, agreement: *l.agreed.Load(), nonce: rand.Uint64(), cluster: l.o.Cluster, from: l.o.ID,
		to: h.from, instance: l.o.Instance}
	if h.isGuest() && l.o.Guest != nil {
		_ = l.o.Guest.serve(context.Background(), conn, h, a) // the peer sees and reports the error
		return
	}
	if _, err := conn.Write(a.append(nil, h.nonce)); err != nil {
		return
	}
	if l.o.OnContact != nil && (h.to == l.o.ID || l.o.ID == 0) {
		l.o.OnContact(Presence{ID: h.from, Instance: h.instance, Cluster: h.cluster, Addr: resolveAdvertised(h.addr, conn.RemoteAddr())})
	}
}

// verifyCertificate checks a connection's certificate against the node ID.
func (l *Lobby) verifyCertificate(conn net.Conn, id uint64) error {
	tc, ok := conn.(*tls.Conn)
	if !ok || l.o.VerifyPeer == nil {
		return nil
	}
	if err := l.o.VerifyPeer(id, tc.ConnectionState()); err != nil {
		return newRejection(rejectedCert, "certificate of node %d: %v", id, err)
	}
	return nil
}

// Close closes all connections and returns once no goroutine is using the listener.
func (l *Lobby) Close() error {
	l.mu.Lock()
	l.closing = true
	for conn := range l.conns {
		_ = conn.Close()
	}
	l.mu.Unlock()
	listener, ok := l.o.Listener.(interface{ SetDeadline(time.Time) error })
	if !ok {
		return errors.Join(l.o.Listener.Close(), errors.New("transport: the listener does not support deadlines, so it was closed with the lobby"))
	}
	if err := listener.SetDeadline(time.Unix(1, 0)); err != nil {
		return err
	}
	l.wg.Wait()
	return listener.SetDeadline(time.Time{})
}
