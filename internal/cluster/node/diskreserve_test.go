package node_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/segfile"
)

// loggedLines collects log output.
type loggedLines struct{ lines []string }

func (l *loggedLines) Write(b []byte) (int, error) {
	l.lines = append(l.lines, string(b))
	return len(b), nil
}

func (l *loggedLines) count(text string) (n int) {
	for _, line := range l.lines {
		if strings.Contains(line, text) {
			n++
		}
	}
	return n
}

// TestReserveIsKept writes until writes are rejected. The reserve and the space for the memtables
// must then be free. The node's own work, including an election, must proceed within the reserve,
// and writes must resume when there is space.
func TestReserveIsKept(t *testing.T) {
	var log loggedLines
	const reserve = 20 << 20
	c := nodetest.NewCluster(t, 1, func(o *node.Options) {
		o.DiskReserveBytes = reserve
		o.WAL.FileBytes, o.Ledger.SealBytes, o.Ledger.SealAge = 1<<20, 12<<20, -1
		o.Ledger.Compression = segfile.NoCompression
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	m := c.Member(1)
	const disk = 80 << 20
	m.FS.SetLimit(disk)
	n := c.Leader()
	value := strings.Repeat("x", 64<<10)
	var err error
	written := 0
	for err == nil {
		if written++; written == 2000 {
			t.Fatal("the disk is never full")
		}
		_, err = c.Write(n, fmt.Sprintf("key-%04d", written), value)
		c.Now = c.Now.Add(time.Millisecond)
	}
	if !nodetest.IsDiskFull(err) || !strings.Contains(err.Error(), "node 1") {
		t.Fatalf("on a full disk: %v", err)
	}
	space, _ := m.FS.Space("data")
	if unflushed := n.Ledger().UnflushedBytes(); unflushed < 4<<20 || int64(space.Free) < reserve+unflushed-2<<20 {
		t.Errorf("%d bytes are free, of a reserve of %d, with %d to flush", space.Free, reserve, unflushed)
	}
	if st := n.Status(); !strings.Contains(st.WritesFault, "free") || !st.Ready || st.Members[0].Healthy ||
		st.Members[0].Detail == "" {
		t.Errorf("status with a low disk: %+v", st)
	}
	if log.count("low on disk space") != 1 || log.count("space again") != 0 {
		t.Errorf("logged: %q", log.lines)
	}
	if !n.HasMetrics() || n.ReserveBytes() < reserve || n.FreeBytes() <= 0 {
		t.Errorf("free %d, reserve %d", n.FreeBytes(), n.ReserveBytes())
	}
	if got, err := c.Read(n, "key-0001"); err != nil || got != value {
		t.Errorf("a read: %v", err)
	}

	// A seal uses the reserve. Flushing lets log files be removed, which frees space.
	through, _ := n.Ledger().Root()
	p := n.Driver().BeginCommand(ledger.SealNow(), time.Time{})
	if _, err, _ := p.Outcome(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.AwaitOutcome(p); err != nil {
		t.Fatalf("a seal: %v", err)
	}
	c.Until("a flush", func() bool {
		installed, err := n.Ledger().Installed()
		if err != nil {
			t.Fatalf("flush inside the reserve: %v", err)
		}
		return installed >= through
	})

	// Other programs fill the rest of the disk, and the power fails. The node must still start,
	// become the leader and serve reads.
	m.FS.SetLimit(m.FS.Used())
	c.Tick(11)
	if _, err := c.Write(n, "more", "x"); !nodetest.IsDiskFull(err) {
		t.Fatalf("with no space at all: %v", err)
	}
	c.Kill(1)
	m.FS.SetLimit(m.FS.Used())
	c.Restart(1)
	n = c.Leader()
	if got, err := c.Read(n, "key-0001"); err != nil || got != value {
		t.Errorf("a read after a restart with no space: %v", err)
	}
	if _, err := c.Write(n, "more", "x"); !nodetest.IsDiskFull(err) {
		t.Errorf("after a restart with no space: %v", err)
	}
	log.lines = nil
	m.FS.SetLimit(4 * disk)
	c.Tick(11)
	c.MustWrite(n, "more", value)
	if st := n.Status(); st.WritesFault+st.Warning != "" || !st.Members[0].Healthy {
		t.Errorf("with space again: %+v", st)
	}
	if log.count("disk space again") != 1 {
		t.Errorf("logged: %q", log.lines)
	}
}

// TestReserveHysteresis checks that writes do not flap when the free space is close to the reserve.
func TestReserveHysteresis(t *testing.T) {
	const reserve = 8 << 20
	c := nodetest.NewCluster(t, 1, func(o *node.Options) { o.DiskReserveBytes = reserve })
	n, m := c.Leader(), c.Member(1)
	short := func(free int64) bool {
		m.FS.SetLimit(m.FS.Used() + free + n.Ledger().UnflushedBytes())
		c.Tick(11)
		return n.Driver().IsDiskLow()
	}
	if short(reserve) {
		t.Error("the disk is low with the whole reserve free")
	}
	if !short(reserve - 64<<10) {
		t.Error("the disk is not low with less than the reserve free")
	}
	if !short(reserve + reserve/16) {
		t.Error("the disk recovered within the hysteresis margin")
	}
	if short(reserve + reserve/8) {
		t.Error("the disk is still low with an eighth more than the reserve free")
	}
}

func TestDefaultReserve(t *testing.T) {
	c := nodetest.NewCluster(t, 1, nil)
	n := c.Leader()
	for total, want := range map[uint64]int64{
		0: node.MinFreeBytes + 64<<10, 100 << 20: node.MinFreeBytes + 64<<10, 10 << 30: (10 << 30) / 100, 1 << 50: 1 << 30,
	} {
		if got := n.Driver().BaseReserve(total); got != want {
			t.Errorf("reserve for a disk of %d bytes is %d, want %d", total, got, want)
		}
	}
}

// fillDisk leaves a node without free space, and FreeDisk reverts that.
func fillDisk(c *nodetest.Cluster, id uint64) {
	m := c.Member(id)
	m.FS.SetLimit(m.FS.Used())
}

// healthyMembers returns the members that n reports as healthy.
func healthyMembers(n *node.Node) (ids []uint64) {
	for _, m := range n.Status().Members {
		if m.Healthy {
			ids = append(ids, m.NodeID)
		}
	}
	return ids
}

// TestFollowerWithFullDisk checks that one full disk of three does not stop writes, is reported by
// all nodes, and that its node catches up later. A second full disk, or a failed node, causes
// rejections that name the full disks.
func TestFollowerWithFullDisk(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead := c.Leader()
	var others []uint64
	for id := uint64(1); id <= 3; id++ {
		if id != lead.ID() {
			others = append(others, id)
		}
	}
	a, b := others[0], others[1]
	c.Tick(20)
	fillDisk(c, a)
	c.Tick(20)
	for i := range 40 { // more than a log file
		c.MustWrite(lead, fmt.Sprintf("key-%02d", i), strings.Repeat("x", 8<<10))
	}
	if lead = c.Leader(); len(healthyMembers(lead)) != 2 {
		t.Errorf("the leader reports %v as healthy, but the disk of node %d is full", healthyMembers(lead), a)
	}
	for _, id := range []uint64{a, b} {
		for _, m := range c.Node(id).Status().Members {
			if m.Healthy == (m.NodeID == a) || (m.Detail != "") != (m.NodeID == a) {
				t.Errorf("node %d reports node %d as healthy=%v, %q; the disk of node %d is full", id, m.NodeID, m.Healthy,
					m.Detail, a)
			}
		}
	}
	if st := c.Node(a).Status(); !strings.Contains(st.Warning, "disk is full") || st.WritesFault != "" {
		t.Errorf("node %d, whose disk is full: warning %q, writes %q", a, st.Warning, st.WritesFault)
	}
	if st := lead.Status(); st.WritesFault != "" {
		t.Errorf("the leader rejects writes: %s", st.WritesFault)
	}

	rejected := func(what string, names ...uint64) {
		t.Helper()
		_, err := c.Write(lead, "key", "value")
		if !nodetest.IsDiskFull(err) {
			t.Fatalf("%s: %v", what, err)
		}
		for _, id := range names {
			if !strings.Contains(err.Error(), fmt.Sprintf("node %d", id)) {
				t.Errorf("%s: %v does not name node %d", what, err, id)
			}
		}
	}
	fillDisk(c, b)
	c.Tick(20)
	rejected("two full disks", a, b)
	c.FreeDisk(b)
	c.Tick(20)
	c.MustWrite(lead, "key", "value")
	c.Pause(b)
	c.Tick(8) // the leader sees the node as inactive but has not stepped down yet
	if lead.RaftStatus().Leader == lead.ID() {
		rejected("one full disk, and one node down", a)
	}
	c.Resume(b)
	c.FreeDisk(a)
	lead = c.Leader()
	c.Tick(30)
	c.MustWrite(c.Leader(), "last", "value")
	c.AwaitEqualLedgers()
	if got := healthyMembers(c.Leader()); len(got) != 3 {
		t.Errorf("healthy at the end: %v", got)
	}
}

// TestLeaderWithFullDisk checks that a leader without space transfers leadership only to a node
// that has space.
func TestLeaderWithFullDisk(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead := c.Leader()
	c.Tick(20)
	id := lead.ID()
	full := id%3 + 1
	fillDisk(c, full)
	c.Tick(20)
	fillDisk(c, id)
	c.Until("a leader with space", func() bool {
		n := c.Leader()
		return n.ID() != id && n.ID() != full
	})
	c.Tick(20) // let the new leader receive the disk reports
	if _, err := c.Write(c.Leader(), "key", "value"); !nodetest.IsDiskFull(err) {
		t.Errorf("write with two of three disks full: %v", err)
	}
	c.FreeDisk(full)
	c.Tick(20)
	c.MustWrite(c.Leader(), "key", "value")
}

// TestFollowerLeavesSpaceForSegments checks that replication does not use up the space that a
// follower needs to flush its memtables.
func TestFollowerLeavesSpaceForSegments(t *testing.T) {
	c := nodetest.NewCluster(t, 3, func(o *node.Options) {
		o.WAL.FileBytes, o.Ledger.SealBytes, o.DiskReserveBytes = 1<<20, 1<<30, 1
	})
	lead, n := c.Leader(), c.Follower()
	m := c.Member(n.ID())
	c.Tick(20)
	m.FS.SetLimit(m.FS.Used() + node.MinFreeBytes + 8<<20)
	for i := range 12 << 20 / (64 << 10) {
		c.MustWrite(lead, fmt.Sprintf("key-%03d", i), strings.Repeat("x", 64<<10))
	}
	space, _ := m.FS.Space("data")
	// The follower made its decision before the current and the next log file were filled.
	if least := node.MinFreeBytes + n.Ledger().UnflushedBytes() - 2*n.Log().FileBytes(); int64(space.Free) < least ||
		space.Free > node.MinFreeBytes+8<<20 {
		t.Errorf("%d bytes are free, want at least %d", space.Free, least)
	}
	if n.AwaitedBytes() == 0 || n.Driver().LogReader().LastIndex() == lead.Driver().LogReader().LastIndex() {
		t.Error("the follower's log is not waiting for space")
	}
	m.FS.SetLimit(0)
	c.Tick(20)
	c.AwaitEqualLedgers()
}
