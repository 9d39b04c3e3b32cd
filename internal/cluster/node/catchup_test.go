package node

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
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// trimEarly retains as little of the log as possible, and uses many small log files.
func trimEarly(o *Options) {
	o.KeepLogBytes = -1
	o.WAL.FileBytes = 16 << 10
	o.Ledger.BlockCacheBytes = 1
	o.Ledger.CheckEvery = 64
}

// withoutCompaction is like trimEarly, but also disables compaction so that there are several
// segments.
func withoutCompaction(o *Options) {
	trimEarly(o)
	o.Ledger.CompactFanIn = -1
}

// fillSegments writes until the given number of new segments is installed on every running node.
func (c *cluster) fillSegments(segments int) {
	c.t.Helper()
	lead := c.leader()
	through, _ := lead.ledger.Installed()
	for i := 0; segments > 0; i++ {
		c.mustWrite(lead, fmt.Sprintf("k/%d", i%10), strings.Repeat(fmt.Sprint(through, i, "."), 200))
		// compactions may reduce the number of segments in the meantime
		if now, _ := lead.ledger.Installed(); now > through {
			through = now
			segments--
		}
	}
	c.tick(3)
}

// newLaggingCluster returns a three-node cluster in which node 3 is down and needs a snapshot, and
// the number of segments that node 3 has.
func newLaggingCluster(t *testing.T) (c *cluster, had int) {
	c = newCluster(t, 3, trimEarly)
	c.leader()
	if c.node(3).raft.core.SoftState().Leader == 3 {
		// A leader's log may be longer than those of the others.
		c.awaitChange(c.node(3).Driver().BeginChange(membership.Transfer, 1, c.now.Add(time.Minute)))
	}
	c.fillSegments(2)
	c.awaitEqualLedgers()
	had = len(c.node(3).ledger.Manifest().Segments)
	last := c.node(3).log.LastIndex()
	c.kill(3)
	c.fillSegments(4)
	if first := c.leader().log.FirstIndex(); first <= last+1 {
		t.Fatalf("the log starts at %d, so node 3 can still get entry %d", first, last+1)
	}
	return c, had
}

// awaitCaughtUp waits until all running nodes have a state and identical ledgers.
func (c *cluster) awaitCaughtUp() {
	c.t.Helper()
	c.until("every node has a state", func() bool {
		return !slices.ContainsFunc(c.nodes, func(m *machine) bool { return m.node == nil || m.node.raft.core == nil })
	})
	c.leader()
	c.mustWrite(c.leader(), "last", "word")
	c.awaitEqualLedgers()
	for _, m := range c.nodes {
		if m.node.Err() != nil {
			c.t.Fatalf("node %d has failed: %v", m.id, m.node.Err())
		}
		if got, err := c.read(m.node, "last"); err != nil || got != "word" {
			c.t.Fatalf("node %d reads %q, %v", m.id, got, err)
		}
		it, err := m.node.ledger.Entries(ledger.EntriesOptions{})
		if err != nil {
			c.t.Fatal(err)
		}
		for it.Next() {
		}
		if err := it.Close(); err != nil {
			c.t.Fatal(err)
		}
	}
}

