package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/vfs"
)

const nextLevel = identity.Level + 1

// newOlderCluster returns a cluster whose directories and membership are at level 0. No node has run
// a step yet.
func newOlderCluster(t *testing.T, size int) *nodetest.Cluster {
	c := nodetest.NewCluster(t, size, nil)
	for _, m := range c.Machines {
		c.Kill(m.ID)
		markAsOlder(c, m)
		c.Restart(m.ID)
	}
	return c
}

// markAsOlder gives the directory of a stopped node the format of level 0.
func markAsOlder(c *nodetest.Cluster, m *nodetest.Machine) { markAsLevel(c, m, 0) }

func markAsLevel(c *nodetest.Cluster, m *nodetest.Machine, level uint16) {
	id := readIdentity(c, m)
	id.Format = identity.FormatOf(level)
	testkit.NoError(c.T, id.Write(m.FS, m.Options.Dir))
}

func readIdentity(c *nodetest.Cluster, m *nodetest.Machine) *identity.Record {
	c.T.Helper()
	id, err := identity.Read(m.FS, m.Options.Dir)
	testkit.NoError(c.T, err)
	return id
}

// expectLevel checks that the running members stay at a feature level, and that their directories
// record it.
func expectLevel(c *nodetest.Cluster, level uint16, state string) {
	c.T.Helper()
	c.Tick(30)
	for _, m := range c.Machines {
		if m.Node == nil {
			continue
		}
		marked, st := m.Node.Identity().Level(), m.Node.Status()
		if marked != level || st.Level != level || st.Upgrade.State != state || !st.Ready {
			c.T.Fatalf("node %d: the directory has level %d; %+v; want level %d, %s", m.ID, marked, st, level, state)
		}
	}
}

// startNextRelease restarts a node as one that supports nextLevel.
func startNextRelease(c *nodetest.Cluster, id uint64) {
	if c.Levels == nil {
		c.Levels = make(map[uint64]uint16)
	}
	c.Levels[id] = nextLevel
	c.Kill(id)
	node.SupportLevel(&c.Member(id).Options, nextLevel)
	c.Restart(id)
}

func TestQuorumRaisesOlderClusterToFloor(t *testing.T) {
	c := newOlderCluster(t, 3)
	c.Kill(3)
	early := c.Node(1).Driver().Begin(nodetest.Put("early", "v"), time.Time{})
	_, err := c.AwaitOutcome(early)
	testkit.NoError(t, err)
	expectLevel(c, identity.Floor, nodeapi.UpgradeUnconfirmed)

	log := c.Leader().Driver().LogReader()
	entries, err := log.Entries(1, log.LastIndex()+1, 1<<20)
	testkit.NoError(t, err)
	for _, e := range entries {
		if e.Kind == raft.EntryNormal {
			t.Fatalf("entry %d is a command, and precedes the floor", e.Index)
		}
		if members, err := raft.ParseMembership(e.Data); err == nil && members.Level == identity.Floor {
			break
		}
	}

	c.Restart(3)
	expectLevel(c, identity.Floor, nodeapi.UpgradeUnconfirmed)
	c.AwaitEqualLedgers()
}

func TestMemberAmongOlderProgramsNamesRemedies(t *testing.T) {
	c := newOlderCluster(t, 3)
	c.Kill(2)
	c.Kill(3)
	c.Levels = map[uint64]uint16{2: identity.Floor - 1, 3: identity.Floor - 1}
	n := c.Node(1)
	for _, p := range []*node.Pending{n.Driver().Begin(nodetest.Put("k", "v"), time.Time{}), n.Driver().BeginBarrier(time.Time{})} {
		_, err := c.AwaitOutcome(p)
		if rejection, ok := errors.AsType[*nodeapi.Unavailable](err); !ok || rejection.Reason != nodeapi.NotReady {
			t.Errorf("got %v, want a rejection", err)
		}
	}
	c.Tick(30)
	st := n.Status()
	for _, want := range []string{"node 2 runs a release", "0.9.0 and run scribe upgrade confirm", "stop all members"} {
		if st.Ready || !strings.Contains(st.Fault, want) {
			t.Errorf("ready: %t; the fault %q lacks %q", st.Ready, st.Fault, want)
		}
	}
	if level := readIdentity(c, c.Member(1)).Level(); level != 0 {
		t.Errorf("the directory has level %d, so its former release cannot open it", level)
	}

	// One older member does not hold back a quorum.
	delete(c.Levels, 2)
	c.Restart(2)
	c.Until("the node is ready", func() bool { return n.Status().Ready })
	c.MustWrite(n, "k", "v")
	if st := n.Status(); st.Fault != "" || st.Members[2].Healthy || st.Members[2].Detail == "" {
		t.Errorf("beside a member that is too old: %+v", st)
	}
}

// TestFloorWaitsForSpace checks that a leader that cannot mark its directory because the disk is
// full serves nothing, and raises the level when there is space.
func TestFloorWaitsForSpace(t *testing.T) {
	c := newOlderCluster(t, 1)
	n, fsys := c.Node(1), c.Member(1).FS
	fsys.SetLimit(1)
	c.Leader()
	read := n.Driver().BeginBarrier(time.Time{})
	c.Tick(50)
	_, err, isDone := read.Outcome()
	if st := n.Status(); n.IsLogWriterBlocked() || st.Level != 0 || st.Ready || (isDone && err == nil) {
		t.Fatalf("on a full disk: the log is blocked: %t; the read is done: %t; %+v", n.IsLogWriterBlocked(), isDone, st)
	}
	fsys.SetLimit(0)
	c.Until("the level rises", func() bool { return n.Status().Level == identity.Floor })
	c.Until("the disk fault is cleared", func() bool { return n.Status().WritesFault == "" })
	c.MustWrite(n, "key", "value")
}

