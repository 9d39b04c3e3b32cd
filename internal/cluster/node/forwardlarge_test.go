package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// TestSmallForwardsOvertakeALargeOne: a large write that is long on its way to the leader is taken in there, however many
// small ones came first, and once only if it comes twice.
func TestSmallForwardsOvertakeALargeOne(t *testing.T) {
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
	w := told{"large", through.Begin(put("large", string(make([]byte, raft.LargeBytes))), c.now.Add(10*time.Second))}
	c.settle()
	if late.request == nil {
		t.Fatal("the large write was not forwarded")
	}
	for i := range dedupWindowSize + 1 {
		c.begin(through, fmt.Sprint("small ", i))
		c.settle()
	}
	c.lost = nil
	c.wire = append(c.wire, late, late)
	c.settle()
	if _, err := c.outcome(w.p); err != nil {
		t.Fatal(err)
	}
	c.judge([]told{w})
}

// TestLargeForwardWaitsForRoom: as long as the way to the leader is full a large write is encoded once a tick, however often
// the raft loop turns, and into the same memory. Then it goes.
func TestLargeForwardWaitsForRoom(t *testing.T) {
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
	w := told{"large", through.Begin(put("large", string(make([]byte, raft.LargeBytes))), c.now.Add(10*time.Second))}
	for tick := 1; tick <= 5; tick++ {
		for i := range 20 {
			through.BeginBarrier(c.now.Add(time.Second)) // gives the loop something to do
			c.settle()
			if len(tries) != tick || tries[0] != tries[tick-1] {
				t.Fatalf("in tick %d, after %d turns or more, the write was encoded %d times, into the memory %v", tick, i, len(tries),
					tries)
			}
		}
		c.tick(1)
	}
	c.full = nil
	c.tick(1)
	if _, err := c.outcome(w.p); err != nil {
		t.Fatal(err)
	}
	if c.settle(); through.loop.forwarder.buffer != nil {
		t.Error("memory is kept for a write that went")
	}
	c.judge([]told{w})
}
