//go:build upgrade

package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// TestUpgradeAndBack upgrades a cluster from the release in -older, downgrades it, upgrades it
// again and confirms, all under load. A fourth member joins with the current binary and is
// downgraded with the others. `make upgrade` runs it.
func TestUpgradeAndBack(t *testing.T) {
	const writers, perSecond, longest = 100, 2000, 1500 * time.Millisecond
	if *older == "" {
		t.Fatal("set -older to the directory with the previous release's binaries")
	}
	// Each version reads the other's segments and manifests, which must not mention regions until
	// the upgrade is confirmed.
	c := newCluster(t, clusterOptions{env: []string{"SCRIBE_STORAGE_SEAL_BYTES=1MiB", "SCRIBE_HTTP_DRAIN_TIME=200ms"}})
	const region = "SCRIBE_NODE_REGION=north"
	for _, p := range c.nodes {
		p.binDir = *older
	}
	c.startAll()
	c.awaitReady(c.nodes...)
	first := c.nodes[0]
	first.awaitSigned()
	level := first.status().Level
	first.awaitOutput("run an older version", "upgrade")

	f := c.startTraffic("upgrade", writers, 300, c.nodes...)
	f.mu.Lock()
	f.period = time.Second * writers / perSecond
	f.mu.Unlock()
	began := f.awaitAck(time.Now()).done
	reads := f.checkReads()
	restart := func(p *peer, programs string, env ...string) {
		p.stop()
		p.binDir = programs
		p.start(env...)
		c.awaitReady(p)
		f.awaitAck(time.Now().Add(time.Second))
		p.cli(0, "verify", "upgrade/w0/0")
		if got := p.status().Level; got != level {
			t.Fatalf("node %d uses feature level %d before confirmation", p.id, got)
		}
	}

	leader := c.leader()
	for _, p := range c.except(leader) {
		restart(p, "", region)
		for _, asked := range []*peer{p, leader} {
			if why := asked.cli(1, "upgrade", "confirm"); !strings.Contains(why, "older version") {
				t.Errorf("node %d rejected the confirmation with: %s", asked.id, why)
			}
		}
	}
	leader.awaitOutput(fmt.Sprintf("start the new version on node %d.", leader.id), "upgrade")
	restart(leader, "", region)
	c.addJoiner(first).start(region)
	c.awaitMembers(c.nodes, c.nodes...)
	f.setTargets(c.nodes...)
	first.awaitOutput("Next: scribe upgrade confirm", "status")
	first.seal()

	leader = c.leader()
	for _, p := range append([]*peer{leader}, c.except(leader)...) {
		restart(p, *older)
	}
	for _, p := range c.nodes {
		restart(p, "", region)
	}
	first.awaitOutput("Next: scribe upgrade confirm", "upgrade")
	if first.metricOr0("scribe_upgrade_unconfirmed") != 1 {
		t.Error("no metric reports the unconfirmed upgrade")
	}
	c.except(c.leader())[0].cli(0, "upgrade", "confirm")
	first.awaitOutput("nothing to confirm", "upgrade")
	first.awaitOutput(`"region":"north"`, "members", "--json")
	end := f.awaitAck(time.Now()).done
	f.end()

	gap, at := f.longestGap(began, end)
	acks := f.acksSince(began)
	rate := float64(len(acks)) / end.Sub(began).Seconds()
	t.Logf("%d writes, %.0f a second, %d checked reads; longest pause %v, %v into it; slowest write %v", len(acks), rate, reads.Load(),
		gap.Round(time.Millisecond), at.Round(time.Millisecond), quantile(latencies(acks), 1).Round(time.Millisecond))
	if reads.Load() == 0 || *quiet && (gap > longest || rate < 0.98*perSecond) {
		t.Errorf("want reads, %d writes a second, and no pause over %v", perSecond, longest)
	}
	f.verify(t, c.replayAll(c.nodes...))

	for _, p := range c.nodes {
		p.stop()
		p.binDir = *older
		p.start()
		code := p.wait()
		if printed := strings.TrimSpace(p.log.String()); code == 0 || strings.Contains(printed, "\n") || !strings.Contains(printed, "or a newer one") {
			t.Errorf("the older binary exited with status %d on node %d:\n%s", code, p.id, printed)
		}
	}
	t.Log(first.log.String())
}

// checkReads reads from each node in turn until the traffic ends, and counts the responses. Each
// read must return the value of a previously acknowledged write, either the newest or a random one.
func (f *traffic) checkReads() *atomic.Int64 {
	var count atomic.Int64
	client := newHTTPClient(f.c.t)
	f.running.Go(func() {
		for turn := 0; ; turn++ {
			select {
			case <-f.stop:
				return
			case <-time.After(2 * time.Millisecond):
			}
			f.mu.Lock()
			w := f.acks[min(rand.IntN(2*len(f.acks)), len(f.acks)-1)]
			f.mu.Unlock()
			switch a, v, err := f.target(turn).attempt(client, waitTimeout, "GET", "/v1/kv/"+url.PathEscape(w.key), nil); {
			case v == definite && a.status == 200 && string(a.body) == w.value:
				count.Add(1)
			case v == definite || v == malformed:
				f.c.t.Errorf("%s: status %d: %.300s (%v)", a.what, a.status, a.body, err)
				return
			}
		}
	})
	return &count
}
