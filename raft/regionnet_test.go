package raft

import (
	"slices"
	"testing"
)

// regionNet is a cluster led by node 1 in "eu". Messages are delivered immediately unless dropped.
type regionNet struct {
	t       *testing.T
	nodes   []*testNode
	drop    func(Message) bool
	stalled uint64 // node whose disk never completes a write
	crossed int    // number of entries that the leader has sent to "us"
}

// newRegionNet starts two voters in "eu" and, from node 3 onward, members with the given roles in
// "us".
func newRegionNet(t *testing.T, roles ...MemberRole) *regionNet {
	w := &regionNet{t: t}
	members := []Member{{ID: 1, Instance: 1, Role: Voter, Region: "eu"}, {ID: 2, Instance: 2, Role: Voter, Region: "eu"}}
	for i, role := range roles {
		members = append(members, Member{ID: uint64(3 + i), Instance: uint64(3 + i), Role: role, Region: "us"})
	}
	for _, mb := range members {
		n, err := newTestNode(Config{ID: mb.ID, Instance: mb.ID, ClusterID: testCluster, ElectionTicks: 5}, Membership{Members: members})
		w.must(err)
		w.nodes = append(w.nodes, n)
	}
	w.must(w.core(1).Campaign())
	w.settle()
	w.tick(4)
	w.crossed = 0
	return w
}

func (w *regionNet) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *regionNet) core(id uint64) *Core { return w.nodes[id-1].core }

// settle performs all work that needs no tick.
func (w *regionNet) settle() {
	for slices.ContainsFunc(w.nodes, func(n *testNode) bool { return n.core.HasReady() }) {
		for _, n := range w.nodes {
			rd, err := n.ready()
			w.must(err)
			w.deliver(rd.Messages)
			if n.cfg.ID != w.stalled {
				synced, err := n.sync(len(n.queue))
				w.must(err)
				w.must(n.apply(n.lastDispatched()))
				w.deliver(synced)
			}
		}
	}
}

func (w *regionNet) deliver(messages []Message) {
	for _, m := range messages {
		if w.drop != nil && w.drop(m) {
			continue
		}
		if m.From == 1 && m.To > 2 {
			w.crossed += len(m.Entries)
		}
		w.must(w.core(m.To).Step(m))
	}
}

func (w *regionNet) tick(ticks int) {
	for range ticks {
		for _, n := range w.nodes {
			w.must(n.core.Tick())
		}
		w.settle()
	}
}

func (w *regionNet) write(entries int) {
	for range entries {
		w.must(errOf(w.core(1).Propose([][]byte{{1}})))
		w.settle()
	}
}

// cutOff drops all messages from and to some nodes.
func (w *regionNet) cutOff(ids ...uint64) {
	w.drop = func(m Message) bool { return slices.Contains(ids, m.From) || slices.Contains(ids, m.To) }
}

// caughtUp checks that the nodes have applied all committed entries.
func (w *regionNet) caughtUp(ids ...uint64) {
	w.t.Helper()
	for _, id := range ids {
		if got, want := w.core(id).log.applied, w.core(1).log.commit; got != want {
			w.t.Fatalf("node %d has applied %d of %d entries", id, got, want)
		}
	}
}

// checkCopies checks that new entries reach the nodes without a tick and cross the inter-region
// link want times.
func (w *regionNet) checkCopies(want int, ids ...uint64) {
	w.t.Helper()
	w.crossed = 0
	w.write(10)
	w.caughtUp(ids...)
	if w.crossed != 10*want {
		w.t.Fatalf("%d entries crossed for 10, want %d", w.crossed, 10*want)
	}
}
