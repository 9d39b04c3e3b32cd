package transport

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

// TestSilentPeerIsRedialed checks that a peer that reads everything but sends no pongs is
// disconnected and redialed.
func TestSilentPeerIsRedialed(t *testing.T) {
	l := listen(t)
	defer func() { _ = l.Close() }()
	a := start(t, 1, func(o *Options) { o.Keepalive, o.IdleTimeout = 5*time.Millisecond, 100*time.Millisecond })
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: l.Addr().String()}})
	var first []*rawPeer
	for range classes {
		p, _ := welcomeRaw(t, l, 2)
		first = append(first, p)
	}
	for _, p := range first {
		p.awaitEnd(t)
	}
	for range classes {
		_, _ = welcomeRaw(t, l, 2)
	}
}

// TestSilentSenderIsDropped checks that an inbound connection is closed if it sends nothing or
// stalls mid-frame.
func TestSilentSenderIsDropped(t *testing.T) {
	n := start(t, 1, func(o *Options) { o.Keepalive, o.IdleTimeout = 5*time.Millisecond, 60*time.Millisecond })
	p := join(t, n, 2, Messages)
	p.awaitEnd(t)
	p = join(t, n, 2, Messages)
	b := encode(t, p.out, frame{kindRequest, make([]byte, 1000)})
	if _, err := p.Write(b[:500]); err != nil {
		t.Fatal(err)
	}
	p.awaitEnd(t)
	testkit.Await(t, "its peer is gone with it", func() bool { return len(n.Peers()) == 0 })
	if len(n.inbox) > 0 {
		t.Error("half a frame was delivered")
	}
}

// TestIdleConnectionsStayOpen checks that keepalives hold idle connections open for many idle
// timeouts.
func TestIdleConnectionsStayOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle := func(o *Options) {
			o.Keepalive, o.IdleTimeout = 2*time.Millisecond, 400*time.Millisecond
		}
		a, b := startOverPipes(t, idle)
		up := func(n *testNode) bool { st := n.Peers()[0]; return st.Connected && st.Bulk && st.Inbound == 3 }
		testkit.Await(t, "all six are up", func() bool { return up(a) && up(b) })
		testkit.Await(t, "several idle timeouts have passed", func() bool { return a.Peers()[0].SentBytes > 2*500*frameHeader })
		for _, n := range []*testNode{a, b} {
			for _, s := range n.peerTable()[3-n.id].streams {
				if got := s.connects.Load(); got != 1 {
					t.Errorf("node %d connected %d times for %s", n.id, got, s.class)
				}
			}
		}
	})
}

// TestRestartedPeerIsReachedImmediately uses a one-hour backoff, so only the peer's own hello can
// trigger the dial.
func TestRestartedPeerIsReachedImmediately(t *testing.T) {
	slow := func(o *Options) { o.BackoffMin, o.BackoffMax = time.Hour, time.Hour }
	a := start(t, 1, slow)
	l := listen(t)
	addr := l.Addr().String()
	b := start(t, 2, func(o *Options) { slow(o); o.Listener = l })
	introduce(a, b)
	testkit.Await(t, "they are connected", func() bool { return a.Peers()[0].Connected && a.Peers()[0].Bulk })
	_ = b.Close()
	testkit.Await(t, "the peer is found gone", func() bool { return !a.Peers()[0].Connected && !a.Peers()[0].Bulk })

	l = listenAt(t, addr)
	b = start(t, 2, func(o *Options) { slow(o); o.Listener = l })
	introduce(a, b)
	began := time.Now()
	testkit.Await(t, "it is connected again", func() bool { return a.Peers()[0].Connected && a.Peers()[0].Bulk })
	t.Logf("reached after %v", time.Since(began))
}

// TestUnreachablePeer checks that frames for an unreachable peer are rejected, so that nothing
// stale is sent when it returns.
func TestUnreachablePeer(t *testing.T) {
	down := make(chan struct{}, 100)
	var up chan struct{}
	a := start(t, 1, func(o *Options) {
		o.BackoffMin, o.BackoffMax = time.Millisecond, time.Millisecond
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			select {
			case <-up:
				var d net.Dialer
				return d.DialContext(ctx, "tcp", addr)
			case down <- struct{}{}:
			default:
			}
			return nil, errors.New("no route")
		}
		up = make(chan struct{})
	})
	b := start(t, 2, nil)
	if a.SendRequest(2, nil) {
		t.Fatal("sent to a node that is not a peer")
	}
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: b.Addr().String()}})
	testkit.Await(t, "the peer is down", func() bool { return !a.SendRequest(2, []byte("old")) && !a.SendBulk(2, []byte("old")) })
	a.Send(heartbeat(1, 2, 1))
	if st := a.Peers()[0]; st.QueuedFrames > 0 || !strings.Contains(st.LastError, "no route") || st.DroppedFrames < 3 {
		t.Errorf("status %+v", st)
	}
	<-down
	close(up)
	testkit.Await(t, "the peer is up", func() bool { return a.SendRequest(2, []byte("new")) })
	if g := b.inbox.next(t); string(g.payload) != "new" {
		t.Errorf("got %+v", g)
	}
}

