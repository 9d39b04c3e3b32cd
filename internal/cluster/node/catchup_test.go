package node_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// newLaggingCluster returns a three-node cluster in which node 3 is down and needs a snapshot, and
// the number of segments that node 3 has.
func newLaggingCluster(t *testing.T) (c *nodetest.Cluster, had int) {
	c = nodetest.NewCluster(t, 3, nodetest.TrimEarly)
	c.Leader()
	if c.Node(3).Core().SoftState().Leader == 3 {
		// A leader's log may be longer than those of the others.
		c.AwaitChange(c.Node(3).Driver().BeginChange(membership.Transfer, 1, c.Now.Add(time.Minute)))
	}
	c.FillSegments(2)
	c.AwaitEqualLedgers()
	had = len(c.Node(3).Ledger().Manifest().Segments)
	last := c.Node(3).Driver().LogReader().LastIndex()
	c.Kill(3)
	c.FillSegments(4)
	if first := c.Leader().Driver().LogReader().FirstIndex(); first <= last+1 {
		t.Fatalf("the log starts at %d, so node 3 can still get entry %d", first, last+1)
	}
	return c, had
}

// awaitCaughtUp waits until all running nodes have a state and identical ledgers.
func awaitCaughtUp(c *nodetest.Cluster) {
	c.T.Helper()
	c.Until("every node has a state", func() bool {
		return !slices.ContainsFunc(c.Machines, func(m *nodetest.Machine) bool { return m.Node == nil || m.Node.Driver().Probe().Rebuilding })
	})
	c.Leader()
	c.MustWrite(c.Leader(), "last", "word")
	c.AwaitEqualLedgers()
	for _, m := range c.Machines {
		if m.Node.Err() != nil {
			c.T.Fatalf("node %d has failed: %v", m.ID, m.Node.Err())
		}
		if got, err := c.Read(m.Node, "last"); err != nil || got != "word" {
			c.T.Fatalf("node %d reads %q, %v", m.ID, got, err)
		}
		it, err := m.Node.Ledger().Entries(ledger.EntriesOptions{})
		if err != nil {
			c.T.Fatal(err)
		}
		for it.Next() {
		}
		if err := it.Close(); err != nil {
			c.T.Fatal(err)
		}
	}
}

// TestClusterCatchesUp checks that a node that was down while the log was trimmed installs a
// snapshot. It keeps its own segments, fetches little more than the missing ones, and continues
// with the log after them.
func TestClusterCatchesUp(t *testing.T) {
	c, _ := newLaggingCluster(t)
	c.Restart(3)
	n := c.Node(3)
	has := make(map[string]bool)
	for _, s := range n.Ledger().Manifest().Segments {
		has[s.ID] = true
	}
	c.Member(3).Suspended["apply"] = true
	c.Until("the snapshot is ready to install", func() bool {
		return n.IsAwaitingInstall()
	})
	for n.Driver().Copier().Installed() == 0 {
		if _, err := n.Driver().ApplyStep(); err != nil {
			t.Fatal(err)
		}
	}
	if at := n.Driver().Copier().Installed(); n.AppliedIndex() < at {
		t.Errorf("applied index is %d after a snapshot at %d", n.AppliedIndex(), at)
	}
	c.Member(3).Suspended["apply"] = false
	awaitCaughtUp(c)
	if got := nodetest.CounterValue(t, n, "scribe_node_snapshots_installed_total"); got != 1 {
		t.Errorf("installed %v snapshots, want 1", got)
	}
	missing := 0
	for _, s := range n.Ledger().Manifest().Segments {
		if !has[s.ID] {
			missing += int(s.Bytes)
		}
	}
	if got := int(nodetest.CounterValue(t, n, "scribe_node_snapshot_fetched_bytes_total")); got > missing+missing/10+4_000 {
		t.Errorf("%d bytes were fetched for %d that were missing", got, missing)
	}
	c.Kill(3)
	c.Restart(3) // from the installed state
	awaitCaughtUp(c)
	for _, name := range []string{"INSTALL", "REBUILD"} {
		if _, err := c.Member(3).FS.Stat("data/" + name); err == nil {
			t.Errorf("%s was not removed", name)
		}
	}
}

