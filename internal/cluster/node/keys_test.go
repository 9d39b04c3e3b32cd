package node

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// newKeyedCluster is one whose members all understand keys.
func newKeyedCluster(t *testing.T, size int, edit func(*Options)) *cluster {
	c := newCluster(t, size, edit)
	c.levels = make(map[uint64]uint16)
	for _, m := range c.nodes {
		c.levels[m.id] = identity.Level
	}
	c.until("the members speak of keys", func() bool {
		for _, m := range c.nodes {
			if m.node.Status().Level < levelKeys {
				return false
			}
		}
		return true
	})
	return c
}

// addKey makes a key through a node, as an admin of that name.
func (c *cluster) addKey(n *Node, principal, name string, role access.Role) error {
	c.t.Helper()
	_, err := c.outcome(n.BeginKeys(principal, c.now.Add(10*time.Second), func(t *access.Table) (access.Change, error) {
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
	_, err := c.outcome(n.Begin(cmd, c.now.Add(10*time.Second)))
	return err
}

// TestProtectionEverywhere: the first key, made through any node, protects the ledger on all of them, and who wrote an entry stands in
// it whichever node took the write.
func TestProtectionEverywhere(t *testing.T) {
	c := newKeyedCluster(t, 3, nil)
	c.mustWrite(c.follower(), "early", "v")
	c.mustAddKey(c.follower(), "", "root", access.Admin)
	c.agree()
	lead := c.leader()
	for _, m := range c.nodes {
		keys, err := m.node.Access()
		if err != nil || !bytes.Equal(keys.Encode(), lead.ledger.Access().Encode()) || !keys.Protected() {
			t.Errorf("node %d has the keys %+v, %v", m.id, keys.Keys(), err)
		}
		if err := c.writeAs(m.node, "", "anonymous"); !errors.Is(err, ledger.ErrAnonymous) {
			t.Errorf("node %d takes a write of nobody: %v", m.id, err)
		}
		if err := c.writeAs(m.node, "app", access.DefaultPrefix+"keys/eve"); !errors.Is(err, ledger.ErrReserved) {
			t.Errorf("node %d takes a client's write of a key: %v", m.id, err)
		}
		if err := c.writeAs(m.node, "app", "known"); err != nil {
			t.Errorf("node %d refuses a write of somebody: %v", m.id, err)
		} else if e, err := m.node.ledger.Get([]byte("known"), ledger.Selector{}); err != nil || e.Principal != "app" {
			t.Errorf("through node %d: %+v, %v", m.id, e, err)
		}
		if err := c.addKey(m.node, "", "eve", access.Admin); !errors.Is(err, ledger.ErrAnonymous) {
			t.Errorf("node %d lets nobody make a key: %v", m.id, err)
		}
		c.mustAddKey(m.node, "root", "of-"+string(rune('0'+m.id)), access.Writer)
	}
}

// TestKeysWaitForTheLastMember: while one member runs an older version nothing of keys gets into the log, whoever proposes it, and the
// refusal names the member.
func TestKeysWaitForTheLastMember(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.levels = map[uint64]uint16{1: identity.Level, 2: identity.Level, 3: levelKeys - 1}
	c.leader()
	c.tick(50)
	var refusal *nodeapi.Unavailable
	if err := c.addKey(c.node(1), "", "root", access.Admin); !errors.As(err, &refusal) || !strings.Contains(refusal.Detail, "node 3") {
		t.Errorf("with a member of an older version: %v", err)
	}
	op := ledger.WriteOp{Op: tlog.OpPut, Key: []byte("p/keys/x")}
	data, err := command.EncodeReserved(&ledger.Command{Ops: []ledger.WriteOp{op}}, command.Reserved{Prefix: "p/"})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range []*Node{c.leader(), c.follower()} { // which have seen a membership that did not last
		p := &Pending{write: newProposal(bytes.Clone(data))}
		if err := n.submitter.enqueue(p.write); err != nil {
			t.Fatal(err)
		}
		if _, err := c.outcome(p); !errors.As(err, &refusal) || n.ledger.Access().Protected() {
			t.Errorf("proposed through node %d: %v", n.opts.NodeID, err)
		}
	}
	c.levels[3] = identity.Level
	c.until("the last member is upgraded", func() bool { return c.node(1).Status().Level == identity.LevelSigned })
	c.mustAddKey(c.node(1), "", "root", access.Admin)
}

// TestKeysGetOld: a node that hears of no leader goes on with its keys for a while, by its own clock, and then serves nobody; also one
// that stood still, or was started anew.
func TestKeysGetOld(t *testing.T) {
	c := newKeyedCluster(t, 3, func(o *Options) { o.OfflineGrace = 5 * time.Second })
	c.mustAddKey(c.leader(), "", "root", access.Admin)
	c.agree()
	cut := c.follower()
	id := cut.opts.NodeID
	serves := func(when string, want bool) {
		t.Helper()
		keys, err := c.node(id).Access()
		if refusal := (*nodeapi.Unavailable)(nil); want != (err == nil) || want != keys.Protected() || !want && !errors.As(err, &refusal) {
			t.Errorf("%s: %v, %v", when, keys.Keys(), err)
		}
	}
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	c.tick(40)
	serves("4 s after it was cut off", true)
	c.tick(30)
	serves("7 s after it was cut off", false)
	c.kill(id)
	c.restart(id)
	c.tick(5)
	serves("started anew, and still cut off", false)
	c.lost = nil
	c.agree()
	c.until("it is ready", func() bool { return c.node(id).Status().Ready })
	serves("back", true)

	c.pause(id)
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	c.tick(100)
	serves("it stands still", false)
	c.resume(id)
	c.tick(1)
	serves("it goes on, and still knows the leader of that time", false)
	c.lost = nil
	c.until("it hears of a leader", func() bool { _, err := c.node(id).Access(); return err == nil })
}

// TestKeysAfterASlowStart: a node whose first tick comes late, as a large log takes long to read, has its keys once it leads.
func TestKeysAfterASlowStart(t *testing.T) {
	c := newKeyedCluster(t, 1, nil)
	c.mustAddKey(c.leader(), "", "root", access.Admin)
	c.kill(1)
	c.restart(1)
	c.now = c.now.Add(time.Minute)
	if err := c.node(1).Tick(); err != nil {
		t.Fatal(err)
	}
	c.settle()
	if keys, err := c.node(1).Access(); err != nil || !keys.Protected() {
		t.Errorf("%v, %v", keys.Keys(), err)
	}
}

// TestNeverTakenForOpen: a node that was away while protection began is not open to anybody once it hears of the leader, though it has
// yet to apply the first key; nor is one that has the first key in its log, or has lost its state.
func TestNeverTakenForOpen(t *testing.T) {
	c := newKeyedCluster(t, 3, nil)
	away := c.follower()
	id := away.opts.NodeID
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	c.until("another two go on", func() bool { return c.node(id).raft.core.SoftState().Leader == 0 })
	lead := c.leaderBut(id)
	c.mustAddKey(lead, "", "root", access.Admin)
	if keys, err := c.node(id).Access(); err != nil || keys.Protected() {
		t.Fatalf("what it has was open to everybody: %v, %v", keys, err)
	}
	c.member(id).lazy["apply"] = true
	c.lost = nil
	c.until("it is told", func() bool { _, err := c.node(id).Access(); return err != nil })

	// Who sees an open ledger there, and wants a member gone, is refused by the leader.
	gone := c.node(id).BeginLeave(lead.opts.NodeID, c.now.Add(10*time.Second))
	if refusal := (*nodeapi.Unavailable)(nil); !errors.As(c.changed(gone), &refusal) || len(lead.Status().Members) != 3 {
		t.Errorf("a member was removed without a key: %+v", lead.Status().Members)
	}

	c.until("the first key is in its log", func() bool { return c.node(id).identity.mayHoldKeys.Load() })
	c.kill(id)
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	c.restart(id)
	c.member(id).lazy["apply"] = true
	if _, err := c.node(id).Access(); err == nil {
		t.Error("started anew, with the first key in its log, it is open")
	}
	clear(c.member(id).lazy)
	c.lost = nil
	c.agree()
	c.until("it has the keys", func() bool { keys, err := c.node(id).Access(); return err == nil && keys.Protected() })
	if err := c.changed(c.node(id).BeginTransfer(id, c.now.Add(10*time.Second))); err != nil {
		t.Errorf("asked for with a key: %v", err)
	}
}

// leaderBut returns the leader that all but one follow.
func (c *cluster) leaderBut(but uint64) (lead *Node) {
	c.t.Helper()
	c.until("a leader of the others", func() bool {
		for _, m := range c.nodes {
			if st := m.node.raft.core.SoftState(); m.id != but && st.Role == raft.Leader {
				lead = m.node
			}
		}
		return lead != nil
	})
	return lead
}
