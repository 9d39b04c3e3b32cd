package node

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/sign"
)

// newSigningCluster is one whose members all understand signatures. Each keeps its keys from one start to the next.
func newSigningCluster(t *testing.T, size int, edit func(*Options)) *cluster {
	t.Helper()
	c := newCluster(t, size, func(o *Options) {
		o.Signing.Store = func(k *sign.Key) error {
			o.Signing.Keys = append(slices.Clone(o.Signing.Keys), k)
			return nil
		}
		if edit != nil {
			edit(o)
		}
	})
	c.levels = make(map[uint64]uint16)
	for _, m := range c.nodes {
		c.levels[m.id] = identity.Level
	}
	return c
}

// signs waits until all nodes that run know of a checkpoint that is signed by the same keys.
func (c *cluster) signs() *sign.State {
	c.t.Helper()
	var now *sign.State
	c.until("the ledger has a key", func() bool {
		now = nil
		for _, m := range c.nodes {
			if m.node == nil {
				continue
			}
			s := m.node.ledger.Signing()
			if s.Inherited(m.node.ClusterID()) || s == nil || s.Shown.Note == "" || now != nil && !s.Equal(now) {
				return false
			}
			now = s
		}
		return true
	})
	return now
}

func testKey(t testing.TB, origin string, seed byte) *sign.Key {
	t.Helper()
	k, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// covering has a checkpoint signed through a node.
func (c *cluster) covering(n *Node, size uint64) (sign.Signed, error) {
	c.t.Helper()
	p := n.BeginCovering(size, time.Time{})
	c.until("an answer about a signed checkpoint", func() bool { _, _, done := p.Outcome(); return done })
	s, err, _ := p.Outcome()
	return s, err
}

// mustCover checks a signed checkpoint as a client would, and that the node has its root.
func (c *cluster) mustCover(n *Node, size uint64) sign.Signed {
	c.t.Helper()
	s, err := c.covering(n, size)
	if err != nil {
		c.t.Fatalf("node %d: %v\n%+v\n%s", n.opts.NodeID, err, n.SigningStatus(), c)
	}
	got, err := sign.Open(s.Note, n.ledger.Signing().Verifiers(0)...)
	root, _ := n.ledger.RootAt(s.Size)
	if err != nil || got != s.Checkpoint || got.Size < size || got.Root != root {
		c.t.Fatalf("node %d: %+v, %v; want %d entries, and root %v", n.opts.NodeID, s, err, size, root)
	}
	return s
}

// TestClusterSigns: a new cluster makes one key, covers what is written, on demand and by itself, and is quiet while nothing is.
func TestClusterSigns(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	if s := c.signs(); len(s.Keys) != 1 || s.Changes != 1 || s.Origin != c.node(1).ledger.Origin() {
		t.Fatalf("%+v", s)
	}
	for i, n := range []*Node{c.leader(), c.follower(), c.follower()} {
		size := c.mustWrite(n, "key", "v").FirstSeq + 1
		if s := c.mustCover(n, size); s.Size < uint64(i+1) {
			t.Errorf("%+v", s)
		}
	}
	c.mustWrite(c.follower(), "key", "nobody waits")
	c.tick(10)
	for _, m := range c.nodes {
		if st := m.node.SigningStatus(); st.Shown != m.node.ledger.NextSeq() || st.Problem != "" {
			t.Errorf("node %d, a second later: %+v", m.id, st)
		}
	}
	last := c.leader().log.LastIndex()
	if c.tick(100); c.leader().log.LastIndex() != last {
		t.Errorf("%d commands while nothing was written", c.leader().log.LastIndex()-last)
	}
}

// lead has a node lead.
func (c *cluster) lead(id uint64) *Node {
	c.t.Helper()
	c.until("another leader", func() bool {
		lead := c.leader()
		if lead.opts.NodeID != id {
			_ = c.changed(lead.BeginTransfer(id, time.Time{}))
		}
		return c.leader().opts.NodeID == id
	})
	return c.node(id)
}

// TestOthersSign: a leader without the key has a member sign that has it. Without such a one callers wait for a second, and then no more.
func TestOthersSign(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	c.signs()
	holder := c.leader().opts.NodeID
	lead := c.lead(holder%3 + 1)
	if lead.SigningStatus().HasKey {
		t.Fatal("the key got there, and no way is safe")
	}
	c.mustCover(lead, c.mustWrite(lead, "key", "v").FirstSeq+1)
	c.kill(holder)
	size := c.mustWrite(lead, "key", "unsigned").FirstSeq + 1
	for _, n := range []*Node{lead, c.follower()} {
		began := c.now
		if _, err := c.covering(n, size); !errors.Is(err, sign.ErrNoSigner) || c.now.Sub(began) > 1100*time.Millisecond {
			t.Errorf("node %d: %v after %v", n.opts.NodeID, err, c.now.Sub(began))
		}
		if _, err, done := n.BeginCovering(size, time.Time{}).Outcome(); !done || !errors.Is(err, sign.ErrNoSigner) {
			t.Errorf("node %d: %v, %t, and it had waited before", n.opts.NodeID, err, done)
		}
		if n.SigningStatus().Problem == "" {
			t.Errorf("node %d: all is well", n.opts.NodeID)
		}
	}
	c.restart(holder)
	c.until("it is signed", func() bool { return lead.ledger.Signing().Shown.Size >= size })
	c.mustCover(c.node(holder), size)
	if p := lead.SigningStatus().Problem; p != "" {
		t.Error(p)
	}
}

// TestKeyIsHandedOver: where there is a safe way all members get the key, and sign without the one that made it.
func TestKeyIsHandedOver(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	c.private = true
	c.signs()
	c.until("all have the key", func() bool {
		return !slices.ContainsFunc(c.nodes, func(m *machine) bool { return !m.node.SigningStatus().HasKey })
	})
	c.kill(c.leader().opts.NodeID)
	c.mustCover(c.leader(), c.mustWrite(c.leader(), "key", "v").FirstSeq+1)
}

// TestGivenKeyGoesFirst: the ledger's first key is the one that an operator gave to any founder.
func TestGivenKeyGoesFirst(t *testing.T) {
	const origin = "example.com/ledger"
	given := testKey(t, origin, 1)
	for id := range uint64(3) {
		c := newSigningCluster(t, 3, func(o *Options) {
			if o.Ledger.Origin = origin; o.NodeID == id+1 {
				o.Signing.Keys = []*sign.Key{given}
			}
		})
		if s := c.signs(); len(s.Keys) != 1 || s.Keys[0].Verifier != given.Verifier() {
			t.Errorf("given to node %d: %+v", id+1, s)
		}
	}
}

// TestRecoveredLedgerHasAnotherOrigin: what was signed may be gone, so a ledger that is recovered signs under an origin of its own. With
// the newest checkpoint that is known outside it goes on under the old one, if all of that is there.
func TestRecoveredLedgerHasAnotherOrigin(t *testing.T) {
	for name, known := range map[string]func(c *cluster, last sign.Signed) string{
		"nothing known": func(*cluster, sign.Signed) string { return "" },
		"all is there":  func(_ *cluster, last sign.Signed) string { return last.Note },
		"too much is known": func(c *cluster, last sign.Signed) string {
			last.Size++
			for _, m := range c.nodes {
				if keys := m.opts.Signing.Keys; len(keys) > 0 {
					note, _ := sign.Checkpoint(&last.Checkpoint, keys[0])
					return note
				}
			}
			return ""
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newSigningCluster(t, 3, nil)
			c.private = true
			before := c.signs()
			last := c.mustCover(c.leader(), c.mustWrite(c.leader(), "key", "v").FirstSeq+1)
			c.tick(20)
			for _, m := range c.nodes {
				c.kill(m.id)
			}
			c.recoverMember(1)
			m := c.member(1)
			m.opts.Signing.LastCheckpoint = known(c, last)
			c.restart(1)
			after := c.signs()
			goesOn := name == "all is there"
			if goesOn != (after.Origin == before.Origin) || after.Cluster != m.node.ClusterID() || after.Changes != 2 {
				t.Errorf("before %+v, after %+v", before, after)
			}
			if !goesOn && (after.Origin != before.Origin+"/"+m.node.ClusterID()[:8] || after.Keys[0] == before.Keys[0]) {
				t.Errorf("%+v", after)
			}
			c.mustCover(m.node, c.mustWrite(m.node, "key", "v").FirstSeq+1)
		})
	}
}

