package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// TestSmallForwardsOvertakeLargeOne checks that the leader accepts a delayed large write however
// many small ones overtook it, and only once if it arrives twice.
func TestSmallForwardsOvertakeLargeOne(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, through := c.leader(), c.follower()
	c.mustWrite(lead, "before", "")
	var late packet
	c.lost = func(p packet) bool {
		if !isForward(p) || len(p.request) < raft.LargeBytes {
			return false
		}
		late = p
		return true
	}
	w := trackedWrite{"large", through.Driver().Begin(put("large", string(make([]byte, raft.LargeBytes))), c.now.Add(10*time.Second))}
	c.settle()
	if late.request == nil {
		t.Fatal("the large write was not forwarded")
	}
	for i := range dedupWindowSize + 1 {
		c.beginWrite(through, fmt.Sprint("small ", i))
		c.settle()
	}
	c.lost = nil
	c.wire = append(c.wire, late, late)
	c.settle()
	if _, err := c.awaitOutcome(w.p); err != nil {
		t.Fatal(err)
	}
	c.checkWrites([]trackedWrite{w})
}

// TestLargeForwardWaitsForCapacity checks that while the connection is full, a large write is
// encoded only once per tick, always into the same buffer, and that it is sent afterwards.
func TestLargeForwardWaitsForCapacity(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, through := c.leader(), c.follower()
	c.mustWrite(lead, "before", "")
	var tries []*byte
	c.full = func(p packet) bool {
		if !isForward(p) || len(p.request) < raft.LargeBytes {
			return false
		}
		tries = append(tries, &p.request[0])
		return true
	}
	w := trackedWrite{"large", through.Driver().Begin(put("large", string(make([]byte, raft.LargeBytes))), c.now.Add(10*time.Second))}
	for tick := 1; tick <= 5; tick++ {
		for i := range 20 {
			through.Driver().BeginBarrier(c.now.Add(time.Second)) // make the loop run a turn
			c.settle()
			if len(tries) != tick || tries[0] != tries[tick-1] {
				t.Fatalf("tick %d, after at least %d turns: the write was encoded %d times, into buffers %v", tick, i, len(tries),
					tries)
			}
		}
		c.tick(1)
	}
	c.full = nil
	c.tick(1)
	if _, err := c.awaitOutcome(w.p); err != nil {
		t.Fatal(err)
	}
	if c.settle(); through.loop.forwarder.buffer != nil {
		t.Error("the buffer was kept after the write was sent")
	}
	c.checkWrites([]trackedWrite{w})
}
