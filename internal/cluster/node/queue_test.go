package node_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// TestQueueIsBounded checks that writes and reads queue up to their limits while there is no
// leader, and that an empty queue accepts a write of any size.
func TestQueueIsBounded(t *testing.T) {
	const few, bytes = 10, 4 << 10
	c := nodetest.NewCluster(t, 3, func(o *node.Options) { o.MaxQueue, o.MaxQueueBytes = few, bytes })
	n := c.Node(1)
	overloaded := func(p *node.Pending) bool {
		_, err, done := p.Outcome()
		var rejection *nodeapi.Unavailable
		return done && errors.As(err, &rejection) && rejection.Reason == nodeapi.Overloaded
	}
	for i := range 2 * few {
		if rejected := overloaded(n.Driver().Begin(nodetest.Put("key", "value"), time.Time{})); rejected != (i >= few) {
			t.Errorf("write %d with a limit of %d: rejected=%t", i+1, few, rejected)
		}
		if rejected := overloaded(n.Driver().BeginBarrier(time.Time{})); rejected != (i >= few) {
			t.Errorf("read %d with a limit of %d: rejected=%t", i+1, few, rejected)
		}
	}
	n = c.Node(2)
	for i, size := range []int{2 * bytes, 1} {
		if rejected := overloaded(n.Driver().Begin(nodetest.Put("key", strings.Repeat("x", size)), time.Time{})); rejected != (i > 0) {
			t.Errorf("write %d of %d bytes: rejected=%t", i+1, size, rejected)
		}
	}
}
