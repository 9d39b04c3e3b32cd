package node

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// newKeyedCluster returns a cluster whose members all support access keys.
func newKeyedCluster(t *testing.T, size int, edit func(*Options)) *cluster {
	c := newCluster(t, size, edit)
	c.levels = make(map[uint64]uint16)
	for _, m := range c.nodes {
		c.levels[m.id] = identity.Level
	}
	c.until("all members reach the level for access keys", func() bool {
		for _, m := range c.nodes {
			if m.node.Status().Level < identity.LevelKeys {
				return false
			}
		}
		return true
	})
	return c
}

// addKey adds an access key through n on behalf of principal.
func (c *cluster) addKey(n *Node, principal, name string, role access.Role) error {
	c.t.Helper()
	_, err := c.awaitOutcome(n.Driver().BeginKeys(principal, c.now.Add(10*time.Second), func(t *access.Table) (access.Change, error) {
		return t.Add(access.Key{Name: name, Role: role, Secrets: []access.Secret{{SHA256: access.Hash{byte(len(t.Keys()) + 1)}}}}, "", c.now)
	}))
	return err
}

func (c *cluster) mustAddKey(n *Node, principal, name string, role access.Role) {
	c.t.Helper()
	if err := c.addKey(n, principal, name, role); err != nil {
		c.t.Fatalf("key %s through node %d: %v", name, n.opts.NodeID, err)
	}
}

func (c *cluster) writeAs(n *Node, principal, key string) error {
	c.t.Helper()
	cmd := put(key, "v")
	cmd.Principal = principal
	_, err := c.awaitOutcome(n.Driver().Begin(cmd, c.now.Add(10*time.Second)))
	return err
}

// TestProtectionAppliesToAllNodes checks that the first access key, added through any node,
// protects the ledger on all nodes, and that an entry records its principal whichever node received
// the write.
func TestProtectionAppliesToAllNodes(t *testing.T) {
	c := newKeyedCluster(t, 3, nil)
	c.mustWrite(c.follower(), "early", "v")
	c.mustAddKey(c.follower(), "", "root", access.Admin)
	c.awaitEqualLedgers()
	lead := c.leader()
	for _, m := range c.nodes {
		keys, err := m.node.Access()
		if err != nil || !bytes.Equal(keys.Encode(), lead.ledger.Access().Encode()) || !keys.Protected() {
			t.Errorf("node %d has the keys %+v, %v", m.id, keys.Keys(), err)
		}
		if err := c.writeAs(m.node, "", "anonymous"); !errors.Is(err, ledger.ErrAnonymous) {
			t.Errorf("node %d accepted an anonymous write: %v", m.id, err)
		}
		if err := c.writeAs(m.node, "app", access.DefaultPrefix+"keys/eve"); !errors.Is(err, ledger.ErrReserved) {
			t.Errorf("node %d accepted a client write under the reserved prefix: %v", m.id, err)
		}
		if err := c.writeAs(m.node, "app", "known"); err != nil {
			t.Errorf("node %d rejected an authenticated write: %v", m.id, err)
		} else if e, err := m.node.ledger.Get([]byte("known"), ledger.Selector{}); err != nil || e.Principal != "app" {
			t.Errorf("through node %d: %+v, %v", m.id, e, err)
		}
		if err := c.addKey(m.node, "", "eve", access.Admin); !errors.Is(err, ledger.ErrAnonymous) {
			t.Errorf("node %d accepted an anonymous key change: %v", m.id, err)
		}
		c.mustAddKey(m.node, "root", "of-"+string(rune('0'+m.id)), access.Writer)
	}
}

