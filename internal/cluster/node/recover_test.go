package node

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// recoverMember recovers the directory of a member that is down.
func (c *cluster) recoverMember(id uint64, members ...Founder) *recovery.Recovery {
	c.t.Helper()
	r, err := recovery.Prepare(recovery.Options{FS: c.member(id).fsys, Dir: "data", Members: members})
	if err != nil {
		c.t.Fatal(err)
	}
	if err := errors.Join(r.Do(), r.Close()); err != nil {
		c.t.Fatal(err)
	}
	return r
}

// lostMajority is a cluster of three with a ledger in segments and log, of which nobody runs any more.
func lostMajority(t *testing.T) (c *cluster, size uint64, root merkle.Hash) {
	t.Helper()
	c = newCluster(t, 3, unmerged)
	lead := c.leader()
	c.introduced()
	c.sealed(lead, "sealed", 30)
	for i := range 10 {
		c.mustWrite(lead, fmt.Sprintf("key %d", i), "in the log")
	}
	c.tick(3)
	size, root = c.node(1).Ledger().Root()
	for id := range uint64(3) {
		c.kill(id + 1)
	}
	return c, size, root
}

// TestRecoverAlone: one of three goes on with the same ledger, by the flags it always had, and others join it anew. What the
// old cluster says does not reach it.
func TestRecoverAlone(t *testing.T) {
	c, size, root := lostMajority(t)
	r := c.recoverMember(1)
	s := r.Survivor
	if s.Entries != size || s.Root != root || s.Unread != "" || s.Newest.IsZero() || len(r.Plan.Lost) != 2 || !r.Plan.Alone {
		t.Errorf("%d entries, root %v, %q, newest %v, lost %v, of %d entries with root %v", s.Entries, s.Root, s.Unread, s.Newest,
			r.Plan.Lost, size, root)
	}
	if id, err := identity.Read(c.member(1).fsys, "data"); err != nil || id.Format != identity.FormatOf(1) {
		t.Errorf("%+v, %v: an older program would take it for damaged", id, err)
	}
	old := c.member(2)
	c.restart(1)
	n := c.leader()
	if n.ClusterID() != r.Plan.ClusterID || n.ClusterID() == s.Identity.ClusterID || n.LedgerID() != s.Identity.ClusterID {
		t.Errorf("cluster %s of ledger %s, before %s", n.ClusterID(), n.LedgerID(), s.Identity.ClusterID)
	}
	if got, gotRoot := n.Ledger().Root(); got != size || gotRoot != root {
		t.Errorf("%d entries with root %v, not %d with %v", got, gotRoot, size, root)
	}
	c.mustWrite(n, "after", "the recovery")

	c.restart(2) // from its old directory
	refused := 0
	c.edit = func(p packet) packet {
		if p.message.ClusterID != (raft.ClusterID{}) && p.to == 1 {
			if err := n.raft.core.Step(p.message); errors.Is(err, raft.ErrRefused) {
				refused++
			}
		}
		return p
	}
	c.tick(30)
	if st := old.node.Status(); st.Leader != 0 || refused == 0 || n.Status().Leader != 1 {
		t.Errorf("an old member has leader %d, and was refused %d times", st.Leader, refused)
	}
	c.edit = nil
	c.kill(2)

	c.nodes = c.nodes[:1]
	c.join(n, 2, false)
	c.agree()

	for range 2 { // once more: nothing is to be done, then as a survivor of the second cluster
		c.kill(1)
		c.kill(2)
		again := c.recoverMember(1)
		if again.Plan.Nothing {
			break
		}
		if !slices.Equal(again.Survivor.Identity.Former(), []string{s.Identity.ClusterID}) {
			t.Errorf("before it was of %v", again.Survivor.Identity.Former())
		}
		c.restart(1)
		c.mustWrite(c.leader(), "after", "the second recovery")
	}
	if again := c.recoverMember(1); !again.Plan.Nothing {
		t.Errorf("a cluster of one is recovered: %+v", again.Plan)
	}
}

