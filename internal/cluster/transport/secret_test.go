package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

// A tap is a proxy in front of a node that records its inbound traffic and can cut its connections.
type tap struct {
	listener net.Listener
	mu       sync.Mutex
	seen     bytes.Buffer
	conns    []net.Conn
	closed   bool
}

func newTap(t *testing.T, to string) *tap {
	t.Helper()
	p := &tap{listener: listen(t)}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := p.listener.Accept()
			if err != nil {
				return
			}
			next, err := net.Dial("tcp", to)
			if err != nil {
				conn.Close()
				continue
			}
			p.mu.Lock()
			p.conns = append(p.conns, conn, next)
			if p.closed {
				conn.Close()
				next.Close()
			}
			p.mu.Unlock()
			wg.Go(func() { _, _ = io.Copy(next, io.TeeReader(conn, p)); next.Close() })
			wg.Go(func() { _, _ = io.Copy(conn, next); conn.Close() })
		}
	})
	t.Cleanup(func() {
		p.mu.Lock()
		p.closed = true
		p.mu.Unlock()
		p.listener.Close()
		p.cut()
		wg.Wait()
	})
	return p
}

func (p *tap) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen.Write(b)
}

func (p *tap) cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
}

func (p *tap) saw(text string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return bytes.Contains(p.seen.Bytes(), []byte(text))
}

const secretText = "PRIVATE+KEY+the ledger's"

// TestSecretsOverMutualTLS checks that a secret arrives encrypted over mutual TLS.
func TestSecretsOverMutualTLS(t *testing.T) {
	ca := newAuthority(t)
	secure := func(id uint64) func(*Options) {
		return func(o *Options) { o.TLS, o.VerifyPeer = ca.config(t, id), verifyName }
	}
	a, b := start(t, 1, secure(1)), start(t, 2, secure(2))
	line := newTap(t, b.Addr().String())
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: line.listener.Addr().String()}})
	testkit.Await(t, "it is sent", func() bool { return a.SendSecret(2, []byte(secretText)) })
	if g := b.inbox.next(t); g.from != 1 || g.kind != kindSecret || string(g.payload) != secretText {
		t.Fatalf("got %+v", g)
	}
	if line.saw(secretText) {
		t.Error("the secret is readable on the wire")
	}
	if a.SendSecret(4, []byte(secretText)) || a.SendSecret(2, make([]byte, MaxSecretBytes+1)) {
		t.Error("a secret was accepted for an unknown peer, or despite its size")
	}
}

// queueSecret queues a secret as if a mutual TLS connection had existed at the time.
func (n *testNode) queueSecret(to uint64) {
	n.peerTable()[to].stream(Messages).send(item{kind: kindSecret, size: len(secretText) + frameHeader, payload: []byte(secretText)})
}

// TestSecretsStayOffOtherConnections checks that a connection without full mutual TLS carries
// ordinary frames but no secrets.
func TestSecretsStayOffOtherConnections(t *testing.T) {
	ca := newAuthority(t)
	for name, change := range map[string]func(o *Options, id uint64){
		"plain": func(*Options, uint64) {},
		"no client certificate is required": func(o *Options, id uint64) {
			o.TLS, o.VerifyPeer = ca.config(t, id), func(uint64, tls.ConnectionState) error { return nil }
			o.TLS.ClientAuth = tls.NoClientCert
		},
		"a certificate is not compared with the id": func(o *Options, id uint64) { o.TLS = ca.config(t, id) },
	} {
		t.Run(name, func(t *testing.T) {
			reg := prometheus.NewRegistry()
			a := start(t, 1, func(o *Options) { change(o, 1); o.Registerer = reg })
			b := start(t, 2, func(o *Options) { change(o, 2) })
			line := newTap(t, b.Addr().String())
			a.SetPeers([]raft.Member{{ID: 2, RaftAddr: line.listener.Addr().String()}})
			a.queueSecret(2)
			a.SendRequest(2, []byte("no secret"))
			if g := b.inbox.next(t); string(g.payload) != "no secret" {
				t.Fatalf("got %+v", g)
			}
			if a.SendSecret(2, []byte(secretText)) {
				t.Error("the message is reported as sent")
			}
			if got := metric(t, reg, "dropped_frames_total", "peer=2", "class=messages", "reason=plain"); got != 2 {
				t.Errorf("%v are dropped", got)
			}
			if line.saw(secretText) {
				t.Error("the secret was sent")
			}
			testkit.Await(t, "nothing counts as waiting", func() bool {
				_, bytes := a.peerTable()[2].stream(Messages).queue.load()
				return bytes == 0
			})
		})
	}
}

// TestSecretsOverAChangingConnection has a peer use TLS on one connection but not the next, as with
// cluster.tls = "accept". A secret queued for the first must not be sent on the second.
func TestSecretsOverAChangingConnection(t *testing.T) {
	ca := newAuthority(t)
	var plain atomic.Bool
	config := ca.config(t, 1)
	config.ServerName = "127.0.0.1"
	a := start(t, 1, func(o *Options) {
		o.VerifyPeer = verifyName
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial.TCP(ctx, addr)
			if err != nil || plain.Load() {
				return conn, err
			}
			return tls.Client(conn, config), nil
		}
	})
	b := start(t, 2, func(o *Options) {
		o.VerifyPeer = verifyName
		server := ca.config(t, 2)
		o.Secure = func(ctx context.Context, conn net.Conn) (net.Conn, error) {
			if plain.Load() {
				return conn, nil
			}
			secure := tls.Server(conn, server)
			return secure, secure.HandshakeContext(ctx)
		}
	})
	line := newTap(t, b.Addr().String())
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: line.listener.Addr().String()}})
	testkit.Await(t, "all are connected", func() bool {
		return a.Peers()[0].Connected && a.Peers()[0].Bulk && a.peerTable()[2].stream(Entries).isConnected()
	})
	plain.Store(true)
	line.cut()
	testkit.Await(t, "they are connected without TLS", func() bool {
		a.SendSecret(2, []byte(secretText))
		a.queueSecret(2)
		a.SendRequest(2, []byte("no secret"))
		select {
		case g := <-b.inbox:
			if string(g.payload) != "no secret" {
				t.Errorf("got %+v", g)
			}
			return true
		default:
			return false
		}
	})
	if line.saw(secretText) {
		t.Error("the secret was sent")
	}
}