// TestClusterCatchesUp checks that a node that was down while the log was trimmed installs a
// snapshot. It keeps its own segments, fetches little more than the missing ones, and continues
// with the log after them.
func TestClusterCatchesUp(t *testing.T) {
	c, _ := newLaggingCluster(t)
	c.restart(3)
	n := c.node(3)
	has := make(map[string]bool)
	for _, s := range n.ledger.Manifest().Segments {
		has[s.ID] = true
	}
	c.member(3).suspended["apply"] = true
	c.until("the snapshot is ready to install", func() bool {
		return n.writer.isAwaitingInstall()
	})
	for n.copier.Installed() == 0 {
		if _, err := n.Driver().ApplyStep(); err != nil {
			t.Fatal(err)
		}
	}
	if at := n.copier.Installed(); n.applied.index.Load() < at {
		t.Errorf("applied index is %d after a snapshot at %d", n.applied.index.Load(), at)
	}
	c.member(3).suspended["apply"] = false
	c.awaitCaughtUp()
	if got := counterValue(t, n, "scribe_node_snapshots_installed_total"); got != 1 {
		t.Errorf("installed %v snapshots, want 1", got)
	}
	missing := 0
	for _, s := range n.ledger.Manifest().Segments {
		if !has[s.ID] {
			missing += int(s.Bytes)
		}
	}
	if got := int(counterValue(t, n, "scribe_node_snapshot_fetched_bytes_total")); got > missing+missing/10+4_000 {
		t.Errorf("%d bytes were fetched for %d that were missing", got, missing)
	}
	c.kill(3)
	c.restart(3) // from the installed state
	c.awaitCaughtUp()
	for _, name := range []string{"INSTALL", "REBUILD"} {
		if _, err := c.member(3).fsys.Stat("data/" + name); err == nil {
			t.Errorf("%s was not removed", name)
		}
	}
}

// TestWriteInSnapshotIsUnknown partitions a leader after its entry has reached the other members,
// which commit it and trim their logs. The old leader then receives a snapshot that contains the
// write, so it can neither confirm nor retry it.
func TestWriteInSnapshotIsUnknown(t *testing.T) {
	c := newCluster(t, 3, trimEarly)
	old := c.leader()
	c.fillSegments(1)
	id := old.opts.NodeID
	c.lost = func(p packet) bool { return p.to == id }
	write := old.Driver().Begin(put("w", "once"), c.now.Add(time.Hour))
	c.settle()
	c.lost = func(p packet) bool { return p.to == id || p.from == id }
	var lead *Node
	c.until("another leader", func() bool {
		for _, m := range c.nodes {
			if m.id != id && m.node.raft.core.SoftState().Leader == m.id {
				lead = m.node
			}
		}
		return lead != nil
	})
	for i := 0; lead.log.FirstIndex() <= old.log.LastIndex()+1; i++ {
		if i == 1000 {
			t.Fatal("the log is not trimmed")
		}
		c.mustWrite(lead, fmt.Sprintf("k/%d", i%10), strings.Repeat(".", 500))
	}
	c.lost = nil
	_, err := c.awaitOutcome(write)
	if !isUnavailable(err, nodeapi.OutcomeUnknown) {
		t.Fatalf("got %v, want an unknown outcome", err)
	}
	c.awaitCaughtUp()
	if n := counterValue(t, old, "scribe_node_snapshots_installed_total"); n != 1 {
		t.Fatalf("installed %v snapshots, want 1", n)
	}
	it, err := lead.ledger.History([]byte("w"), 1<<40, true)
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
	m := c.member(3)
	const rounds = 40
	count := int64(0) // the number of disk mutations in a complete catch-up
	for round := range int64(rounds) {
		at := int64(-1) // the first round only counts
		if round > 0 {
			at = round * count / rounds
		}
		mem, mutations := m.fsys, int64(0)
		keep := []vfs.Keep{vfs.KeepNone, vfs.KeepAll, vfs.KeepRandom}[round%3]
		var image *vfs.Mem
		c.seed++
		m.opts.Seed, m.opts.Network, m.opts.Registerer = c.seed, &testNetwork{c: c, from: 3}, prometheus.NewRegistry()
		m.opts.FS = vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
			if op.Kind.Mutates() {
				if mutations == at {
					image = mem.CrashClone(vfs.CrashOptions{Keep: keep, Rand: rand.New(rand.NewPCG(uint64(at), 1))})
				}
				mutations++
			}
			return vfs.Decision{}
		})
		var err error
		if m.node, err = Open(m.opts); err != nil {
			t.Fatal(err)
		}
		// Drop the node's messages after the crash. Otherwise the other members would rely on
		// acknowledgements that are not on its disk.
		c.lost = func(p packet) bool { return image != nil && p.from == 3 }
		lead := c.leader()
		c.until("the node crashes or catches up", func() bool {
			return image != nil || m.node.Status().AppliedIndex == lead.Status().AppliedIndex
		})
		c.lost = nil
		if image != nil {
			c.wire = slices.DeleteFunc(c.wire, func(p packet) bool { return p.to == 3 || p.from == 3 })
			m.fsys = image
			c.restart(3)
			if m.node.rebuilding.Load() {
				t.Fatalf("round %d: the crash corrupted the state: %s", round, m.node.Status().Fault)
			}
		} else {
			count = mutations
		}
		c.awaitCaughtUp()
		c.kill(3)
		c.fillSegments(2)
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
			c := newCluster(t, 3, withoutCompaction)
			c.leader()
			c.fillSegments(4)
			c.awaitEqualLedgers()
			victim := c.follower().opts.NodeID
			c.kill(victim)
			c.fillSegments(1)
			d.do(t, c.member(victim).fsys)
			c.restart(victim)
			n := c.node(victim)
			if st := n.Status(); !strings.Contains(st.Fault, "rebuilding from peers") || st.Ready {
				t.Fatalf("the node is not rebuilding: %+v", st)
			}
			if _, err, done := n.Driver().Begin(put("k", "v"), c.now).Outcome(); !done || !isUnavailable(err, nodeapi.NotReady) {
				t.Fatalf("write during a rebuild: %v", err)
			}
			if _, err, done := n.Driver().BeginBarrier(c.now).Outcome(); !done || !isUnavailable(err, nodeapi.NotReady) {
				t.Fatalf("read during a rebuild: %v", err)
			}
			if _, err := n.ledger.Get([]byte("k/1"), ledger.Selector{}); !errors.Is(err, ledger.ErrRebuilding) {
				t.Fatalf("local read during a rebuild: %v", err)
			}
			c.awaitCaughtUp()
			if st := n.Status(); st.Fault != "" {
				t.Fatalf("fault is %q", st.Fault)
			}
			c.fillSegments(1)
			c.awaitCaughtUp()
			c.kill(victim)
			c.restart(victim)
			if c.node(victim).rebuilding.Load() {
				t.Fatal("the node is rebuilding again after a restart")
			}
			c.awaitCaughtUp()
		})
	}
}

