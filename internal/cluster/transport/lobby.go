package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// Lobby is the place of a node that belongs to no cluster yet: it asks other nodes what they are, and answers those who ask.
// Nothing but hellos and their answers goes over the wire, so nodes of every version understand it.
type Lobby struct {
	o       LobbyOptions
	words   atomic.Pointer[string]
	mu      sync.Mutex
	conns   map[net.Conn]struct{}
	closing bool
	wg      sync.WaitGroup
}

// LobbyOptions say who the node is. All fields but Heard, Guest and Dial are required.
type LobbyOptions struct {
	ID       uint64 // 0 while the node has none: then whoever looks for a node at this address is heard
	Instance uint64
	// Cluster stands for the cluster that is to be: nodes which found the same one have the same.
	Cluster raft.ClusterID
	// Listener takes connections. Close leaves it open, for the transport that comes after.
	Listener  net.Listener
	Advertise string
	// Heard hears of each node that looks for this one, from any goroutine. It must not block.
	Heard func(Presence)
	// Guest is as in Options.
	Guest Guest
	// Dial opens a connection. Default: TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Secure and VerifyPeer are as in Options. Default: plain TCP.
	Secure     func(ctx context.Context, conn net.Conn) (net.Conn, error)
	VerifyPeer func(id uint64, state tls.ConnectionState) error
}

// Presence is what a node says of itself.
type Presence struct {
	ID       uint64
	Instance uint64
	Addr     string // at which it listens; empty in an answer
	// Cluster is what it belongs to, or what stands for the cluster that it founds; zero of a founder that asks.
	Cluster raft.ClusterID
	// Founding says that it belongs to no cluster yet; Agreed is then what it last gave to Lobby.Say.
	Founding bool
	Agreed   string
}

const (
	// lobbyTimeout bounds one question, and the time that a connection has for its hello.
	lobbyTimeout = time.Second
	// maxLobbyConns bounds the connections that are served at once; more are closed.
	maxLobbyConns = 64
	// foundingWords stand before what is agreed on in the reason of an answer, for the log of a node that does not know more.
	foundingWords = "it belongs to no cluster yet, and founds one: "
	// MaxAgreed bounds the text for Lobby.Say.
	MaxAgreed = maxReason - len(foundingWords)
)

// OpenLobby begins to answer.
func OpenLobby(o LobbyOptions) *Lobby {
	if o.Dial == nil {
		o.Dial = dialTCP
	}
	l := &Lobby{o: o, conns: make(map[net.Conn]struct{})}
	l.Say("")
	l.wg.Go(l.accept)
	return l
}

// Say sets what the node tells from now on of the cluster that it founds: at most MaxAgreed bytes.
func (l *Lobby) Say(agreed string) {
	words := foundingWords + agreed[:min(len(agreed), MaxAgreed)]
	l.words.Store(&words)
}

// Ask asks the node at addr what it is.
func (l *Lobby) Ask(ctx context.Context, id uint64, addr string) (Presence, error) {
	ctx, cancel := context.WithTimeout(ctx, lobbyTimeout)
	defer cancel()
	conn, err := l.o.Dial(ctx, addr)
	if err != nil {
		return Presence{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	if err := l.verify(conn, id); err != nil {
		return Presence{}, err
	}
	h := hello{class: Messages, from: l.o.ID, to: id, instance: l.o.Instance, nonce: rand.Uint64(),
		addr: l.o.Advertise}
	if _, err := conn.Write(h.append(nil)); err != nil {
		return Presence{}, fmt.Errorf("hello: %w", err)
	}
	a, err := readAnswer(conn, h.nonce)
	if err != nil {
		return Presence{}, err
	}
	if a.from != id {
		return Presence{}, refuse(refusedTo, "it is node %d, not node %d", a.from, id)
	}
	p := Presence{ID: a.from, Instance: a.instance, Cluster: a.cluster, Founding: a.verdict == refusedFounding}
	if p.Founding {
		p.Agreed, _ = strings.CutPrefix(a.reason, foundingWords)
	}
	return p, nil
}

// accept takes connections until Close.
func (l *Lobby) accept() {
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
			l.wg.Go(func() { l.serve(conn) })
		}
		l.mu.Unlock()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(10 * time.Millisecond) // most likely there are no file descriptors left; that passes
		case full:
			_ = conn.Close()
		}
	}
}

// serve answers one hello.
func (l *Lobby) serve(raw net.Conn) {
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
			return // the other side sees it, and says it
		}
	}
	h, err := readHello(conn)
	if err != nil || !h.isGuest() && l.verify(conn, h.from) != nil {
		return
	}
	a := answer{verdict: refusedFounding, reason: *l.words.Load(), nonce: rand.Uint64(), cluster: l.o.Cluster, from: l.o.ID,
		to: h.from, instance: l.o.Instance}
	if h.isGuest() && l.o.Guest != nil {
		_ = l.o.Guest.serve(context.Background(), conn, h, a) // the other side sees it, and says it
		return
	}
	if _, err := conn.Write(a.append(nil, h.nonce)); err != nil {
		return
	}
	if l.o.Heard != nil && (h.to == l.o.ID || l.o.ID == 0) {
		l.o.Heard(Presence{ID: h.from, Instance: h.instance, Cluster: h.cluster, Addr: reachable(h.addr, conn.RemoteAddr())})
	}
}

// verify checks the certificate of a connection against the node's id.
func (l *Lobby) verify(conn net.Conn, id uint64) error {
	tc, ok := conn.(*tls.Conn)
	if !ok || l.o.VerifyPeer == nil {
		return nil
	}
	if err := l.o.VerifyPeer(id, tc.ConnectionState()); err != nil {
		return refuse(refusedCert, "certificate of node %d: %v", id, err)
	}
	return nil
}

// Close ends all connections and returns when no goroutine uses the listener any more.
func (l *Lobby) Close() error {
	l.mu.Lock()
	l.closing = true
	for conn := range l.conns {
		_ = conn.Close()
	}
	l.mu.Unlock()
	listener, ok := l.o.Listener.(interface{ SetDeadline(time.Time) error })
	if !ok {
		return errors.Join(l.o.Listener.Close(), errors.New("transport: a listener without deadlines ends with its lobby"))
	}
	if err := listener.SetDeadline(time.Unix(1, 0)); err != nil {
		return err
	}
	l.wg.Wait()
	return listener.SetDeadline(time.Time{})
}

func dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}