// TestWriteInSnapshotIsUnknown partitions a leader after its entry has reached the other members,
// which commit it and trim their logs. The old leader then receives a snapshot that contains the
// write, so it can neither confirm nor retry it.
func TestWriteInSnapshotIsUnknown(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nodetest.TrimEarly)
	old := c.Leader()
	c.FillSegments(1)
	id := old.ID()
	c.Lost = func(p nodetest.Packet) bool { return p.To == id }
	write := old.Driver().Begin(nodetest.Put("w", "once"), c.Now.Add(time.Hour))
	c.Settle()
	c.Lost = func(p nodetest.Packet) bool { return p.To == id || p.From == id }
	var lead *node.Node
	c.Until("another leader", func() bool {
		for _, m := range c.Machines {
			if m.ID != id && m.Node.Core().SoftState().Leader == m.ID {
				lead = m.Node
			}
		}
		return lead != nil
	})
	for i := 0; lead.Driver().LogReader().FirstIndex() <= old.Driver().LogReader().LastIndex()+1; i++ {
		if i == 1000 {
			t.Fatal("the log is not trimmed")
		}
		c.MustWrite(lead, fmt.Sprintf("k/%d", i%10), strings.Repeat(".", 500))
	}
	c.Lost = nil
	_, err := c.AwaitOutcome(write)
	if !isUnavailable(err, nodeapi.OutcomeUnknown) {
		t.Fatalf("got %v, want an unknown outcome", err)
	}
	awaitCaughtUp(c)
	if n := nodetest.CounterValue(t, old, "scribe_node_snapshots_installed_total"); n != 1 {
		t.Fatalf("installed %v snapshots, want 1", n)
	}
	it, err := lead.Ledger().History([]byte("w"), 1<<40, true)
	if err != nil {
		t.Fatal(err)
	}
	versions := 0
	for it.Next() {
		versions++
	}
	if err := it.Close(); err != nil || versions != 1 {
		t.Fatalf("the write was applied %d times, want 1: %v", versions, err)
	}
}

// TestClusterCatchesUpThroughCrashes crashes a node at disk operations throughout its catch-up:
// while it fetches, installs and resets its log. The node must open and catch up every time.
func TestClusterCatchesUpThroughCrashes(t *testing.T) {
	c, _ := newLaggingCluster(t)
	m := c.Member(3)
	const rounds = 40
	count := int64(0) // the number of disk mutations in a complete catch-up
	for round := range int64(rounds) {
		at := int64(-1) // the first round only counts
		if round > 0 {
			at = round * count / rounds
		}
		mem, mutations := m.FS, int64(0)
		keep := []vfs.Keep{vfs.KeepNone, vfs.KeepAll, vfs.KeepRandom}[round%3]
		var image *vfs.Mem
		c.Seed++
		m.Options.Seed, m.Options.Network, m.Options.Registerer = c.Seed, c.NetworkOf(3), prometheus.NewRegistry()
		m.Options.FS = vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
			if op.Kind.Mutates() {
				if mutations == at {
					image = mem.CrashClone(vfs.CrashOptions{Keep: keep, Rand: rand.New(rand.NewPCG(uint64(at), 1))})
				}
				mutations++
			}
			return vfs.Decision{}
		})
		var err error
		if m.Node, err = node.Open(m.Options); err != nil {
			t.Fatal(err)
		}
		// Drop the node's messages after the crash. Otherwise the other members would rely on
		// acknowledgements that are not on its disk.
		c.Lost = func(p nodetest.Packet) bool { return image != nil && p.From == 3 }
		lead := c.Leader()
		c.Until("the node crashes or catches up", func() bool {
			return image != nil || m.Node.Status().AppliedIndex == lead.Status().AppliedIndex
		})
		c.Lost = nil
		if image != nil {
			c.Wire = slices.DeleteFunc(c.Wire, func(p nodetest.Packet) bool { return p.To == 3 || p.From == 3 })
			m.FS = image
			c.Restart(3)
			if m.Node.IsRebuilding() {
				t.Fatalf("round %d: the crash corrupted the state: %s", round, m.Node.Status().Fault)
			}
		} else {
			count = mutations
		}
		awaitCaughtUp(c)
		c.Kill(3)
		c.FillSegments(2)
	}
	if count < 50 {
		t.Fatalf("catching up made only %d disk mutations", count)
	}
}

// A corruption is one way to make a node's files unusable.
type corruption struct {
	name string
	do   func(t *testing.T, fsys *vfs.Mem)
}

func segmentNames(t *testing.T, fsys vfs.FS) []string {
	t.Helper()
	names, err := fsys.List("data/segments")
	if err != nil || len(names) < 3 {
		t.Fatalf("want at least 3 segments, got %v, %v", names, err)
	}
	for i := range names {
		names[i] = path.Join("data/segments", names[i])
	}
	return names
}

func corruptFile(t *testing.T, fsys vfs.FS, name string, from, step int64) {
	t.Helper()
	f, err := fsys.OpenRW(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		t.Fatal(err)
	}
	for at := from; at < size; at += step {
		if _, err := f.WriteAt([]byte{0xa5}, at); err != nil {
			t.Fatal(err)
		}
	}
}

