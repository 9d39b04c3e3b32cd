package tier_test

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// tierSteps lists, in order, the steps by which a segment moves to the object store.
var tierSteps = []string{
	"upload begins", "upload is done", // the object exists
	"read-back begins", "read-back is answered", // the object is verified
	"propose",             // its record is proposed
	"apply on the leader", // its record is applied
	"apply on a follower",
	// The leader evicts its file.
	"manifest is written", "manifest is in place", "manifest is durable",
	"meta tail is begun", "meta tail is asked for", "meta tail is in place", "meta tail is durable",
	"view is swapped, and the file is removed",
}

// A stepper detects the steps of one segment as a cluster performs them.
type stepper struct {
	c    *nodetest.TierCluster
	lead uint64
	seen []string
	at   func(step string, m *nodetest.Machine)
}

// reach reports a step the first time it occurs.
func (s *stepper) reach(step string, m *nodetest.Machine) {
	if !slices.Contains(s.seen, step) {
		s.seen = append(s.seen, step)
		s.at(step, m)
	}
}

func (s *stepper) watch() {
	s.c.OnRequest = func(m *nodetest.Machine, r objstore.Request, responded bool) {
		if m.ID != s.lead || !strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			return
		}
		whole := r.Op == objstore.OpGet && r.Off == 0
		switch {
		case r.Op == objstore.OpPut && !responded:
			s.reach("upload begins", m)
		case r.Op == objstore.OpPut:
			s.reach("upload is done", m)
		case whole && !responded:
			s.reach("read-back begins", m)
		case whole:
			s.reach("read-back is answered", m)
		case r.Op == objstore.OpGet && !responded:
			s.reach("meta tail is asked for", m)
		}
	}
	s.c.Before = func(m *nodetest.Machine, step string) {
		n := m.Node
		switch {
		case step == "turn" && m.ID == s.lead && len(n.Driver().TierDaemon().Wants()) > 0:
			s.reach("propose", m)
		case step == "apply" && hasQueuedObjectRecord(n) && m.ID == s.lead:
			s.reach("apply on the leader", m)
		case step == "apply" && hasQueuedObjectRecord(n) && slices.Contains(s.seen, "apply on the leader"):
			s.reach("apply on a follower", m)
		}
	}
	for _, m := range s.c.Machines {
		inner := m.Hook
		m.Hook = func(op vfs.Op) vfs.Decision {
			if m.ID == s.lead && !m.Down && slices.Contains(s.seen, "apply on the leader") {
				s.inspectOp(m, op)
			}
			return inner(op)
		}
	}
}

// inspectOp identifies the steps of an eviction by the disk operations that start them.
func (s *stepper) inspectOp(m *nodetest.Machine, op vfs.Op) {
	name := path.Base(op.Name)
	swapped := slices.Contains(s.seen, "meta tail is in place")
	switch {
	case op.Kind == vfs.OpCreate && name == "MANIFEST.tmp":
		s.reach("manifest is written", m)
	case op.Kind == vfs.OpRename && name == "MANIFEST.tmp":
		s.reach("manifest is in place", m)
	case op.Kind == vfs.OpSyncDir && name == "data" && slices.Contains(s.seen, "manifest is in place"):
		s.reach("manifest is durable", m)
	case op.Kind == vfs.OpCreate && strings.HasSuffix(name, ".meta.tmp"):
		s.reach("meta tail is begun", m)
	case op.Kind == vfs.OpRename && strings.HasSuffix(name, ".meta.tmp"):
		s.reach("meta tail is in place", m)
	case op.Kind == vfs.OpSyncDir && name == "segments" && swapped:
		s.reach("meta tail is durable", m)
	case nodetest.RemovesSegment(op):
		s.reach("view is swapped, and the file is removed", m)
	}
}

// hasQueuedObjectRecord reports whether the apply queue contains the record of a segment's object.
func hasQueuedObjectRecord(n *node.Node) bool {
	return slices.ContainsFunc(n.Driver().QueuedEntries(), func(e raft.Entry) bool {
		return e.Kind == raft.EntryNormal && len(e.Data) > 0 && e.Data[0] == 6
	})
}

// TestTierSteps crashes or deposes the leader at each step of moving a segment to the object store.
// No file may be evicted too early. In the end, the segment must have exactly one object, which all
// nodes have recorded and use, with no data lost and nothing left over.
func TestTierSteps(t *testing.T) {
	testkit.SkipIfShort(t)
	var seen []string
	for _, what := range []string{"nothing", "power cut", "end of the process", "another leader"} {
		for _, step := range tierSteps {
			if what == "nothing" && step != tierSteps[0] {
				continue
			}
			t.Run(fmt.Sprintf("%s/%s", what, step), func(t *testing.T) {
				s := runTierSteps(t, what, step)
				if what == "nothing" {
					seen = s.seen
				}
			})
		}
	}
	if !slices.Equal(seen, tierSteps) {
		t.Fatalf("the steps are\n%q, want\n%q", seen, tierSteps)
	}
}

