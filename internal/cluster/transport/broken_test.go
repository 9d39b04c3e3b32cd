package transport

import (
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestBrokenIsReported checks that Broken is called when a message connection closes in either
// direction, but not for a bulk connection.
func TestBrokenIsReported(t *testing.T) {
	var notifications atomic.Int64
	a := start(t, 1, func(o *Options) {
		o.Broken = func(peer uint64) {
			if peer != 2 {
				t.Errorf("a connection with node %d broke", peer)
			}
			notifications.Add(1)
		}
	})
	p := join(t, a, 2, Bulk)
	_ = p.Close()
	testkit.Await(t, "the bulk connection is gone", func() bool { return len(a.Peers()) == 0 })
	if n := notifications.Load(); n != 0 {
		t.Fatalf("got %d notifications for a bulk connection", n)
	}
	p = join(t, a, 2, Messages)
	_ = p.Close()
	testkit.Await(t, "the closed inbound connection is reported", func() bool { return notifications.Load() == 1 })

	b := start(t, 2, nil)
	introduce(a, b)
	testkit.Await(t, "they are connected", func() bool {
		st := a.Peers()[0]
		return st.Connected && st.Bulk && st.Inbound == len(classes)
	})
	before := notifications.Load()
	closeAll(b)
	testkit.Await(t, "both directions are reported", func() bool { return notifications.Load() >= before+2 })
}
