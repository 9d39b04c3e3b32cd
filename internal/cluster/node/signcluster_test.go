package node

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/sign"
)

// newSigningCluster returns a cluster whose members all support signatures and keep their signing
// keys across restarts.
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

// awaitSigning waits until all running nodes have a signed checkpoint and the same signing state.
func (c *cluster) awaitSigning() *sign.State {
	c.t.Helper()
	var now *sign.State
	c.until("the ledger has a signing key", func() bool {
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

// covering requests a signed checkpoint through n.
func (c *cluster) covering(n *Node, size uint64) (sign.Signed, error) {
	c.t.Helper()
	p := n.Driver().BeginCovering(size, time.Time{})
	c.until("the outcome of BeginCovering", func() bool { _, _, done := p.Outcome(); return done })
	s, err, _ := p.Outcome()
	return s, err
}

// mustCover verifies a signed checkpoint as a client would, and checks that n has its root.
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

// TestClusterSigns checks that a new cluster generates one signing key, signs new entries both on
// demand and automatically, and logs nothing while idle.
func TestClusterSigns(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	if s := c.awaitSigning(); len(s.Keys) != 1 || s.Changes != 1 || s.Origin != c.node(1).ledger.Origin() {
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
		t.Errorf("%d commands were logged while idle", c.leader().log.LastIndex()-last)
	}
}

// makeLeader transfers leadership to node id.
func (c *cluster) makeLeader(id uint64) *Node {
	c.t.Helper()
	c.until("another leader", func() bool {
		lead := c.leader()
		if lead.opts.NodeID != id {
			_ = c.awaitChange(lead.Driver().BeginChange(membership.Transfer, id, time.Time{}))
		}
		return c.leader().opts.NodeID == id
	})
	return c.node(id)
}

// TestFollowerSignsForLeader checks that a leader without the signing key delegates to a member
// that has it. If there is none, the first caller waits for one second and later callers do not
// wait.
func TestFollowerSignsForLeader(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	c.awaitSigning()
	holder := c.leader().opts.NodeID
	lead := c.makeLeader(holder%3 + 1)
	if lead.SigningStatus().HasKey {
		t.Fatal("the signing key was sent over an insecure network")
	}
	c.mustCover(lead, c.mustWrite(lead, "key", "v").FirstSeq+1)
	c.kill(holder)
	size := c.mustWrite(lead, "key", "unsigned").FirstSeq + 1
	for _, n := range []*Node{lead, c.follower()} {
		began := c.now
		if _, err := c.covering(n, size); !errors.Is(err, sign.ErrNoSigner) || c.now.Sub(began) > 1100*time.Millisecond {
			t.Errorf("node %d: %v after %v", n.opts.NodeID, err, c.now.Sub(began))
		}
		if _, err, done := n.Driver().BeginCovering(size, time.Time{}).Outcome(); !done || !errors.Is(err, sign.ErrNoSigner) {
			t.Errorf("node %d: second call returned %v, done=%t; want an immediate error", n.opts.NodeID, err, done)
		}
		if n.SigningStatus().Problem == "" {
			t.Errorf("node %d reports no signing problem", n.opts.NodeID)
		}
	}
	c.restart(holder)
	c.until("the entry is signed", func() bool { return lead.ledger.Signing().Shown.Size >= size })
	c.mustCover(c.node(holder), size)
	if p := lead.SigningStatus().Problem; p != "" {
		t.Error(p)
	}
}

// TestSigningKeyIsShared checks that on a secure network all members receive the signing key and
// can sign without the member that generated it.
func TestSigningKeyIsShared(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	c.private = true
	c.awaitSigning()
	c.until("all have the key", func() bool {
		return !slices.ContainsFunc(c.nodes, func(m *machine) bool { return !m.node.SigningStatus().HasKey })
	})
	c.kill(c.leader().opts.NodeID)
	c.mustCover(c.leader(), c.mustWrite(c.leader(), "key", "v").FirstSeq+1)
}

// TestProvidedKeyIsPreferred checks that the ledger's first signing key is the one that an operator
// gave to any initial member.
func TestProvidedKeyIsPreferred(t *testing.T) {
	const origin = "example.com/ledger"
	given := testKey(t, origin, 1)
	for id := range uint64(3) {
		c := newSigningCluster(t, 3, func(o *Options) {
			if o.Ledger.Origin = origin; o.NodeID == id+1 {
				o.Signing.Keys = []*sign.Key{given}
			}
		})
		if s := c.awaitSigning(); len(s.Keys) != 1 || s.Keys[0].Verifier != given.Verifier() {
			t.Errorf("given to node %d: %+v", id+1, s)
		}
	}
}

// TestRecoveredLedgerHasAnotherOrigin checks that a recovered ledger signs under a new origin,
// because signed entries may have been lost. It keeps the old origin if it is given the newest
// public checkpoint and has all the entries that it covers.
func TestRecoveredLedgerHasAnotherOrigin(t *testing.T) {
	for name, known := range map[string]func(c *cluster, last sign.Signed) string{
		"no checkpoint":         func(*cluster, sign.Signed) string { return "" },
		"checkpoint is covered": func(_ *cluster, last sign.Signed) string { return last.Note },
		"checkpoint is ahead": func(c *cluster, last sign.Signed) string {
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
			before := c.awaitSigning()
			last := c.mustCover(c.leader(), c.mustWrite(c.leader(), "key", "v").FirstSeq+1)
			c.tick(20)
			for _, m := range c.nodes {
				c.kill(m.id)
			}
			c.recoverMember(1)
			m := c.member(1)
			m.opts.Signing.LastCheckpoint = known(c, last)
			c.restart(1)
			after := c.awaitSigning()
			keepsOrigin := name == "checkpoint is covered"
			if keepsOrigin != (after.Origin == before.Origin) || after.Cluster != m.node.ClusterID() || after.Changes != 2 {
				t.Errorf("before %+v, after %+v", before, after)
			}
			if !keepsOrigin && (after.Origin != before.Origin+"/"+m.node.ClusterID()[:8] || after.Keys[0] == before.Keys[0]) {
				t.Errorf("%+v", after)
			}
			c.mustCover(m.node, c.mustWrite(m.node, "key", "v").FirstSeq+1)
		})
	}
}

// TestRecoveredLedgerWithoutAKey checks that the former cluster's checkpoint still proves its
// entries, but does not satisfy a caller that waits for this cluster's signing key.
func TestRecoveredLedgerWithoutAKey(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	c.awaitSigning()
	last := c.mustCover(c.leader(), c.mustWrite(c.leader(), "key", "v").FirstSeq+1)
	c.tick(20)
	for _, m := range c.nodes {
		c.kill(m.id)
	}
	c.recoverMember(1)
	c.member(1).opts.Signing.Holders = []uint64{2}
	c.restart(1)
	c.mustWrite(c.leader(), "key", "later")
	c.mustCover(c.leader(), last.Size)
	if s, err := c.covering(c.leader(), 0); !errors.Is(err, sign.ErrNoSigner) {
		t.Errorf("got checkpoint %q and error %v, want ErrNoSigner", s.Note, err)
	}
}

// TestCallersWaitForNewLeader checks that callers wait again under a new leader, even if earlier
// callers gave up because no member could sign.
func TestCallersWaitForNewLeader(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	c.awaitSigning()
	holder := c.leader().opts.NodeID
	other := c.makeLeader(c.follower().opts.NodeID)
	c.kill(holder)
	size := c.mustWrite(other, "key", "v").FirstSeq + 1
	if _, err := c.covering(other, size); !errors.Is(err, sign.ErrNoSigner) {
		t.Fatalf("without the key: %v", err)
	}
	c.makeLeader(1 + 2 + 3 - holder - other.opts.NodeID)
	if _, err, done := other.Driver().BeginCovering(size, time.Time{}).Outcome(); done {
		t.Errorf("the caller did not wait for the new leader: %v", err)
	}
}

// TestLastCheckpointAppliesOnce checks that a LastCheckpoint setting that preserved the origin once
// does not do so again after more has been signed.
func TestLastCheckpointAppliesOnce(t *testing.T) {
	c := newSigningCluster(t, 1, nil)
	origin, m := c.awaitSigning().Origin, c.member(1)
	for _, keeps := range []bool{true, false} {
		last := c.mustCover(m.node, c.mustWrite(m.node, "key", "v").FirstSeq+1)
		m.opts.Signing.LastCheckpoint = cmp.Or(m.opts.Signing.LastCheckpoint, last.Note)
		c.kill(1)
		r, err := recovery.Prepare(recovery.Options{FS: m.fsys, Dir: m.opts.Dir, FromCopy: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(r.Do(), r.Close()); err != nil {
			t.Fatal(err)
		}
		c.restart(1)
		if now := c.awaitSigning().Origin; keeps != (now == origin) {
			t.Fatalf("origin after recovery is %s", now)
		}
	}
}
