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