func isUnavailable(err error, reason nodeapi.Reason) bool {
	var u *nodeapi.Unavailable
	return errors.As(err, &u) && u.Reason == reason
}

// TestClusterRebuildsThroughCrashes repeatedly crashes a node during its rebuild.
func TestClusterRebuildsThroughCrashes(t *testing.T) {
	c := newCluster(t, 3, trimEarly)
	c.leader()
	c.fillSegments(4)
	c.awaitEqualLedgers()
	victim := c.follower().opts.NodeID
	c.kill(victim)
	c.fillSegments(1)
	m := c.member(victim)
	corruptFile(t, m.fsys, segmentNames(t, m.fsys)[0], 10, 100)
	corruptFile(t, m.fsys, "data/MANIFEST", 50, 10_000)
	rnd := rand.New(rand.NewPCG(1, 1))
	for range 40 {
		c.restart(victim)
		for range rnd.IntN(60) {
			c.step(m)
			c.deliver()
			for _, o := range c.nodes {
				if o != m {
					c.step(o)
				}
			}
		}
		keep := []vfs.Keep{vfs.KeepNone, vfs.KeepAll, vfs.KeepRandom}[rnd.IntN(3)]
		m.fsys = m.fsys.CrashClone(vfs.CrashOptions{Keep: keep, Rand: rnd})
		m.node = nil
		c.wire = nil
	}
	c.restart(victim)
	c.awaitCaughtUp()
}