// TestRecoverCut cuts the power at every file system operation of a recovery. Then the node starts as it would have before, or
// as recovered, and a second recovery ends well.
func TestRecoverCut(t *testing.T) {
	c, size, root := lostMajority(t)
	rnd := rand.New(rand.NewPCG(3, 4))
	keeps := []vfs.Keep{vfs.KeepNone, vfs.KeepAll, vfs.KeepRandom}
	m := c.member(1)
	was := m.fsys
	var disks []*vfs.Mem
	fsys := vfs.NewInject(was, vfs.OnOp(func(op vfs.Op) {
		switch op.Kind {
		case vfs.OpWriteAt, vfs.OpSync, vfs.OpCreate, vfs.OpRename, vfs.OpSyncDir, vfs.OpRemove, vfs.OpUnlock:
			for _, keep := range keeps {
				disks = append(disks, was.CrashClone(vfs.CrashOptions{Keep: keep, Rand: rnd}))
			}
		}
	}))
	r, err := recovery.Prepare(recovery.Options{FS: fsys, Dir: "data"})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(r.Do(), r.Close()); err != nil {
		t.Fatal(err)
	}
	before, after, finished := 0, 0, 0
	for i, disk := range disks {
		id, err := identity.Read(disk, "data")
		if err != nil {
			t.Fatal(err)
		}
		if id.Unfinished() {
			finished++
		}
		if i%2 == 0 { // the node starts at once
			m.fsys = disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
			c.restart(1)
			c.tick(30)
			st := m.node.Status()
			switch recovered := id.Recovered != nil; {
			case recovered && (st.Leader != 1 || st.TreeSize != size || st.Root != root):
				t.Fatalf("disk %d: recovered, and %+v", i, st)
			case recovered:
				after++
			case st.Leader != 0 || len(st.Members) != 3:
				t.Fatalf("disk %d: not recovered, and %+v", i, st)
			default:
				before++
			}
			c.kill(1)
		}
		m.fsys = disk
		c.recoverMember(1)
		c.restart(1)
		c.tick(3)
		if st := m.node.Status(); st.Leader != 1 || len(st.Members) != 1 || st.TreeSize != size || st.Root != root {
			t.Fatalf("disk %d: recovered again, and %+v", i, st)
		}
		c.kill(1)
	}
	t.Logf("%d disks: %d before, %d after, %d between", len(disks), before, after, finished)
	if before == 0 || after == 0 || finished == 0 {
		t.Errorf("of %d disks %d started as before, %d as recovered, %d were in between", len(disks), before, after, finished)
	}
}

// TestRecoverMoved: three members get new addresses, each by itself, and go on as a cluster that records them. One of them
// comes later; until then it is like one that is down.
func TestRecoverMoved(t *testing.T) {
	c, size, root := lostMajority(t)
	var list []Founder
	for id := range uint64(3) {
		list = append(list, Founder{NodeID: id + 1, RaftAddr: fmt.Sprintf("moved-%d:9001", id+1)})
	}
	clusters := make(map[string]bool)
	for i, f := range list {
		shuffled := slices.Concat(list[i:], list[:i])
		r := c.recoverMember(f.NodeID, shuffled...)
		clusters[r.Plan.ClusterID] = true
		if again := c.recoverMember(f.NodeID, list...); !again.Plan.Nothing || again.Plan.ClusterID != r.Plan.ClusterID {
			t.Errorf("the second time: %+v", again.Plan)
		}
		m := c.member(f.NodeID)
		if err := c.tryOpen(m); err == nil || !strings.Contains(err.Error(), f.RaftAddr) {
			t.Errorf("with the old list it starts: %v", err)
		}
		m.opts.Initial, m.opts.RaftAddr = list, f.RaftAddr
	}
	if len(clusters) != 1 {
		t.Fatalf("they are of %d clusters", len(clusters))
	}
	c.restart(1)
	for _, p := range c.node(1).peers.current {
		if p.RaftAddr != list[p.ID-1].RaftAddr {
			t.Errorf("node %d is dialled at %s", p.ID, p.RaftAddr)
		}
	}
	c.restart(2)
	c.mustWrite(c.leader(), "with two", "of three")
	c.restart(3)
	c.until("all addresses are recorded", func() bool {
		for _, m := range c.nodes {
			for _, x := range m.node.Status().Members {
				if x.RaftAddr != list[x.NodeID-1].RaftAddr {
					return false
				}
			}
		}
		return true
	})
	c.until("nobody goes by the old addresses any more", func() bool {
		for _, m := range c.nodes {
			id, err := identity.Read(m.fsys, "data")
			if err != nil || slices.ContainsFunc(id.Recovered.Members, func(to identity.MovedMember) bool { return to.Was != "" }) {
				return false
			}
		}
		return true
	})
	if got, err := c.node(3).Ledger().RootAt(size); err != nil || got != root {
		t.Errorf("the first %d entries have root %v, not %v: %v", size, got, root, err)
	}
	c.agree()
}