// TestDirectoryIsMarkedFirst checks that neither a leader nor a follower logs a feature level before
// IDENTITY records that level.
func TestDirectoryIsMarkedFirst(t *testing.T) {
	for _, size := range []int{1, 3} {
		c := newOlderCluster(t, size)
		c.Kill(1)
		if size > 1 {
			c.Leader()
		}
		m := c.Member(1)
		m.Hook = func(op vfs.Op) vfs.Decision {
			if op.Kind == vfs.OpRename && strings.HasSuffix(op.NewName, identity.FileName) {
				return vfs.Decision{Err: vfs.ErrInjected}
			}
			return vfs.Decision{}
		}
		c.Restart(1)
		c.Until("the node fails to mark its directory", func() bool { return m.Node.Err() != nil })
		c.Kill(1)
		m.Hook = nil
		c.Restart(1)
		if level := m.Node.Status().Level; level != 0 {
			t.Errorf("%d members: the log has level %d although IDENTITY could not be written", size, level)
		}
	}
}

func TestNextLevelWaitsForConfirmation(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	expectError := func(err error, want string) {
		t.Helper()
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Fatalf("got %v, want %s", err, want)
		}
	}
	confirm := func() error {
		return c.AwaitChange(c.Follower().Driver().BeginChange(membership.Confirm, 0, time.Time{}))
	}
	useFeature := func() error { return c.Node(1).RequireLevel(nextLevel, "new things") }
	expectLevel(c, identity.Level, nodeapi.UpgradeDone)

	startNextRelease(c, 1)
	startNextRelease(c, 2)
	expectLevel(c, identity.Level, nodeapi.UpgradeRolling)
	expectError(confirm(), "runs an older version")
	expectError(useFeature(), "node 3")

	startNextRelease(c, 3)
	expectLevel(c, identity.Level, nodeapi.UpgradeUnconfirmed)
	expectError(useFeature(), "scribe upgrade confirm")

	c.Join(c.Leader(), 4, true)
	startNextRelease(c, 4)
	expectLevel(c, identity.Level, nodeapi.UpgradeUnconfirmed)
	c.Kill(4)
	c.Tick(20)
	expectError(confirm(), "scribe leave 4")
	c.Restart(4)
	expectLevel(c, identity.Level, nodeapi.UpgradeUnconfirmed)
	for range 2 {
		testkit.NoError(t, confirm())
		expectLevel(c, nextLevel, nodeapi.UpgradeDone)
	}
	testkit.NoError(t, useFeature())
}

func TestMonitorKeyWaitsForConfirmation(t *testing.T) {
	c := newOlderCluster(t, 3)
	expectLevel(c, identity.Floor, nodeapi.UpgradeUnconfirmed)
	add := func(role access.Role) error {
		key := access.Key{Name: string(role), Role: role, Secrets: []access.Secret{{SHA256: access.Hash{role[0]}}}}
		_, err := c.AwaitOutcome(c.Leader().Driver().BeginKeys("admin", time.Time{}, func(keys *access.Table) (access.Change, error) {
			return keys.Add(key, "", time.Unix(0, 0))
		}))
		return err
	}
	testkit.NoError(t, add(access.Admin))

	if err := add(access.Monitor); !strings.Contains(fmt.Sprint(err), "scribe upgrade confirm") {
		t.Fatalf("before the confirmation: %v", err)
	}

	testkit.NoError(t, c.AwaitChange(c.Leader().Driver().BeginChange(membership.Confirm, 0, time.Time{})))
	expectLevel(c, identity.Level, nodeapi.UpgradeDone)
	testkit.NoError(t, add(access.Monitor))
}

func TestPolicyConfirmsNextLevel(t *testing.T) {
	c := nodetest.NewCluster(t, 3, func(o *node.Options) { o.MembershipPolicy.AutoConfirm = true })
	c.Leader()
	startNextRelease(c, 1)
	startNextRelease(c, 2)
	expectLevel(c, identity.Level, nodeapi.UpgradeRolling)
	startNextRelease(c, 3)
	expectLevel(c, nextLevel, nodeapi.UpgradeDone)
}

func TestRestoredLedgerHasNewestLevel(t *testing.T) {
	_, store, published := newArchivedCluster(t)
	for _, size := range []int{1, 3} {
		c := nodetest.NewCluster(t, size, func(o *node.Options) {
			withColdStore(store)(o)
			o.Restore = published
		})
		expectLevel(c, identity.Level, nodeapi.UpgradeDone)
	}
}

// TestHigherLevelIsPublished checks that the archive gets a new feature level although the policy
// would wait for days, and that it then comes to rest.
func TestHigherLevelIsPublished(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.MinAge = 100 * time.Hour },
		func(o *node.Options) { o.MembershipPolicy.AutoConfirm = true })
	c.Fill(1)
	_, err := c.RunRound(c.Leader(), false)
	testkit.NoError(t, err)
	readPublished := func() (level uint16, size uint64) {
		p, err := archive.Read(t.Context(), c.Store)
		testkit.NoError(t, err)
		members, err := raft.ParseMembership(p.State.Members)
		testkit.NoError(t, err)
		return members.Level, p.State.TreeSize
	}
	if level, _ := readPublished(); level != identity.Level {
		t.Fatalf("the archive starts at level %d", level)
	}
	for _, m := range c.Machines {
		startNextRelease(c.Cluster, m.ID)
	}
	c.Until("the archive has the level", func() bool {
		level, _ := readPublished()
		return level == nextLevel
	})
	_, size := readPublished()
	c.Tick(300)
	if _, now := readPublished(); now != size {
		t.Errorf("the archive has grown from %d to %d entries without a write", size, now)
	}
}
