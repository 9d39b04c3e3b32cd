package e2e

import (
	"testing"
	"time"
)

// TestRollingRestart restarts each node in turn with SIGTERM, with writers on all nodes. Every
// write must succeed when retried with its idempotency key, and writes must never stall for long.
func TestRollingRestart(t *testing.T) {
	const longest = 300 * time.Millisecond
	c := formCluster(t, clusterOptions{})
	f := c.startTraffic("rolling", 9, 500, c.nodes...)
	// Restart the leader last, so that leadership must pass to a restarted node.
	leader := c.leader()
	order := append(c.except(leader), leader)
	for _, p := range order {
		f.awaitAck(time.Now())
		role := p.status().Role
		began := time.Now()
		p.stop()
		stopped := time.Now()
		p.start()
		c.awaitReady(p)
		ready := time.Now()
		end := f.awaitAck(ready).done
		gap, at := f.longestGap(began, end)
		t.Logf("node %d, %s: stopped in %v, ready %v later; longest write stall %v, starting at %v", p.id, role,
			stopped.Sub(began).Round(time.Millisecond), ready.Sub(stopped).Round(time.Millisecond), gap.Round(time.Millisecond),
			at.Round(time.Millisecond))
		wantWithin(t, "longest time without an acknowledged write", gap, longest)
		wantWithin(t, "stop", stopped.Sub(began), 10*time.Second)
	}
	f.end()
	acks := f.acksSince(time.Time{})
	attempts := 0
	for _, a := range acks {
		attempts += a.attempts
	}
	t.Logf("%d writes acknowledged in %d attempts, the slowest after %v", len(acks), attempts,
		quantile(latencies(acks), 1).Round(time.Millisecond))
	f.verify(t, c.replayAll(c.nodes...))
}
