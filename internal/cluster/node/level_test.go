package node

import (
	"path"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestLevelRises checks that the cluster reaches a feature level once its last member supports it,
// and that every directory records it.
func TestLevelRises(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.levels = map[uint64]uint16{1: identity.Level, 2: identity.Level}
	c.awaitIntroductions()
	c.tick(50)
	formats := func(want int) {
		t.Helper()
		for _, m := range c.nodes {
			if id, err := identity.Read(m.fsys, m.opts.Dir); err != nil || id.Format != want || int(m.node.Status().Level) != want-1 {
				t.Errorf("node %d: %+v, %v; want format %d, and the level is %d", m.id, id, err, want, m.node.Status().Level)
			}
		}
	}
	formats(1)
	if st := c.leader().Status().Members[2]; st.LevelKnown && st.NodeID != c.leader().opts.NodeID {
		t.Errorf("%+v: the level is known although it was never announced", st)
	}
	c.levels[3] = identity.Level
	c.until("all members reach the level", func() bool {
		for _, m := range c.nodes {
			if m.node.Status().Level != identity.Level {
				return false
			}
		}
		return true
	})
	formats(1 + identity.Level)
	for _, m := range c.nodes {
		c.kill(m.id)
		c.restart(m.id)
	}
	c.mustWrite(c.leader(), "after", "restarts")
	formats(1 + identity.Level)
	delete(c.levels, 3)
	c.levels[3] = 0
	if lead := c.leader(); lead.opts.NodeID != 3 {
		if st := lead.Status().Members[2]; st.Healthy || st.Detail == "" {
			t.Errorf("status of a member that is too old: %+v", st)
		}
	}
}

// TestLevelWaitsForSpace checks that a leader that cannot mark its directory because the disk is
// full keeps writing its log, and raises the level when there is space.
func TestLevelWaitsForSpace(t *testing.T) {
	c := newCluster(t, 1, nil)
	n, fsys := c.node(1), c.member(1).fsys
	fsys.SetLimit(1)
	c.leader()
	c.tick(50)
	st := n.raft.core.Status()
	if n.writer.blocked || st.Applied != n.log.LastIndex() || n.Status().Level != 0 {
		t.Fatalf("on a full disk: blocked %v, applied %d of %d, level %d", n.writer.blocked, st.Applied, n.log.LastIndex(),
			n.Status().Level)
	}
	fsys.SetLimit(0)
	c.until("the level rises", func() bool { return n.Status().Level == identity.Level })
	c.until("the disk fault is cleared", func() bool { return n.Status().WritesFault == "" })
	c.mustWrite(n, "key", "value")
}

// TestDirectoryIsMarkedFirst checks that nothing of a feature level is written before IDENTITY
// records that level.
func TestDirectoryIsMarkedFirst(t *testing.T) {
	mem := vfs.NewMem()
	opts := testOptions(vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
		if op.Kind == vfs.OpRename && path.Base(op.NewName) == identityName {
			if _, err := mem.Stat(op.NewName); err == nil { // the file is being replaced
				return vfs.Decision{Err: vfs.ErrInjected}
			}
		}
		return vfs.Decision{}
	}))
	opts.Manual = true
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; n.Err() == nil; i++ {
		if i == 1000 {
			t.Fatal("the node never tried to raise the level")
		}
		_ = n.Driver().Tick() // errors are checked through Err
		_, _ = AllSteps().Without("flush", "compact", "fetch", "serve", "tier", "sign", "backfill", "scrub").Run(n)
	}
	if err := n.Close(); err != nil {
		t.Log(err)
	}
	opts.FS = mem
	if n, err = Open(opts); err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if st := n.Status(); st.Level != 0 {
		t.Errorf("the log has level %d although IDENTITY could not be written", st.Level)
	}
}