func corruptions() []corruption {
	return []corruption{
		{"a segment is missing", func(t *testing.T, fsys *vfs.Mem) {
			if err := fsys.Remove(segmentNames(t, fsys)[1]); err != nil {
				t.Fatal(err)
			}
		}},
		{"all segments are missing", func(t *testing.T, fsys *vfs.Mem) {
			for _, name := range segmentNames(t, fsys) {
				if err := fsys.Remove(name); err != nil {
					t.Fatal(err)
				}
			}
		}},
		{"a segment is corrupt throughout", func(t *testing.T, fsys *vfs.Mem) {
			corruptFile(t, fsys, segmentNames(t, fsys)[0], 10, 100)
		}},
		{"a segment is truncated", func(t *testing.T, fsys *vfs.Mem) {
			f, err := fsys.OpenRW(segmentNames(t, fsys)[1])
			if err != nil {
				t.Fatal(err)
			}
			if err := f.Truncate(1000); err != nil {
				t.Fatal(err)
			}
		}},
		{"the manifest is corrupt", func(t *testing.T, fsys *vfs.Mem) { corruptFile(t, fsys, "data/MANIFEST", 50, 10_000) }},
		{"the manifest is missing", func(t *testing.T, fsys *vfs.Mem) {
			if err := fsys.Remove("data/MANIFEST"); err != nil {
				t.Fatal(err)
			}
		}},
		{"manifest and segments are missing", func(t *testing.T, fsys *vfs.Mem) {
			for _, name := range append(segmentNames(t, fsys), "data/MANIFEST") {
				if err := fsys.Remove(name); err != nil {
					t.Fatal(err)
				}
			}
		}},
		{"the rebuild marker exists", func(t *testing.T, fsys *vfs.Mem) {
			if err := vfs.WriteFileAtomic(fsys, "data", identity.RebuildName, []byte("for a reason\n")); err != nil {
				t.Fatal(err)
			}
		}},
	}
}

// TestClusterRebuilds checks that a node with any kind of corrupt state opens, reports that it is
// rebuilding, rejects requests, and fetches the missing state from its peers.
func TestClusterRebuilds(t *testing.T) {
	for _, d := range corruptions() {
		t.Run(d.name, func(t *testing.T) {
			c := nodetest.NewCluster(t, 3, nodetest.WithoutCompaction)
			c.Leader()
			c.FillSegments(4)
			c.AwaitEqualLedgers()
			victim := c.Follower().ID()
			c.Kill(victim)
			c.FillSegments(1)
			d.do(t, c.Member(victim).FS)
			c.Restart(victim)
			n := c.Node(victim)
			if st := n.Status(); !strings.Contains(st.Fault, "rebuilding from peers") || st.Ready {
				t.Fatalf("the node is not rebuilding: %+v", st)
			}
			if _, err, done := n.Driver().Begin(nodetest.Put("k", "v"), c.Now).Outcome(); !done || !isUnavailable(err, nodeapi.NotReady) {
				t.Fatalf("write during a rebuild: %v", err)
			}
			if _, err, done := n.Driver().BeginBarrier(c.Now).Outcome(); !done || !isUnavailable(err, nodeapi.NotReady) {
				t.Fatalf("read during a rebuild: %v", err)
			}
			if _, err := n.Ledger().Get([]byte("k/1"), ledger.Selector{}); !errors.Is(err, ledger.ErrRebuilding) {
				t.Fatalf("local read during a rebuild: %v", err)
			}
			awaitCaughtUp(c)
			if st := n.Status(); st.Fault != "" {
				t.Fatalf("fault is %q", st.Fault)
			}
			c.FillSegments(1)
			awaitCaughtUp(c)
			c.Kill(victim)
			c.Restart(victim)
			if c.Node(victim).IsRebuilding() {
				t.Fatal("the node is rebuilding again after a restart")
			}
			awaitCaughtUp(c)
		})
	}
}

func isUnavailable(err error, reason nodeapi.Reason) bool {
	var u *nodeapi.Unavailable
	return errors.As(err, &u) && u.Reason == reason
}

// TestClusterRebuildsThroughCrashes repeatedly crashes a node during its rebuild.
func TestClusterRebuildsThroughCrashes(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nodetest.TrimEarly)
	c.Leader()
	c.FillSegments(4)
	c.AwaitEqualLedgers()
	victim := c.Follower().ID()
	c.Kill(victim)
	c.FillSegments(1)
	m := c.Member(victim)
	corruptFile(t, m.FS, segmentNames(t, m.FS)[0], 10, 100)
	corruptFile(t, m.FS, "data/MANIFEST", 50, 10_000)
	rnd := rand.New(rand.NewPCG(1, 1))
	for range 40 {
		c.Restart(victim)
		for range rnd.IntN(60) {
			c.Step(m)
			c.Deliver()
			for _, o := range c.Machines {
				if o != m {
					c.Step(o)
				}
			}
		}
		keep := []vfs.Keep{vfs.KeepNone, vfs.KeepAll, vfs.KeepRandom}[rnd.IntN(3)]
		m.FS = m.FS.CrashClone(vfs.CrashOptions{Keep: keep, Rand: rnd})
		m.Node = nil
		c.Wire = nil
	}
	c.Restart(victim)
	awaitCaughtUp(c)
}

