package node_test

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// addKey adds an access key through n on behalf of principal.
func addKey(c *nodetest.Cluster, n *node.Node, principal, name string, role access.Role) error {
	c.T.Helper()
	_, err := c.AwaitOutcome(n.Driver().BeginKeys(principal, c.Now.Add(10*time.Second), func(t *access.Table) (access.Change, error) {
		return t.Add(access.Key{Name: name, Role: role, Secrets: []access.Secret{{SHA256: access.Hash{byte(len(t.Keys()) + 1)}}}}, "", c.Now)
	}))
	return err
}

func mustAddKey(c *nodetest.Cluster, n *node.Node, principal, name string, role access.Role) {
	c.T.Helper()
	if err := addKey(c, n, principal, name, role); err != nil {
		c.T.Fatalf("key %s through node %d: %v", name, n.ID(), err)
	}
}

func writeAs(c *nodetest.Cluster, n *node.Node, principal, key string) error {
	c.T.Helper()
	cmd := nodetest.Put(key, "v")
	cmd.Principal = principal
	_, err := c.AwaitOutcome(n.Driver().Begin(cmd, c.Now.Add(10*time.Second)))
	return err
}

// TestProtectionAppliesToAllNodes checks that the first access key, added through any node,
// protects the ledger on all nodes, and that an entry records its principal whichever node received
// the write.
func TestProtectionAppliesToAllNodes(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.MustWrite(c.Follower(), "early", "v")
	mustAddKey(c, c.Follower(), "", "root", access.Admin)
	c.AwaitEqualLedgers()
	lead := c.Leader()
	for _, m := range c.Machines {
		keys, err := m.Node.Access()
		if err != nil || !bytes.Equal(keys.Encode(), lead.Ledger().Access().Encode()) || !keys.Protected() {
			t.Errorf("node %d has the keys %+v, %v", m.ID, keys.Keys(), err)
		}
		if err := writeAs(c, m.Node, "", "anonymous"); !errors.Is(err, ledger.ErrAnonymous) {
			t.Errorf("node %d accepted an anonymous write: %v", m.ID, err)
		}
		if err := writeAs(c, m.Node, "app", access.DefaultPrefix+"keys/eve"); !errors.Is(err, ledger.ErrReserved) {
			t.Errorf("node %d accepted a client write under the reserved prefix: %v", m.ID, err)
		}
		if err := writeAs(c, m.Node, "app", "known"); err != nil {
			t.Errorf("node %d rejected an authenticated write: %v", m.ID, err)
		} else if e, err := m.Node.Ledger().Get([]byte("known"), ledger.Selector{}); err != nil || e.Principal != "app" {
			t.Errorf("through node %d: %+v, %v", m.ID, e, err)
		}
		if err := addKey(c, m.Node, "", "eve", access.Admin); !errors.Is(err, ledger.ErrAnonymous) {
			t.Errorf("node %d accepted an anonymous key change: %v", m.ID, err)
		}
		mustAddKey(c, m.Node, "root", "of-"+string(rune('0'+m.ID)), access.Writer)
	}
}

// TestKeysExpireWithoutLeader checks that a node without a leader uses its access keys for the
// grace period, by its own clock, and then rejects all clients. The same applies after a pause or a
// restart.
func TestKeysExpireWithoutLeader(t *testing.T) {
	c := nodetest.NewCluster(t, 3, func(o *node.Options) { o.OfflineGrace = 5 * time.Second })
	mustAddKey(c, c.Leader(), "", "root", access.Admin)
	c.AwaitEqualLedgers()
	cut := c.Follower()
	id := cut.ID()
	serves := func(when string, want bool) {
		t.Helper()
		keys, err := c.Node(id).Access()
		if rejection := (*nodeapi.Unavailable)(nil); want != (err == nil) || want != keys.Protected() || !want && !errors.As(err, &rejection) {
			t.Errorf("%s: %v, %v", when, keys.Keys(), err)
		}
	}
	c.Lost = func(p nodetest.Packet) bool { return p.From == id || p.To == id }
	c.Tick(40)
	serves("4 s after the partition", true)
	c.Tick(30)
	serves("7 s after the partition", false)
	c.Kill(id)
	c.Restart(id)
	c.Tick(5)
	serves("restarted while partitioned", false)
	c.Lost = nil
	c.AwaitEqualLedgers()
	c.Until("the node is ready", func() bool { return c.Node(id).Status().Ready })
	serves("back", true)

	c.Pause(id)
	c.Lost = func(p nodetest.Packet) bool { return p.From == id || p.To == id }
	c.Tick(100)
	serves("paused", false)
	c.Resume(id)
	c.Tick(1)
	serves("resumed with an outdated leader", false)
	c.Lost = nil
	c.Until("the node finds a leader", func() bool { _, err := c.Node(id).Access(); return err == nil })
}

