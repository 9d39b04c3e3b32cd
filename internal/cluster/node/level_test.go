package node_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
)

// TestLevelRises checks that the cluster reaches a feature level once its last member supports it,
// and that every directory records it.
func TestLevelRises(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.Levels = map[uint64]uint16{1: identity.Level, 2: identity.Level}
	awaitIntroductions(c)
	c.Tick(50)
	formats := func(want int) {
		t.Helper()
		for _, m := range c.Machines {
			if id, err := identity.Read(m.FS, m.Options.Dir); err != nil || id.Format != want || int(m.Node.Status().Level) != want-1 {
				t.Errorf("node %d: %+v, %v; want format %d, and the level is %d", m.ID, id, err, want, m.Node.Status().Level)
			}
		}
	}
	formats(1)
	if st := c.Leader().Status().Members[2]; st.LevelKnown && st.NodeID != c.Leader().ID() {
		t.Errorf("%+v: the level is known although it was never announced", st)
	}
	c.Levels[3] = identity.Level
	c.Until("all members reach the level", func() bool {
		for _, m := range c.Machines {
			if m.Node.Status().Level != identity.Level {
				return false
			}
		}
		return true
	})
	formats(1 + identity.Level)
	for _, m := range c.Machines {
		c.Kill(m.ID)
		c.Restart(m.ID)
	}
	c.MustWrite(c.Leader(), "after", "restarts")
	formats(1 + identity.Level)
	delete(c.Levels, 3)
	c.Levels[3] = 0
	if lead := c.Leader(); lead.ID() != 3 {
		if st := lead.Status().Members[2]; st.Healthy || st.Detail == "" {
			t.Errorf("status of a member that is too old: %+v", st)
		}
	}
}

// TestLevelWaitsForSpace checks that a leader that cannot mark its directory because the disk is
// full keeps writing its log, and raises the level when there is space.
func TestLevelWaitsForSpace(t *testing.T) {
	c := nodetest.NewCluster(t, 1, nil)
	n, fsys := c.Node(1), c.Member(1).FS
	fsys.SetLimit(1)
	c.Leader()
	c.Tick(50)
	st := n.Core().Status()
	if n.IsLogWriterBlocked() || st.Applied != n.Driver().LogReader().LastIndex() || n.Status().Level != 0 {
		t.Fatalf("on a full disk: blocked %v, applied %d of %d, level %d", n.IsLogWriterBlocked(), st.Applied,
			n.Driver().LogReader().LastIndex(),
			n.Status().Level)
	}
	fsys.SetLimit(0)
	c.Until("the level rises", func() bool { return n.Status().Level == identity.Level })
	c.Until("the disk fault is cleared", func() bool { return n.Status().WritesFault == "" })
	c.MustWrite(n, "key", "value")
}