// TestKeysWaitForLastMember checks that no access key enters the log through any node while one
// member runs an older version, and that the rejection names that member.
func TestKeysWaitForLastMember(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.levels = map[uint64]uint16{1: identity.Level, 2: identity.Level, 3: identity.LevelKeys - 1}
	c.leader()
	c.tick(50)
	var rejection *nodeapi.Unavailable
	if err := c.addKey(c.node(1), "", "root", access.Admin); !errors.As(err, &rejection) || !strings.Contains(rejection.Detail, "node 3") {
		t.Errorf("with a member of an older version: %v", err)
	}
	op := ledger.WriteOp{Op: tlog.OpPut, Key: []byte("p/keys/x")}
	data, err := command.EncodeReserved(&ledger.Command{Ops: []ledger.WriteOp{op}}, command.Reserved{Prefix: "p/"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	// as if they had seen a membership that was never committed
	for _, n := range []*Node{c.leader(), c.follower()} {
		p := &Pending{write: newProposal(bytes.Clone(data))}
		if err := n.submitter.enqueue(p.write); err != nil {
			t.Fatal(err)
		}
		if _, err := c.awaitOutcome(p); !errors.As(err, &rejection) || n.ledger.Access().Protected() {
			t.Errorf("proposed through node %d: %v", n.opts.NodeID, err)
		}
	}
	c.levels[3] = identity.Level
	c.until("the last member is upgraded", func() bool { return c.node(1).Status().Level == identity.LevelSigned })
	c.mustAddKey(c.node(1), "", "root", access.Admin)
}

// TestKeysExpireWithoutLeader checks that a node without a leader uses its access keys for the
// grace period, by its own clock, and then rejects all clients. The same applies after a pause or a
// restart.
func TestKeysExpireWithoutLeader(t *testing.T) {
	c := newKeyedCluster(t, 3, func(o *Options) { o.OfflineGrace = 5 * time.Second })
	c.mustAddKey(c.leader(), "", "root", access.Admin)
	c.awaitEqualLedgers()
	cut := c.follower()
	id := cut.opts.NodeID
	serves := func(when string, want bool) {
		t.Helper()
		keys, err := c.node(id).Access()
		if rejection := (*nodeapi.Unavailable)(nil); want != (err == nil) || want != keys.Protected() || !want && !errors.As(err, &rejection) {
			t.Errorf("%s: %v, %v", when, keys.Keys(), err)
		}
	}
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	c.tick(40)
	serves("4 s after the partition", true)
	c.tick(30)
	serves("7 s after the partition", false)
	c.kill(id)
	c.restart(id)
	c.tick(5)
	serves("restarted while partitioned", false)
	c.lost = nil
	c.awaitEqualLedgers()
	c.until("the node is ready", func() bool { return c.node(id).Status().Ready })
	serves("back", true)

	c.pause(id)
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	c.tick(100)
	serves("paused", false)
	c.resume(id)
	c.tick(1)
	serves("resumed with an outdated leader", false)
	c.lost = nil
	c.until("the node finds a leader", func() bool { _, err := c.node(id).Access(); return err == nil })
}

// TestKeysAfterSlowStart checks that a node whose first tick is late, as with a large log, can use
// its access keys once it is the leader.
func TestKeysAfterSlowStart(t *testing.T) {
	c := newKeyedCluster(t, 1, nil)
	c.mustAddKey(c.leader(), "", "root", access.Admin)
	c.kill(1)
	c.restart(1)
	c.now = c.now.Add(time.Minute)
	if err := c.node(1).Driver().Tick(); err != nil {
		t.Fatal(err)
	}
	c.settle()
	if keys, err := c.node(1).Access(); err != nil || !keys.Protected() {
		t.Errorf("%v, %v", keys.Keys(), err)
	}
}

// TestNeverTreatedAsUnprotected covers a node that was partitioned when the ledger became
// protected. It must reject anonymous clients once it contacts the leader, even before it applies
// the first key, and also when it restarts with that key only in its log.
func TestNeverTreatedAsUnprotected(t *testing.T) {
	c := newKeyedCluster(t, 3, nil)
	away := c.follower()
	id := away.opts.NodeID
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	c.until("the partitioned node loses its leader", func() bool { return c.node(id).raft.core.SoftState().Leader == 0 })
	lead := c.leaderExcluding(id)
	c.mustAddKey(lead, "", "root", access.Admin)
	if keys, err := c.node(id).Access(); err != nil || keys.Protected() {
		t.Fatalf("the partitioned node should still see an unprotected ledger: %v, %v", keys, err)
	}
	c.member(id).suspended["apply"] = true
	c.lost = nil
	c.until("the node learns that the ledger is protected", func() bool { _, err := c.node(id).Access(); return err != nil })

	// The leader rejects a removal that was requested on a node that still saw an unprotected
	// ledger.
	gone := c.node(id).Driver().BeginChange(membership.Leave, lead.opts.NodeID, c.now.Add(10*time.Second))
	if rejection := (*nodeapi.Unavailable)(nil); !errors.As(c.awaitChange(gone), &rejection) || len(lead.Status().Members) != 3 {
		t.Errorf("a member was removed without a key: %+v", lead.Status().Members)
	}

	c.until("the first key is in the node's log", func() bool { return c.node(id).identity.MayHoldKeys() })
	c.kill(id)
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	c.restart(id)
	c.member(id).suspended["apply"] = true
	if _, err := c.node(id).Access(); err == nil {
		t.Error("the ledger is unprotected after a restart with the first key in the log")
	}
	clear(c.member(id).suspended)
	c.lost = nil
	c.awaitEqualLedgers()
	c.until("the node has the keys", func() bool { keys, err := c.node(id).Access(); return err == nil && keys.Protected() })
	if err := c.awaitChange(c.node(id).Driver().BeginChange(membership.Transfer, id, c.now.Add(10*time.Second))); err != nil {
		t.Errorf("authenticated transfer: %v", err)
	}
}

// leaderExcluding returns a leader other than the given node.
func (c *cluster) leaderExcluding(but uint64) (lead *Node) {
	c.t.Helper()
	c.until("a leader among the other nodes", func() bool {
		for _, m := range c.nodes {
			if st := m.node.raft.core.SoftState(); m.id != but && st.Role == raft.Leader {
				lead = m.node
			}
		}
		return lead != nil
	})
	return lead
}