// TestKeysAfterSlowStart checks that a node whose first tick is late, as with a large log, can use
// its access keys once it is the leader.
func TestKeysAfterSlowStart(t *testing.T) {
	c := nodetest.NewCluster(t, 1, nil)
	mustAddKey(c, c.Leader(), "", "root", access.Admin)
	c.Kill(1)
	c.Restart(1)
	c.Now = c.Now.Add(time.Minute)
	if err := c.Node(1).Driver().Tick(); err != nil {
		t.Fatal(err)
	}
	c.Settle()
	if keys, err := c.Node(1).Access(); err != nil || !keys.Protected() {
		t.Errorf("%v, %v", keys.Keys(), err)
	}
}

// TestNeverTreatedAsUnprotected covers a node that was partitioned when the ledger became
// protected. It must reject anonymous clients once it contacts the leader, even before it applies
// the first key, and also when it restarts with that key only in its log.
func TestNeverTreatedAsUnprotected(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	away := c.Follower()
	id := away.ID()
	c.Lost = func(p nodetest.Packet) bool { return p.From == id || p.To == id }
	c.Until("the partitioned node loses its leader", func() bool { return c.Node(id).Core().SoftState().Leader == 0 })
	lead := leaderExcluding(c, id)
	mustAddKey(c, lead, "", "root", access.Admin)
	if keys, err := c.Node(id).Access(); err != nil || keys.Protected() {
		t.Fatalf("the partitioned node should still see an unprotected ledger: %v, %v", keys, err)
	}
	c.Member(id).Suspended["apply"] = true
	c.Lost = nil
	c.Until("the node learns that the ledger is protected", func() bool { _, err := c.Node(id).Access(); return err != nil })

	// The leader rejects a removal that was requested on a node that still saw an unprotected
	// ledger.
	gone := c.Node(id).Driver().BeginChange(membership.Leave, lead.ID(), c.Now.Add(10*time.Second))
	if rejection := (*nodeapi.Unavailable)(nil); !errors.As(c.AwaitChange(gone), &rejection) || len(lead.Status().Members) != 3 {
		t.Errorf("a member was removed without a key: %+v", lead.Status().Members)
	}

	c.Until("the first key is in the node's log", func() bool { return c.Node(id).Identity().MayHoldKeys() })
	c.Kill(id)
	c.Lost = func(p nodetest.Packet) bool { return p.From == id || p.To == id }
	c.Restart(id)
	c.Member(id).Suspended["apply"] = true
	if _, err := c.Node(id).Access(); err == nil {
		t.Error("the ledger is unprotected after a restart with the first key in the log")
	}
	clear(c.Member(id).Suspended)
	c.Lost = nil
	c.AwaitEqualLedgers()
	c.Until("the node has the keys", func() bool { keys, err := c.Node(id).Access(); return err == nil && keys.Protected() })
	if err := c.AwaitChange(c.Node(id).Driver().BeginChange(membership.Transfer, id, c.Now.Add(10*time.Second))); err != nil {
		t.Errorf("authenticated transfer: %v", err)
	}
}

// leaderExcluding returns a leader other than the given node.
func leaderExcluding(c *nodetest.Cluster, but uint64) (lead *node.Node) {
	c.T.Helper()
	c.Until("a leader among the other nodes", func() bool {
		for _, m := range c.Machines {
			if st := m.Node.Core().SoftState(); m.ID != but && st.Role == raft.Leader {
				lead = m.Node
			}
		}
		return lead != nil
	})
	return lead
}
