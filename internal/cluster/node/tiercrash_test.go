package node

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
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
	c    *tierCluster
	lead uint64
	seen []string
	at   func(step string, m *machine)
}

// reach reports a step the first time it occurs.
func (s *stepper) reach(step string, m *machine) {
	if !slices.Contains(s.seen, step) {
		s.seen = append(s.seen, step)
		s.at(step, m)
	}
}

func (s *stepper) watch() {
	s.c.onRequest = func(m *machine, r objstore.Request, responded bool) {
		if m.id != s.lead || !strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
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
	s.c.before = func(m *machine, step string) {
		n := m.node
		switch {
		case step == "turn" && m.id == s.lead && len(n.tier.Wants()) > 0:
			s.reach("propose", m)
		case step == "apply" && n.hasQueuedObjectRecord() && m.id == s.lead:
			s.reach("apply on the leader", m)
		case step == "apply" && n.hasQueuedObjectRecord() && slices.Contains(s.seen, "apply on the leader"):
			s.reach("apply on a follower", m)
		}
	}
	for _, m := range s.c.nodes {
		inner := m.hook
		m.hook = func(op vfs.Op) vfs.Decision {
			if m.id == s.lead && !m.down && slices.Contains(s.seen, "apply on the leader") {
				s.inspectOp(m, op)
			}
			return inner(op)
		}
	}
}

// inspectOp identifies the steps of an eviction by the disk operations that start them.
func (s *stepper) inspectOp(m *machine, op vfs.Op) {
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
	case removesSegment(op):
		s.reach("view is swapped, and the file is removed", m)
	}
}

// hasQueuedObjectRecord reports whether the apply queue contains the record of a segment's object.
func (n *Node) hasQueuedObjectRecord() bool {
	n.applyQueue.mu.Lock()
	defer n.applyQueue.mu.Unlock()
	return slices.ContainsFunc(n.applyQueue.batches, func(b applyBatch) bool {
		return slices.ContainsFunc(b.entries, func(e raft.Entry) bool {
			return e.Kind == raft.EntryNormal && len(e.Data) > 0 && e.Data[0] == 6
		})
	})
}

// TestTierSteps crashes or deposes the leader at each step of moving a segment to the object store.
// No file may be evicted too early. In the end, the segment must have exactly one object, which all
// nodes have recorded and use, with no data lost and nothing left over.
func TestTierSteps(t *testing.T) {
	skipIfShort(t)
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
	c := newTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	lead := c.leader().opts.NodeID
	s := &stepper{c: c, lead: lead, at: func(string, *machine) {}}
	for _, m := range c.nodes { // upload nothing until the setup is complete
		m.suspended["tier"] = true
	}
	c.fill(1)
	done := false
	s.at = func(at string, m *machine) {
		if at != step || what == "nothing" {
			return
		}
		done = true
		switch what {
		case "power cut":
			c.cutPower(m, vfs.KeepNone)
		case "end of the process":
			c.cutPower(m, vfs.KeepAll)
		case "another leader":
			c.deposeDuringStep(m)
		}
	}
	for _, m := range c.nodes {
		c.kill(m.id)
	}
	s.watch()
	for _, m := range c.nodes {
		m.suspended["tier"] = true
		c.restart(m.id)
		m.suspended["tier"] = true
	}
	first := c.leader()
	if first.opts.NodeID != lead {
		if err := c.awaitChange(first.Driver().BeginChange(membership.Transfer, lead, c.now.Add(1e10))); err != nil {
			t.Fatal(err)
		}
	}
	c.until("the leader is ready", func() bool { return c.node(lead).tier.IsLeader() })
	for _, m := range c.nodes {
		clear(m.suspended)
	}
	c.tick(60)
	if what != "nothing" && !done {
		t.Fatalf("step %q never occurred: %q", step, s.seen)
	}
	for _, m := range c.nodes {
		if m.node == nil {
			c.restart(m.id)
		}
	}
	c.until("everything is in the store and nowhere else", func() bool {
		return c.allUploaded() && c.onAllNodes(func(n *Node) bool { return c.coldCount(n) == max(1, len(n.ledger.Recorded())) })
	})
	c.checkOneEach()
	c.checkAll()
	for _, m := range c.nodes {
		names, err := m.fsys.List("data/segments")
		if err != nil || slices.ContainsFunc(names, func(n string) bool { return path.Ext(n) != ".meta" }) {
			t.Fatalf("node %d keeps %q, %v", m.id, names, err)
		}
	}
	return s
}

// deposeDuringStep makes the other nodes elect a leader and do all the work they can, while m is in
// the middle of a step.
func (c *tierCluster) deposeDuringStep(m *machine) {
	c.pause(m.id)
	deaf := func(p packet) bool { return p.to == m.id || p.from == m.id }
	c.lost = deaf
	c.tick(60)
	c.lost = nil
	c.resume(m.id)
}

// TestTierTwoUploaders checks that two nodes that both act as the leader and upload the same
// segment, with interleaved requests, create a single object.
func TestTierTwoUploaders(t *testing.T) {
	c := newTierCluster(t, 3, nil, func(o *Options) {
		// Each member's file differs, so the object comes from the faster uploader.
		o.Ledger.BlockBytes = 2048 << (o.NodeID % 3)
	})
	for _, m := range c.nodes {
		m.suspended["tier"] = true
	}
	c.fill(3)
	clear(c.nodes[0].suspended)
	clear(c.nodes[1].suspended)
	a, b := c.nodes[0].node, c.nodes[1].node
	c.until("the stores are open", func() bool { return a.TierStatus().Usable && b.TierStatus().Usable })
	depth := 0
	c.onRequest = func(m *machine, r objstore.Request, _ bool) {
		if depth > 0 || !strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			return
		}
		depth++
		defer func() { depth-- }()
		other := a
		if m.node == a {
			other = b
		}
		for _, g := range other.ledger.Untiered()[:1] {
			if err := other.tier.UploadSegment(context.Background(), &g); err != nil {
				t.Errorf("node %d: %v", other.opts.NodeID, err)
			}
		}
	}
	c.tick(30)
	c.onRequest = nil
	for _, m := range c.nodes {
		clear(m.suspended)
	}
	c.until("objects", c.allUploaded)
	c.checkOneEach()
	c.checkAll()
}
