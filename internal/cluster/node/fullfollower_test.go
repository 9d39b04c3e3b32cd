package node_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
)

// The entries that do not fit must not delay the vote that follows them.
func TestFullFollowerVotes(t *testing.T) {
	c := nodetest.NewStrandedCluster(t, 1<<30)
	c.Kill(c.Lead.ID)
	if c.Leader() != c.Other.Node {
		t.Fatal("the member that has every entry does not lead")
	}
	appends := 0
	c.Lost = func(p nodetest.Packet) bool {
		if p.To == c.Small.ID && len(p.Message.Entries) > 0 {
			appends++
		}
		return false
	}
	c.Tick(20)
	appends = 0
	c.Tick(100)
	if c.Leader() != c.Other.Node || appends > 0 {
		t.Errorf("the leader is node %d, and has sent the dropped entries %d more times", c.Leader().ID(), appends)
	}
}

func TestFullFollowerPausesCompactionsForAWhile(t *testing.T) {
	c := nodetest.NewStrandedCluster(t, 1<<30)
	paused := len(c.Lead.Node.Ledger().Recorded())
	c.Tick(int(node.MaxFullDiskPause / 2 / c.Lead.Node.Driver().Options().Heartbeat))
	if now := len(c.Lead.Node.Ledger().Recorded()); now != paused {
		t.Fatalf("%d segments became %d during the pause", paused, now)
	}
	c.Tick(int(node.MaxFullDiskPause / c.Lead.Node.Driver().Options().Heartbeat))
	if now := len(c.Lead.Node.Ledger().Recorded()); now > paused/2 {
		t.Errorf("%d of %d segments remain after the pause", now, paused)
	}
	c.EndOutage()
}
