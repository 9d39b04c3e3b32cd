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

// newStoppedCluster returns a three-node cluster whose nodes are all down and whose ledger is in
// both segments and the log.
func newStoppedCluster(t *testing.T) (c *cluster, size uint64, root merkle.Hash) {
	t.Helper()
	c = newCluster(t, 3, withoutCompaction)
	lead := c.leader()
	c.awaitIntroductions()
	c.writeSealed(lead, "sealed", 30)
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

// TestRecoverSingleSurvivor checks that one of three members continues with the same ledger and
// unchanged options, that others can join it again, and that it rejects messages from the old
// cluster.
func TestRecoverSingleSurvivor(t *testing.T) {
	c, size, root := newStoppedCluster(t)
	r := c.recoverMember(1)
	s := r.Survivor
	if s.Entries != size || s.Root != root || s.Unread != "" || s.Newest.IsZero() || len(r.Plan.Lost) != 2 || !r.Plan.Alone {
		t.Errorf("%d entries, root %v, %q, newest %v, lost %v, of %d entries with root %v", s.Entries, s.Root, s.Unread, s.Newest,
			r.Plan.Lost, size, root)
	}
	if id, err := identity.Read(c.member(1).fsys, "data"); err != nil || id.Format != identity.FormatOf(1) {
		t.Errorf("%+v, %v: an older version would treat the directory as corrupt", id, err)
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
	rejected := 0
	c.edit = func(p packet) packet {
		if p.message.ClusterID != (raft.ClusterID{}) && p.to == 1 {
			if err := n.raft.core.Step(p.message); errors.Is(err, raft.ErrRejected) {
				rejected++
			}
		}
		return p
	}
	c.tick(30)
	if st := old.node.Status(); st.Leader != 0 || rejected == 0 || n.Status().Leader != 1 {
		t.Errorf("the old member has leader %d and was rejected %d times", st.Leader, rejected)
	}
	c.edit = nil
	c.kill(2)

	c.nodes = c.nodes[:1]
	c.join(n, 2, false)
	c.awaitEqualLedgers()

	for range 2 { // recover again, as a survivor of the second cluster, until there is nothing to do
		c.kill(1)
		c.kill(2)
		again := c.recoverMember(1)
		if again.Plan.Nothing {
			break
		}
		if !slices.Equal(again.Survivor.Identity.Former(), []string{s.Identity.ClusterID}) {
			t.Errorf("former clusters are %v", again.Survivor.Identity.Former())
		}
		c.restart(1)
		c.mustWrite(c.leader(), "after", "the second recovery")
	}
	if again := c.recoverMember(1); !again.Plan.Nothing {
		t.Errorf("a single-node cluster needs recovery: %+v", again.Plan)
	}
}

// TestRecoverWithCrash crashes a recovery at every file system operation. The node must then start
// either unchanged or recovered, and a second recovery must succeed.
func TestRecoverWithCrash(t *testing.T) {
	c, size, root := newStoppedCluster(t)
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
		if i%2 == 0 { // start the node without another recovery
			m.fsys = disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
			c.restart(1)
			c.tick(30)
			st := m.node.Status()
			switch recovered := id.Recovered != nil; {
			case recovered && (st.Leader != 1 || st.TreeSize != size || st.Root != root):
				t.Fatalf("disk %d: recovered, but status is %+v", i, st)
			case recovered:
				after++
			case st.Leader != 0 || len(st.Members) != 3:
				t.Fatalf("disk %d: not recovered, but status is %+v", i, st)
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
			t.Fatalf("disk %d: status after a second recovery is %+v", i, st)
		}
		c.kill(1)
	}
	t.Logf("%d disks: %d before, %d after, %d between", len(disks), before, after, finished)
	if before == 0 || after == 0 || finished == 0 {
		t.Errorf("of %d disks %d started as before, %d as recovered, %d were in between", len(disks), before, after, finished)
	}
}

// TestRecoverNewAddresses recovers three members independently with new addresses, which the
// cluster must then record. One member starts late and is treated as down until then.
func TestRecoverNewAddresses(t *testing.T) {
	c, size, root := newStoppedCluster(t)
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
			t.Errorf("plan of a second recovery: %+v", again.Plan)
		}
		m := c.member(f.NodeID)
		if err := c.tryOpen(m); err == nil || !strings.Contains(err.Error(), f.RaftAddr) {
			t.Errorf("Open with the old addresses: %v", err)
		}
		m.opts.Initial, m.opts.RaftAddr = list, f.RaftAddr
	}
	if len(clusters) != 1 {
		t.Fatalf("the members belong to %d clusters, want 1", len(clusters))
	}
	c.restart(1)
	for _, p := range c.node(1).peers.current {
		if p.RaftAddr != list[p.ID-1].RaftAddr {
			t.Errorf("node %d is dialed at %s", p.ID, p.RaftAddr)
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
	c.until("the old addresses are pruned", func() bool {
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
	c.awaitEqualLedgers()
}