// TestDivergedReplicaRebuilds makes one follower apply an extra write, so that its segment root
// differs from the agreed one. The follower fails and is rebuilt at its next start. The other
// members are unaffected.
func TestDivergedReplicaRebuilds(t *testing.T) {
	c := newCluster(t, 3, trimEarly)
	c.leader()
	c.fillSegments(2)
	victim := c.follower()
	id := victim.opts.NodeID
	c.mustWrite(c.leader(), "flipped", strings.Repeat("x", 100))
	c.awaitEqualLedgers()
	// Simulate bad memory or a bug by applying a write on this node only.
	data, err := command.EncodeWrite(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("only here")}}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := victim.ledger.Apply(victim.ledger.AppliedIndex(), 1, data); err != nil {
		t.Fatal(err)
	}
	lead := c.leader()
	want := len(lead.ledger.Manifest().Segments) + 2
	for i := 0; len(lead.ledger.Manifest().Segments) < want; i++ {
		c.mustWrite(lead, fmt.Sprint(i), strings.Repeat(".", 500))
	}
	c.until("the diverged node fails", func() bool { return victim.Err() != nil })
	if !isDiverged(victim.Err()) {
		t.Fatalf("got %v, want a DivergedError", victim.Err())
	}
	c.kill(id)
	c.fillSegments(1)
	c.restart(id)
	if !c.node(id).rebuilding.Load() {
		t.Fatal("the node is not rebuilding")
	}
	c.awaitCaughtUp()
	if got, err := c.read(c.node(id), "flipped"); err != nil || got != strings.Repeat("x", 100) {
		t.Fatalf("read after the rebuild: %q, %v", got, err)
	}
}

// TestCorruptSegmentIsRepairedWhileServing checks that a repair does not take the node out of
// service.
func TestCorruptSegmentIsRepairedWhileServing(t *testing.T) {
	c := newCluster(t, 3, withoutCompaction)
	c.leader()
	c.fillSegments(4)
	c.awaitEqualLedgers()
	victim := c.follower()
	corruptFile(t, c.member(victim.opts.NodeID).fsys, segmentNames(t, c.member(victim.opts.NodeID).fsys)[1], 10, 100)
	read := func() error {
		it, err := victim.ledger.Entries(ledger.EntriesOptions{})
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
	c.until("the repair", func() bool { return read() == nil })
	if victim.Err() != nil {
		t.Fatal(victim.Err())
	}
	c.awaitCaughtUp()
	names, err := c.member(victim.opts.NodeID).fsys.List("data/damaged")
	if err != nil || len(names) != 1 {
		t.Fatalf("want one quarantined file, got %v, %v", names, err)
	}
}

// TestLogCorruptionCausesNoRebuild checks that a corrupt log is not rebuilt, because no other
// member knows what this node has acknowledged.
func TestLogCorruptionCausesNoRebuild(t *testing.T) {
	c := newCluster(t, 3, trimEarly)
	c.leader()
	n := c.follower()
	for file, want := range map[string]bool{"data/wal/0000000000000001.log": false, "data/segments/x.seg": true,
		"data/MANIFEST": true} {
		if err := fmt.Errorf("apply: %w", &vfs.CorruptError{File: file}); n.rebuilder.isStateCorrupt(err) != want {
			t.Errorf("corruption in %s: isStateCorrupt = %v", file, !want)
		}
	}
	if n.rebuilder.isStateCorrupt(errors.New("of another kind")) || !n.rebuilder.isStateCorrupt(&ledger.DivergedError{}) {
		t.Error("isStateCorrupt must be true for divergence and false for unrelated errors")
	}
}

// TestSingleNodeIsNotRebuilt checks that a node without peers rejects a corrupt state and leaves it
// unchanged.
func TestSingleNodeIsNotRebuilt(t *testing.T) {
	c := newCluster(t, 1, trimEarly)
	c.leader()
	c.fillSegments(4)
	c.kill(1)
	m := c.member(1)
	corruptFile(t, m.fsys, "data/MANIFEST", 50, 10_000)
	if err := c.tryOpen(m); !vfs.IsCorrupt(err) {
		t.Fatalf("Open returned %v, want a corruption error", err)
	}
	if _, err := m.fsys.Stat("data/REBUILD"); err == nil {
		t.Fatal("the rebuild marker was written")
	}
}