// TestDivergedReplicaRebuilds makes one follower apply an extra write, so that its segment root
// differs from the agreed one. The follower fails and is rebuilt at its next start. The other
// members are unaffected.
func TestDivergedReplicaRebuilds(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nodetest.TrimEarly)
	c.Leader()
	c.FillSegments(2)
	victim := c.Follower()
	id := victim.ID()
	c.MustWrite(c.Leader(), "flipped", strings.Repeat("x", 100))
	c.AwaitEqualLedgers()
	// Simulate bad memory or a bug by applying a write on this node only.
	data, err := command.EncodeWrite(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("only here")}}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := victim.Ledger().Apply(victim.Ledger().AppliedIndex(), 1, data); err != nil {
		t.Fatal(err)
	}
	lead := c.Leader()
	want := len(lead.Ledger().Manifest().Segments) + 2
	for i := 0; len(lead.Ledger().Manifest().Segments) < want; i++ {
		c.MustWrite(lead, fmt.Sprint(i), strings.Repeat(".", 500))
	}
	c.Until("the diverged node fails", func() bool { return victim.Err() != nil })
	if !node.IsDiverged(victim.Err()) {
		t.Fatalf("got %v, want a DivergedError", victim.Err())
	}
	c.Kill(id)
	c.FillSegments(1)
	c.Restart(id)
	if !c.Node(id).IsRebuilding() {
		t.Fatal("the node is not rebuilding")
	}
	awaitCaughtUp(c)
	if got, err := c.Read(c.Node(id), "flipped"); err != nil || got != strings.Repeat("x", 100) {
		t.Fatalf("read after the rebuild: %q, %v", got, err)
	}
}

// TestCorruptSegmentIsRepairedWhileServing checks that a repair does not take the node out of
// service.
func TestCorruptSegmentIsRepairedWhileServing(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nodetest.WithoutCompaction)
	c.Leader()
	c.FillSegments(4)
	c.AwaitEqualLedgers()
	victim := c.Follower()
	corruptFile(t, c.Member(victim.ID()).FS, segmentNames(t, c.Member(victim.ID()).FS)[1], 10, 100)
	read := func() error {
		it, err := victim.Ledger().Entries(ledger.EntriesOptions{})
		if err != nil {
			return err
		}
		for it.Next() {
		}
		return it.Close()
	}
	if err := read(); !vfs.IsCorrupt(err) {
		t.Fatalf("got %v, want a corruption error", err)
	}
	c.Until("the repair", func() bool { return read() == nil })
	if victim.Err() != nil {
		t.Fatal(victim.Err())
	}
	awaitCaughtUp(c)
	names, err := c.Member(victim.ID()).FS.List("data/damaged")
	if err != nil || len(names) != 1 {
		t.Fatalf("want one quarantined file, got %v, %v", names, err)
	}
}

// TestLogCorruptionCausesNoRebuild checks that a corrupt log is not rebuilt, because no other
// member knows what this node has acknowledged.
func TestLogCorruptionCausesNoRebuild(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nodetest.TrimEarly)
	c.Leader()
	n := c.Follower()
	for file, want := range map[string]bool{"data/wal/0000000000000001.log": false, "data/segments/x.seg": true,
		"data/MANIFEST": true} {
		if err := fmt.Errorf("apply: %w", &vfs.CorruptError{File: file}); n.IsStateCorrupt(err) != want {
			t.Errorf("corruption in %s: isStateCorrupt = %v", file, !want)
		}
	}
	if n.IsStateCorrupt(errors.New("of another kind")) || !n.IsStateCorrupt(&ledger.DivergedError{}) {
		t.Error("isStateCorrupt must be true for divergence and false for unrelated errors")
	}
}

// TestSingleNodeIsNotRebuilt checks that a node without peers rejects a corrupt state and leaves it
// unchanged.
func TestSingleNodeIsNotRebuilt(t *testing.T) {
	c := nodetest.NewCluster(t, 1, nodetest.TrimEarly)
	c.Leader()
	c.FillSegments(4)
	c.Kill(1)
	m := c.Member(1)
	corruptFile(t, m.FS, "data/MANIFEST", 50, 10_000)
	if err := c.TryOpen(m); !vfs.IsCorrupt(err) {
		t.Fatalf("Open returned %v, want a corruption error", err)
	}
	if _, err := m.FS.Stat("data/REBUILD"); err == nil {
		t.Fatal("the rebuild marker was written")
	}
}
