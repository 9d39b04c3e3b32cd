package cluster

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestRollingRestart restarts each node in turn with SIGTERM, with writers on all nodes. Every
// write must succeed when retried with its idempotency key, and writes must never stall for long.
func TestRollingRestart(t *testing.T) {
	const longest = 300 * time.Millisecond
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	f := c.StartTraffic("rolling", 9, 500, c.Nodes...)
	// Restart the leader last, so that leadership must pass to a restarted node.
	leader := c.Leader()
	order := append(c.Except(leader), leader)
	for _, p := range order {
		f.AwaitAck(time.Now())
		role := p.Status().Role
		began := time.Now()
		p.Stop()
		stopped := time.Now()
		p.Start()
		c.AwaitReady(p)
		ready := time.Now()
		end := f.AwaitAck(ready).Done
		gap, at := f.LongestGap(began, end)
		t.Logf("node %d, %s: stopped in %v, ready %v later; longest write stall %v, starting at %v", p.ID, role,
			stopped.Sub(began).Round(time.Millisecond), ready.Sub(stopped).Round(time.Millisecond), gap.Round(time.Millisecond),
			at.Round(time.Millisecond))
		e2e.WantWithin(t, "longest time without an acknowledged write", gap, longest)
		e2e.WantWithin(t, "stop", stopped.Sub(began), 10*time.Second)
	}
	f.End()
	acks := f.AcksSince(time.Time{})
	attempts := 0
	for _, a := range acks {
		attempts += a.Attempts
	}
	t.Logf("%d writes acknowledged in %d attempts, the slowest after %v", len(acks), attempts,
		e2e.Quantile(latencies(acks), 1).Round(time.Millisecond))
	f.Verify(t, c.ReplayAll(c.Nodes...))
}