// TestReplyToUnknownNode checks that an unlisted node can receive replies only while it is
// connected.
func TestReplyToUnknownNode(t *testing.T) {
	a, b := start(t, 1, nil), start(t, 2, nil)
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: b.Addr().String()}})
	a.Send(heartbeat(1, 2, 1))
	if g := b.inbox.next(t); g.from != 1 {
		t.Fatalf("got %+v", g)
	}
	b.Send(heartbeat(2, 1, 2))
	if g := a.inbox.next(t); g.from != 2 || g.message.Context != 2 {
		t.Fatalf("got %+v", g)
	}
	b.SetPeers(nil) // does not affect a connected node
	if !b.SendRequest(1, []byte("answer")) {
		t.Fatal("cannot respond to a connected node")
	}
	a.inbox.next(t)
	a.SetPeers(nil)
	testkit.Await(t, "the nodes have forgotten each other", func() bool { return len(b.Peers())+len(a.Peers()) == 0 })
	if b.SendRequest(1, nil) {
		t.Error("sent to a node that is gone")
	}
}

// TestUnlistedPeersAreBounded checks the limit on unlisted peers, and that members are always
// admitted.
func TestUnlistedPeersAreBounded(t *testing.T) {
	n := start(t, 1, func(o *Options) { o.Dial = func(context.Context, string) (net.Conn, error) { return nil, errCut } })
	for id := uint64(2); id < 2+maxUnlisted; id++ {
		join(t, n, id, Messages)
	}
	say := hello{class: Messages, cluster: testCluster, from: 1000, to: 1}
	p, err := greet(t, dialRaw(t, n.Addr().String()), say)
	if err != nil || p.gotReply.verdict != rejectedFull {
		t.Fatalf("%+v, %v", p, err)
	}
	n.SetPeers([]raft.Member{{ID: 1000}})
	join(t, n, 1000, Messages)
}

// TestMovedPeerIsFound checks that a member is reached at its advertised address if the one from
// SetPeers is stale.
func TestMovedPeerIsFound(t *testing.T) {
	gone := listen(t)
	_ = gone.Close()
	a := start(t, 1, func(o *Options) { o.BackoffMin, o.BackoffMax = time.Hour, time.Hour })
	b := start(t, 2, nil)
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: gone.Addr().String()}})
	testkit.Await(t, "the old address fails", func() bool { return a.Peers()[0].LastError != "" })
	b.SetPeers([]raft.Member{{ID: 1, RaftAddr: a.Addr().String()}})
	testkit.Await(t, "the new one is found", func() bool { return a.Peers()[0].Connected && a.Peers()[0].Bulk })
}

// TestNewAddressIsDialed checks that SetPeers with a new address interrupts the backoff.
func TestNewAddressIsDialed(t *testing.T) {
	a := start(t, 1, func(o *Options) { o.BackoffMin, o.BackoffMax = time.Hour, time.Hour })
	b := start(t, 2, nil)
	a.SetPeers([]raft.Member{{ID: 2}})
	testkit.Await(t, "no address is known", func() bool { return a.Peers()[0].LastError != "" })
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: b.Addr().String()}})
	testkit.Await(t, "it is connected", func() bool { return a.Peers()[0].Connected && a.Peers()[0].Bulk })
}

func TestReachable(t *testing.T) {
	remote := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 7), Port: 51234}
	for addr, want := range map[string]string{
		"10.0.0.1:9001":    "10.0.0.1:9001",
		"node-2:9001":      "node-2:9001",
		"0.0.0.0:9001":     "10.0.0.7:9001",
		"[::]:9001":        "10.0.0.7:9001",
		":9001":            "10.0.0.7:9001",
		"[fe80::1%e]:9001": "[fe80::1%e]:9001",
		"":                 "",
		"nonsense":         "nonsense",
	} {
		if got := resolveAdvertised(addr, remote); got != want {
			t.Errorf("%q from %v: %q, want %q", addr, remote, got, want)
		}
	}
}

// TestMembersForgetEachOther checks that two members that remove each other disconnect, and that a
// member receives replies while it still lists the other.
func TestMembersForgetEachOther(t *testing.T) {
	a, b := start(t, 1, nil), start(t, 2, nil)
	introduce(a, b)
	all := func(n *testNode) bool {
		s := n.Peers()
		return len(s) == 1 && s[0].Connected && s[0].Bulk && s[0].Inbound == len(classes)
	}
	testkit.Await(t, "they are connected", func() bool { return all(a) && all(b) })
	a.SetPeers(nil)
	testkit.Await(t, "the other side learns that it is not a member", func() bool { return b.Peers()[0].Inbound == 0 })
	if !a.SendRequest(2, []byte("answer")) {
		t.Fatal("cannot reply to a node that lists this one")
	}
	b.inbox.next(t)
	introduce(a, b)
	testkit.Await(t, "it is a member again", func() bool { return all(a) && all(b) })
	a.SetPeers(nil)
	b.SetPeers(nil)
	testkit.Await(t, "they have forgotten each other", func() bool { return len(a.Peers())+len(b.Peers()) == 0 })
}
