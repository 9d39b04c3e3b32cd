//go:build upgrade

package cluster

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestUpgradeAndBack upgrades a cluster from the release in -older, downgrades it and upgrades it
// again, all under load. A fourth member joins with the current binary and is
// downgraded with the others. `make upgrade` runs it.
func TestUpgradeAndBack(t *testing.T) {
	const writers, perSecond, longest = 100, 2000, 1500 * time.Millisecond
	if *e2e.Older == "" {
		t.Fatal("set -older to the directory with the previous release's binaries")
	}
	// Each version reads the other's segments and manifests.
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_STORAGE_SEAL_BYTES=1MiB", "SCRIBE_HTTP_DRAIN_TIME=200ms"}})
	const region = "SCRIBE_NODE_REGION=north"
	for _, p := range c.Nodes {
		p.BinDir = *e2e.Older
	}
	c.StartAll()
	c.AwaitReady(c.Nodes...)
	first := c.Nodes[0]
	first.AwaitSigned()
	level := first.Status().Level
	awaitOutput(first, fmt.Sprint("feature level ", level), "upgrade")

	f := c.StartTraffic("upgrade", writers, 300, c.Nodes...)
	f.Mu.Lock()
	f.Period = time.Second * writers / perSecond
	f.Mu.Unlock()
	began := f.AwaitAck(time.Now()).Done
	reads := checkReads(f)
	restart := func(p *e2e.Peer, programs string, env ...string) {
		p.Stop()
		p.BinDir = programs
		p.Start(env...)
		c.AwaitReady(p)
		f.AwaitAck(time.Now().Add(time.Second))
		p.CLI(0, "verify", "upgrade/w0/0")
		if got := p.Status().Level; got != level {
			t.Fatalf("node %d uses feature level %d before confirmation", p.ID, got)
		}
	}

	leader := c.Leader()
	for _, p := range append(c.Except(leader), leader) {
		restart(p, "", region)
	}
	c.AddJoiner(first).Start(region)
	c.AwaitMembers(c.Nodes, c.Nodes...)
	f.SetTargets(c.Nodes...)
	first.Seal()

	leader = c.Leader()
	for _, p := range append([]*e2e.Peer{leader}, c.Except(leader)...) {
		restart(p, *e2e.Older)
	}
	for _, p := range c.Nodes {
		restart(p, "", region)
	}
	c.Except(c.Leader())[0].CLI(0, "upgrade", "confirm")
	awaitOutput(first, "nothing to confirm", "upgrade")
	awaitOutput(first, `"region":"north"`, "members", "--json")
	end := f.AwaitAck(time.Now()).Done
	f.End()

	gap, at := f.LongestGap(began, end)
	acks := f.AcksSince(began)
	rate := float64(len(acks)) / end.Sub(began).Seconds()
	t.Logf("%d writes, %.0f a second, %d checked reads; longest pause %v, %v into it; slowest write %v", len(acks), rate, reads.Load(),
		gap.Round(time.Millisecond), at.Round(time.Millisecond), e2e.Quantile(latencies(acks), 1).Round(time.Millisecond))
	if reads.Load() == 0 || *e2e.Quiet && (gap > longest || rate < 0.98*perSecond) {
		t.Errorf("want reads, %d writes a second, and no pause over %v", perSecond, longest)
	}
	f.Verify(t, c.ReplayAll(c.Nodes...))
}

// checkReads reads from each node in turn until the traffic ends, and counts the responses. Each
// read must return the value of a previously acknowledged write, either the newest or a random one.
func checkReads(f *e2e.Traffic) *atomic.Int64 {
	var count atomic.Int64
	client := e2e.NewHTTPClient(f.C.T)
	f.Running.Go(func() {
		for turn := 0; ; turn++ {
			select {
			case <-f.Stop:
				return
			case <-time.After(2 * time.Millisecond):
			}
			f.Mu.Lock()
			w := f.Acks[min(rand.IntN(2*len(f.Acks)), len(f.Acks)-1)]
			f.Mu.Unlock()
			switch a, v, err := f.Target(turn).Attempt(client, e2e.WaitTimeout, "GET", "/v1/kv/"+url.PathEscape(w.Key), nil); {
			case v == e2e.Definite && a.Status == 200 && string(a.Body) == w.Value:
				count.Add(1)
			case v == e2e.Definite || v == e2e.Malformed:
				f.C.T.Errorf("%s: status %d: %.300s (%v)", a.What, a.Status, a.Body, err)
				return
			}
		}
	})
	return &count
}