// TestNewLeaderIsWaitedFor: callers who gave up while nobody could sign do not keep the next ones from waiting under a new leader.
func TestNewLeaderIsWaitedFor(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	c.signs()
	holder := c.leader().opts.NodeID
	other := c.lead(c.follower().opts.NodeID)
	c.kill(holder)
	size := c.mustWrite(other, "key", "v").FirstSeq + 1
	if _, err := c.covering(other, size); !errors.Is(err, sign.ErrNoSigner) {
		t.Fatalf("without the key: %v", err)
	}
	c.lead(1 + 2 + 3 - holder - other.opts.NodeID)
	if _, err, done := other.BeginCovering(size, time.Time{}).Outcome(); done {
		t.Errorf("nobody waits for the new leader: %v", err)
	}
}

// TestLastCheckpointIsLeftBehind: a setting that has kept the origin once does not do so again, when more was signed since.
func TestLastCheckpointIsLeftBehind(t *testing.T) {
	c := newSigningCluster(t, 1, nil)
	origin, m := c.signs().Origin, c.member(1)
	for _, keeps := range []bool{true, false} {
		last := c.mustCover(m.node, c.mustWrite(m.node, "key", "v").FirstSeq+1)
		m.opts.Signing.LastCheckpoint = cmp.Or(m.opts.Signing.LastCheckpoint, last.Note)
		c.kill(1)
		r, err := recovery.Prepare(recovery.Options{FS: m.fsys, Dir: m.opts.Dir, FromCopy: true})
		if err == nil {
			err = errors.Join(r.Do(), r.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		c.restart(1)
		if now := c.signs().Origin; keeps != (now == origin) {
			t.Fatalf("it goes on as %s", now)
		}
	}
}
