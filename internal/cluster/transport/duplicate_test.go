package transport

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// Whichever connects first, a peer keeps the node at the listed address and reports the copy.
func TestCopyIsNotFollowed(t *testing.T) {
	for _, copyFirst := range []bool{false, true} {
		reports := make(chan string, 1024)
		quick := func(o *Options) {
			o.Keepalive, o.OnCopy = 100*time.Millisecond, func(addr string) { reports <- addr }
		}
		deaf := func(o *Options) { quick(o); o.Handler = nil } // so that it connects only after SetPeers
		peer, original, copied := start(t, 1, quick), start(t, 2, deaf), start(t, 2, deaf)
		members := []raft.Member{{ID: 1, RaftAddr: peer.Addr().String()}, {ID: 2, RaftAddr: original.Addr().String()}}
		peer.SetPeers(members)
		first, second := original, copied
		if copyFirst {
			first, second = copied, original
		}
		first.SetPeers(members)
		first.Send(heartbeat(2, 1, 7))
		peer.inbox.next(t)
		second.SetPeers(members)
		select {
		case addr := <-reports:
			if addr != original.Addr().String() {
				t.Errorf("copy first %v: the original was rejected in favor of %s", copyFirst, addr)
			}
		case <-time.After(10 * time.Second):
			t.Fatalf("copy first %v: the copy was not reported", copyFirst)
		}
		closeAll(peer, original, copied)
	}
}
