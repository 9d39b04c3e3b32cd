package node_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// newStoppedCluster returns a three-node cluster whose nodes are all down and whose ledger is in
// both segments and the log.
func newStoppedCluster(t *testing.T) (c *nodetest.Cluster, size uint64, root merkle.Hash) {
	t.Helper()
	c = nodetest.NewCluster(t, 3, nodetest.WithoutCompaction)
	lead := c.Leader()
	awaitIntroductions(c)
	writeSealed(c, lead, "sealed", 30)
	for i := range 10 {
		c.MustWrite(lead, fmt.Sprintf("key %d", i), "in the log")
	}
	c.Tick(3)
	size, root = c.Node(1).Ledger().Root()
	for id := range uint64(3) {
		c.Kill(id + 1)
	}
	return c, size, root
}

// TestRecoverSingleSurvivor checks that one of three members continues with the same ledger and
// unchanged options, that others can join it again, and that it rejects messages from the old
// cluster.
func TestRecoverSingleSurvivor(t *testing.T) {
	c, size, root := newStoppedCluster(t)
	r := c.RecoverMember(1)
	s := r.Survivor
	if s.Entries != size || s.Root != root || s.Unread != "" || s.Newest.IsZero() || len(r.Plan.Lost) != 2 || !r.Plan.Alone {
		t.Errorf("%d entries, root %v, %q, newest %v, lost %v, of %d entries with root %v", s.Entries, s.Root, s.Unread, s.Newest,
			r.Plan.Lost, size, root)
	}
	if id, err := identity.Read(c.Member(1).FS, "data"); err != nil || id.Format != identity.FormatOf(identity.Level) {
		t.Errorf("%+v, %v: the recovery has changed the format", id, err)
	}
	old := c.Member(2)
	c.Restart(1)
	n := c.Leader()
	if n.ClusterID() != r.Plan.ClusterID || n.ClusterID() == s.Identity.ClusterID || n.LedgerID() != s.Identity.ClusterID {
		t.Errorf("cluster %s of ledger %s, before %s", n.ClusterID(), n.LedgerID(), s.Identity.ClusterID)
	}
	if got, gotRoot := n.Ledger().Root(); got != size || gotRoot != root {
		t.Errorf("%d entries with root %v, not %d with %v", got, gotRoot, size, root)
	}
	c.MustWrite(n, "after", "the recovery")

	c.Restart(2) // from its old directory
	rejected := 0
	c.Edit = func(p nodetest.Packet) nodetest.Packet {
		if p.Message.ClusterID != (raft.ClusterID{}) && p.To == 1 {
			if err := n.Core().Step(p.Message); errors.Is(err, raft.ErrRejected) {
				rejected++
			}
		}
		return p
	}
	c.Tick(30)
	if st := old.Node.Status(); st.Leader != 0 || rejected == 0 || n.Status().Leader != 1 {
		t.Errorf("the old member has leader %d and was rejected %d times", st.Leader, rejected)
	}
	c.Edit = nil
	c.Kill(2)

	c.Machines = c.Machines[:1]
	c.Join(n, 2, false)
	c.AwaitEqualLedgers()

	for range 2 { // recover again, as a survivor of the second cluster, until there is nothing to do
		c.Kill(1)
		c.Kill(2)
		again := c.RecoverMember(1)
		if again.Plan.Nothing {
			break
		}
		if !slices.Equal(again.Survivor.Identity.Former(), []string{s.Identity.ClusterID}) {
			t.Errorf("former clusters are %v", again.Survivor.Identity.Former())
		}
		c.Restart(1)
		c.MustWrite(c.Leader(), "after", "the second recovery")
	}
	if again := c.RecoverMember(1); !again.Plan.Nothing {
		t.Errorf("a single-node cluster needs recovery: %+v", again.Plan)
	}
}

// TestRecoverWithCrash crashes a recovery at every file system operation. The node must then start
// either unchanged or recovered, and a second recovery must succeed.
func TestRecoverWithCrash(t *testing.T) {
	c, size, root := newStoppedCluster(t)
	rnd := rand.New(rand.NewPCG(3, 4))
	keeps := []vfs.Keep{vfs.KeepNone, vfs.KeepAll, vfs.KeepRandom}
	m := c.Member(1)
	was := m.FS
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
			m.FS = disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
			c.Restart(1)
			c.Tick(30)
			st := m.Node.Status()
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
			c.Kill(1)
		}
		m.FS = disk
		c.RecoverMember(1)
		c.Restart(1)
		c.Tick(3)
		if st := m.Node.Status(); st.Leader != 1 || len(st.Members) != 1 || st.TreeSize != size || st.Root != root {
			t.Fatalf("disk %d: status after a second recovery is %+v", i, st)
		}
		c.Kill(1)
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
	var list []node.Founder
	for id := range uint64(3) {
		list = append(list, node.Founder{NodeID: id + 1, RaftAddr: fmt.Sprintf("moved-%d:9001", id+1)})
	}
	clusters := make(map[string]bool)
	for i, f := range list {
		shuffled := slices.Concat(list[i:], list[:i])
		r := c.RecoverMember(f.NodeID, shuffled...)
		clusters[r.Plan.ClusterID] = true
		if again := c.RecoverMember(f.NodeID, list...); !again.Plan.Nothing || again.Plan.ClusterID != r.Plan.ClusterID {
			t.Errorf("plan of a second recovery: %+v", again.Plan)
		}
		m := c.Member(f.NodeID)
		if err := c.TryOpen(m); err == nil || !strings.Contains(err.Error(), f.RaftAddr) {
			t.Errorf("Open with the old addresses: %v", err)
		}
		m.Options.Initial, m.Options.RaftAddr = list, f.RaftAddr
	}
	if len(clusters) != 1 {
		t.Fatalf("the members belong to %d clusters, want 1", len(clusters))
	}
	c.Restart(1)
	for _, p := range c.Node(1).CurrentPeers() {
		if p.RaftAddr != list[p.ID-1].RaftAddr {
			t.Errorf("node %d is dialed at %s", p.ID, p.RaftAddr)
		}
	}
	c.Restart(2)
	c.MustWrite(c.Leader(), "with two", "of three")
	c.Restart(3)
	c.Until("all addresses are recorded", func() bool {
		for _, m := range c.Machines {
			for _, x := range m.Node.Status().Members {
				if x.RaftAddr != list[x.NodeID-1].RaftAddr {
					return false
				}
			}
		}
		return true
	})
	c.Until("the old addresses are pruned", func() bool {
		for _, m := range c.Machines {
			id, err := identity.Read(m.FS, "data")
			if err != nil || slices.ContainsFunc(id.Recovered.Members, func(to identity.MovedMember) bool { return to.Was != "" }) {
				return false
			}
		}
		return true
	})
	if got, err := c.Node(3).Ledger().RootAt(size); err != nil || got != root {
		t.Errorf("the first %d entries have root %v, not %v: %v", size, got, root, err)
	}
	c.AwaitEqualLedgers()
}