func runTierSteps(t *testing.T, what, step string) *stepper {
	c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	lead := c.Leader().ID()
	s := &stepper{c: c, lead: lead, at: func(string, *nodetest.Machine) {}}
	for _, m := range c.Machines { // upload nothing until the setup is complete
		m.Suspended["tier"] = true
	}
	c.Fill(1)
	done := false
	s.at = func(at string, m *nodetest.Machine) {
		if at != step || what == "nothing" {
			return
		}
		done = true
		switch what {
		case "power cut":
			c.CutPower(m, vfs.KeepNone)
		case "end of the process":
			c.CutPower(m, vfs.KeepAll)
		case "another leader":
			deposeDuringStep(c, m)
		}
	}
	for _, m := range c.Machines {
		c.Kill(m.ID)
	}
	s.watch()
	for _, m := range c.Machines {
		m.Suspended["tier"] = true
		c.Restart(m.ID)
		m.Suspended["tier"] = true
	}
	first := c.Leader()
	if first.ID() != lead {
		if err := c.AwaitChange(first.Driver().BeginChange(membership.Transfer, lead, c.Now.Add(1e10))); err != nil {
			t.Fatal(err)
		}
	}
	c.Until("the leader is ready", func() bool { return c.Node(lead).Driver().TierDaemon().IsLeader() })
	for _, m := range c.Machines {
		clear(m.Suspended)
	}
	c.Tick(60)
	if what != "nothing" && !done {
		t.Fatalf("step %q never occurred: %q", step, s.seen)
	}
	for _, m := range c.Machines {
		if m.Node == nil {
			c.Restart(m.ID)
		}
	}
	c.Until("everything is in the store and nowhere else", func() bool {
		return c.AllUploaded() && c.OnAllNodes(func(n *node.Node) bool { return c.ColdCount(n) == max(1, len(n.Ledger().Recorded())) })
	})
	c.CheckOneEach()
	c.CheckAll()
	for _, m := range c.Machines {
		names, err := m.FS.List("data/segments")
		if err != nil || slices.ContainsFunc(names, func(n string) bool { return path.Ext(n) != ".meta" }) {
			t.Fatalf("node %d keeps %q, %v", m.ID, names, err)
		}
	}
	return s
}

// deposeDuringStep makes the other nodes elect a leader and do all the work they can, while m is in
// the middle of a step.
func deposeDuringStep(c *nodetest.TierCluster, m *nodetest.Machine) {
	c.Pause(m.ID)
	deaf := func(p nodetest.Packet) bool { return p.To == m.ID || p.From == m.ID }
	c.Lost = deaf
	c.Tick(60)
	c.Lost = nil
	c.Resume(m.ID)
}

// TestTierTwoUploaders checks that two nodes that both act as the leader and upload the same
// segment, with interleaved requests, create a single object.
func TestTierTwoUploaders(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, nil, func(o *node.Options) {
		// Each member's file differs, so the object comes from the faster uploader.
		o.Ledger.BlockBytes = 2048 << (o.NodeID % 3)
	})
	for _, m := range c.Machines {
		m.Suspended["tier"] = true
	}
	c.Fill(3)
	clear(c.Machines[0].Suspended)
	clear(c.Machines[1].Suspended)
	a, b := c.Machines[0].Node, c.Machines[1].Node
	c.Until("the stores are open", func() bool { return a.TierStatus().Usable && b.TierStatus().Usable })
	depth := 0
	c.OnRequest = func(m *nodetest.Machine, r objstore.Request, _ bool) {
		if depth > 0 || !strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			return
		}
		depth++
		defer func() { depth-- }()
		other := a
		if m.Node == a {
			other = b
		}
		for _, g := range other.Ledger().Untiered()[:1] {
			if err := other.Driver().TierDaemon().UploadSegment(context.Background(), &g); err != nil {
				t.Errorf("node %d: %v", other.ID(), err)
			}
		}
	}
	c.Tick(30)
	c.OnRequest = nil
	for _, m := range c.Machines {
		clear(m.Suspended)
	}
	c.Until("objects", c.AllUploaded)
	c.CheckOneEach()
	c.CheckAll()
}
