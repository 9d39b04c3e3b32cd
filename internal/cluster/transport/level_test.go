package transport

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

// TestPeersReportTheirLevel checks that a node learns each peer's feature level, and learns it
// again after the peer is downgraded.
func TestPeersReportTheirLevel(t *testing.T) {
	newer := start(t, 1, func(o *Options) { o.Level = 7 })
	older := start(t, 2, nil)
	if _, known := newer.PeerLevel(2); known {
		t.Fatal("got a level for a node that is not a peer")
	}
	introduce(newer, older)
	knows := func(n *testNode, peer uint64, want uint16) func() bool {
		return func() bool { l, known := n.PeerLevel(peer); return known && l == want }
	}
	testkit.Await(t, "the newer node knows the older one's level", knows(newer, 2, 0))
	testkit.Await(t, "the older node knows the newer one's level", knows(older, 1, 7))

	addr := newer.Addr().String()
	closeAll(newer)
	downgraded := start(t, 1, func(o *Options) { o.Listener, o.Level = listenAt(t, addr), 3 })
	downgraded.SetPeers([]raft.Member{{ID: 2, RaftAddr: older.Addr().String()}})
	testkit.Await(t, "the older node knows that the newer one was replaced", knows(older, 1, 3))
}

// TestPeerBelowMinLevelGetsOnlyCalls also checks that the peer gets frames once it is upgraded.
func TestPeerBelowMinLevelGetsOnlyCalls(t *testing.T) {
	const minLevel = 10
	a := start(t, 1, func(o *Options) { o.Level, o.MinLevel = minLevel, minLevel })
	older := start(t, 2, func(o *Options) { o.Level, o.Handler = minLevel-1, echoer{} })
	introduce(a, older)
	testkit.Await(t, "the level is known", func() bool {
		level, known := a.PeerLevel(2)
		return known && level == minLevel-1
	})
	a.SendRequest(2, []byte("too new"))
	addr, reply := older.Addr().String(), make(chan []byte, 1)
	a.Call(2, addr, []byte("fence"), func(b []byte) { reply <- b })
	if got := <-reply; string(got) != "fence" {
		t.Errorf("the call returned %q", got)
	}
	if peer := a.Peers()[0]; peer.Connected || peer.SentBytes > 0 {
		t.Errorf("frames are sent to the older peer: %+v", peer)
	}

	closeAll(older)
	upgraded := start(t, 2, func(o *Options) { o.Listener, o.Level = listenAt(t, addr), minLevel })
	testkit.Await(t, "they are connected", connected(a, 2, Messages))
	a.SendRequest(2, []byte("welcome"))
	upgraded.inbox.next(t)
}
