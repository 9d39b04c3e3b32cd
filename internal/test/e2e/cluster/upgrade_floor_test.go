//go:build upgrade

package cluster

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// These tests start from the release in -older, which must be below the floor. `make upgrade` runs them.

var bridge = flag.String("bridge", "", "directory with the binaries of 0.9.0, which replicate both to -older and to the current ones")

const currentRelease = "" // as a value of Peer.BinDir

// A floorCluster is a cluster under load, one of whose members has tried the current release too early.
type floorCluster struct {
	*e2e.Cluster
	traffic *e2e.Traffic
	early   *e2e.Peer
	level   int // of the older release
}

func startWithEarlyMember(t *testing.T) *floorCluster {
	if *e2e.Older == "" || *bridge == "" {
		t.Fatal("set -older and -bridge")
	}
	c := &floorCluster{Cluster: e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles(), BinDir: *e2e.Older})}
	c.Nodes[0].AwaitSigned()
	c.level = c.Nodes[0].Status().Level
	c.traffic = c.StartTraffic("floor", 6, 300, c.Nodes...)
	c.early = c.Except(c.Leader())[0]
	c.tryEarly("runs a release that supports only level")
	return c
}

// tryEarly starts the current release on the early member, which must not serve, and must name the
// cause and both remedies. The other members keep serving.
func (c *floorCluster) tryEarly(cause string) {
	c.T.Helper()
	c.early.Stop()
	c.early.BinDir = currentRelease
	c.early.Start()
	logged := c.early.AwaitLine(cause)
	c.traffic.AwaitAck(time.Now().Add(time.Second))
	rejection := func(method, path string) string {
		response, err := c.early.Try(e2e.PlainClient(), method, path, nil)
		testkit.NoError(c.T, err)
		return string(response.WantStatus(503).Body)
	}
	for _, text := range []string{logged, rejection("GET", "/readyz"), rejection("GET", "/v1/kv/k"), rejection("PUT", "/v1/kv/k")} {
		if !strings.Contains(text, "0.9.0 and run scribe upgrade confirm") || !strings.Contains(text, "stop all members") {
			c.T.Errorf("a remedy is missing: %s", text)
		}
	}
}

func (c *floorCluster) restart(programs string, nodes ...*e2e.Peer) {
	c.T.Helper()
	for _, p := range nodes {
		p.Stop()
		p.BinDir = programs
		p.Start()
		c.AwaitReady(p)
		c.traffic.AwaitAck(time.Now())
	}
}

func (c *floorCluster) wantLevel(want int) {
	c.T.Helper()
	for _, p := range c.Nodes {
		if got := p.Status().Level; got != want {
			c.T.Fatalf("node %d is at feature level %d, want %d", p.ID, got, want)
		}
	}
}

// wantNothingLost ends the load, and checks the cluster at the floor.
func (c *floorCluster) wantNothingLost(t *testing.T) {
	c.traffic.AwaitAck(time.Now())
	c.traffic.End()
	c.wantLevel(identity.Floor)
	c.traffic.Verify(t, c.ReplayAll(c.Nodes...))
}

func TestFloorIsReachedThroughBridge(t *testing.T) {
	c := startWithEarlyMember(t)
	c.restart(*e2e.Older, c.early)
	c.wantLevel(c.level)
	c.restart(*bridge, c.Nodes...)

	// Without the confirmation, the member must go back once more.
	c.early = c.Except(c.Leader())[0]
	c.tryEarly("keeps the cluster at level")
	c.restart(*bridge, c.early)
	c.wantLevel(c.level)

	e2e.Eventually(t, func() string { // the leader may not have heard from every member yet
		if status, out, errs := e2e.Run(t, nil, "scribe", "upgrade", "confirm", "--endpoint", c.early.Addr); status != 0 {
			return out + errs
		}
		return ""
	})
	c.restart(currentRelease, c.Nodes...)
	c.wantNothingLost(t)
}

func TestFloorIsReachedByStoppingAllMembers(t *testing.T) {
	c := startWithEarlyMember(t)
	for _, p := range c.Nodes {
		p.Stop()
		p.BinDir = currentRelease
	}
	c.StartAll()
	c.AwaitReady(c.Nodes...)
	c.wantNothingLost(t)

	// The way back has ended.
	p := c.early
	p.Stop()
	p.BinDir = *e2e.Older
	p.Start()
	if code := p.Wait(); code == 0 || !strings.Contains(p.Log.String(), "or a newer one") {
		t.Errorf("the older release exited with status %d:\n%s", code, p.Log)
	}
}
