package node_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/raft"
)

// TestSmallForwardsOvertakeLargeOne checks that the leader accepts a delayed large write however
// many small ones overtook it, and only once if it arrives twice.
func TestSmallForwardsOvertakeLargeOne(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead, through := c.Leader(), c.Follower()
	c.MustWrite(lead, "before", "")
	var late nodetest.Packet
	c.Lost = func(p nodetest.Packet) bool {
		if !isForward(p) || len(p.Request) < raft.LargeBytes {
			return false
		}
		late = p
		return true
	}
	w := trackedWrite{"large", through.Driver().Begin(nodetest.Put("large", string(make([]byte, raft.LargeBytes))), c.Now.Add(10*time.Second))}
	c.Settle()
	if late.Request == nil {
		t.Fatal("the large write was not forwarded")
	}
	for i := range node.DedupWindowSize + 1 {
		beginWrite(c, through, fmt.Sprint("small ", i))
		c.Settle()
	}
	c.Lost = nil
	c.Wire = append(c.Wire, late, late)
	c.Settle()
	if _, err := c.AwaitOutcome(w.p); err != nil {
		t.Fatal(err)
	}
	checkWrites(c, []trackedWrite{w})
}

// TestLargeForwardWaitsForCapacity checks that while the connection is full, a large write is
// encoded only once per tick, always into the same buffer, and that it is sent afterwards.
func TestLargeForwardWaitsForCapacity(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead, through := c.Leader(), c.Follower()
	c.MustWrite(lead, "before", "")
	var tries []*byte
	c.Full = func(p nodetest.Packet) bool {
		if !isForward(p) || len(p.Request) < raft.LargeBytes {
			return false
		}
		tries = append(tries, &p.Request[0])
		return true
	}
	w := trackedWrite{"large", through.Driver().Begin(nodetest.Put("large", string(make([]byte, raft.LargeBytes))), c.Now.Add(10*time.Second))}
	for tick := 1; tick <= 5; tick++ {
		for i := range 20 {
			through.Driver().BeginBarrier(c.Now.Add(time.Second)) // make the loop run a turn
			c.Settle()
			if len(tries) != tick || tries[0] != tries[tick-1] {
				t.Fatalf("tick %d, after at least %d turns: the write was encoded %d times, into buffers %v", tick, i, len(tries),
					tries)
			}
		}
		c.Tick(1)
	}
	c.Full = nil
	c.Tick(1)
	if _, err := c.AwaitOutcome(w.p); err != nil {
		t.Fatal(err)
	}
	if c.Settle(); through.HasForwardBuffer() {
		t.Error("the buffer was kept after the write was sent")
	}
	checkWrites(c, []trackedWrite{w})
}
