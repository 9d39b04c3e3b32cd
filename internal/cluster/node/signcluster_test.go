package node_test

import (
	"cmp"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/sign"
)

// newSigningCluster returns a cluster whose members keep their signing keys across restarts.
func newSigningCluster(t *testing.T, size int, edit func(*node.Options)) *nodetest.Cluster {
	t.Helper()
	c := nodetest.NewCluster(t, size, func(o *node.Options) {
		o.Signing.Store = func(k *sign.Key) error {
			o.Signing.Keys = append(slices.Clone(o.Signing.Keys), k)
			return nil
		}
		if edit != nil {
			edit(o)
		}
	})
	return c
}

// awaitSigning waits until all running nodes have a signed checkpoint and the same signing state.
func awaitSigning(c *nodetest.Cluster) *sign.State {
	c.T.Helper()
	var now *sign.State
	c.Until("the ledger has a signing key", func() bool {
		now = nil
		for _, m := range c.Machines {
			if m.Node == nil {
				continue
			}
			s := m.Node.Ledger().Signing()
			if s.Inherited(m.Node.ClusterID()) || s == nil || s.Shown.Note == "" || now != nil && !s.Equal(now) {
				return false
			}
			now = s
		}
		return true
	})
	return now
}

// covering requests a signed checkpoint through n.
func covering(c *nodetest.Cluster, n *node.Node, size uint64) (sign.Signed, error) {
	c.T.Helper()
	p := n.Driver().BeginCovering(size, time.Time{})
	c.Until("the outcome of BeginCovering", func() bool { _, _, done := p.Outcome(); return done })
	s, err, _ := p.Outcome()
	return s, err
}

// mustCover verifies a signed checkpoint as a client would, and checks that n has its root.
func mustCover(c *nodetest.Cluster, n *node.Node, size uint64) sign.Signed {
	c.T.Helper()
	s, err := covering(c, n, size)
	if err != nil {
		c.T.Fatalf("node %d: %v\n%+v\n%s", n.ID(), err, n.SigningStatus(), c)
	}
	got, err := sign.Open(s.Note, n.Ledger().Signing().Verifiers(0)...)
	root, _ := n.Ledger().RootAt(s.Size)
	if err != nil || got != s.Checkpoint || got.Size < size || got.Root != root {
		c.T.Fatalf("node %d: %+v, %v; want %d entries, and root %v", n.ID(), s, err, size, root)
	}
	return s
}

// TestClusterSigns checks that a new cluster generates one signing key, signs new entries both on
// demand and automatically, and logs nothing while idle.
func TestClusterSigns(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	if s := awaitSigning(c); len(s.Keys) != 1 || s.Changes != 1 || s.Origin != c.Node(1).Ledger().Origin() {
		t.Fatalf("%+v", s)
	}
	for i, n := range []*node.Node{c.Leader(), c.Follower(), c.Follower()} {
		size := c.MustWrite(n, "key", "v").FirstSeq + 1
		if s := mustCover(c, n, size); s.Size < uint64(i+1) {
			t.Errorf("%+v", s)
		}
	}
	c.MustWrite(c.Follower(), "key", "nobody waits")
	c.Tick(10)
	for _, m := range c.Machines {
		if st := m.Node.SigningStatus(); st.Shown != m.Node.Ledger().NextSeq() || st.Problem != "" {
			t.Errorf("node %d, a second later: %+v", m.ID, st)
		}
	}
	last := c.Leader().Driver().LogReader().LastIndex()
	if c.Tick(100); c.Leader().Driver().LogReader().LastIndex() != last {
		t.Errorf("%d commands were logged while idle", c.Leader().Driver().LogReader().LastIndex()-last)
	}
}

// makeLeader transfers leadership to node id.
func makeLeader(c *nodetest.Cluster, id uint64) *node.Node {
	c.T.Helper()
	c.Until("another leader", func() bool {
		lead := c.Leader()
		if lead.ID() != id {
			_ = c.AwaitChange(lead.Driver().BeginChange(membership.Transfer, id, time.Time{}))
		}
		return c.Leader().ID() == id
	})
	return c.Node(id)
}

// TestFollowerSignsForLeader checks that a leader without the signing key delegates to a member
// that has it. If there is none, the first caller waits for one second and later callers do not
// wait.
func TestFollowerSignsForLeader(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	awaitSigning(c)
	holder := c.Leader().ID()
	lead := makeLeader(c, holder%3+1)
	if lead.SigningStatus().HasKey {
		t.Fatal("the signing key was sent over an insecure network")
	}
	mustCover(c, lead, c.MustWrite(lead, "key", "v").FirstSeq+1)
	c.Kill(holder)
	size := c.MustWrite(lead, "key", "unsigned").FirstSeq + 1
	for _, n := range []*node.Node{lead, c.Follower()} {
		began := c.Now
		if _, err := covering(c, n, size); !errors.Is(err, sign.ErrNoSigner) || c.Now.Sub(began) > 1100*time.Millisecond {
			t.Errorf("node %d: %v after %v", n.ID(), err, c.Now.Sub(began))
		}
		if _, err, done := n.Driver().BeginCovering(size, time.Time{}).Outcome(); !done || !errors.Is(err, sign.ErrNoSigner) {
			t.Errorf("node %d: second call returned %v, done=%t; want an immediate error", n.ID(), err, done)
		}
		if n.SigningStatus().Problem == "" {
			t.Errorf("node %d reports no signing problem", n.ID())
		}
	}
	c.Restart(holder)
	c.Until("the entry is signed", func() bool { return lead.Ledger().Signing().Shown.Size >= size })
	mustCover(c, c.Node(holder), size)
	if p := lead.SigningStatus().Problem; p != "" {
		t.Error(p)
	}
}

// TestSigningKeyIsShared checks that on a secure network all members receive the signing key and
// can sign without the member that generated it.
func TestSigningKeyIsShared(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	c.Private = true
	awaitSigning(c)
	c.Until("all have the key", func() bool {
		return !slices.ContainsFunc(c.Machines, func(m *nodetest.Machine) bool { return !m.Node.SigningStatus().HasKey })
	})
	c.Kill(c.Leader().ID())
	mustCover(c, c.Leader(), c.MustWrite(c.Leader(), "key", "v").FirstSeq+1)
}

// TestProvidedKeyIsPreferred checks that the ledger's first signing key is the one that an operator
// gave to any initial member.
func TestProvidedKeyIsPreferred(t *testing.T) {
	const origin = "example.com/ledger"
	given := node.NewTestKey(t, origin, 1)
	for id := range uint64(3) {
		c := newSigningCluster(t, 3, func(o *node.Options) {
			if o.Ledger.Origin = origin; o.NodeID == id+1 {
				o.Signing.Keys = []*sign.Key{given}
			}
		})
		if s := awaitSigning(c); len(s.Keys) != 1 || s.Keys[0].Verifier != given.Verifier() {
			t.Errorf("given to node %d: %+v", id+1, s)
		}
	}
}

// TestRecoveredLedgerHasAnotherOrigin checks that a recovered ledger signs under a new origin,
// because signed entries may have been lost. It keeps the old origin if it is given the newest
// public checkpoint and has all the entries that it covers.
func TestRecoveredLedgerHasAnotherOrigin(t *testing.T) {
	for name, known := range map[string]func(c *nodetest.Cluster, last sign.Signed) string{
		"no checkpoint":         func(*nodetest.Cluster, sign.Signed) string { return "" },
		"checkpoint is covered": func(_ *nodetest.Cluster, last sign.Signed) string { return last.Note },
		"checkpoint is ahead": func(c *nodetest.Cluster, last sign.Signed) string {
			last.Size++
			for _, m := range c.Machines {
				if keys := m.Options.Signing.Keys; len(keys) > 0 {
					note, _ := sign.Checkpoint(&last.Checkpoint, keys[0])
					return note
				}
			}
			return ""
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newSigningCluster(t, 3, nil)
			c.Private = true
			before := awaitSigning(c)
			last := mustCover(c, c.Leader(), c.MustWrite(c.Leader(), "key", "v").FirstSeq+1)
			c.Tick(20)
			for _, m := range c.Machines {
				c.Kill(m.ID)
			}
			c.RecoverMember(1)
			m := c.Member(1)
			m.Options.Signing.LastCheckpoint = known(c, last)
			c.Restart(1)
			after := awaitSigning(c)
			keepsOrigin := name == "checkpoint is covered"
			if keepsOrigin != (after.Origin == before.Origin) || after.Cluster != m.Node.ClusterID() || after.Changes != 2 {
				t.Errorf("before %+v, after %+v", before, after)
			}
			if !keepsOrigin && (after.Origin != before.Origin+"/"+m.Node.ClusterID()[:8] || after.Keys[0] == before.Keys[0]) {
				t.Errorf("%+v", after)
			}
			mustCover(c, m.Node, c.MustWrite(m.Node, "key", "v").FirstSeq+1)
		})
	}
}

// TestRecoveredLedgerWithoutAKey checks that the former cluster's checkpoint still proves its
// entries, but does not satisfy a caller that waits for this cluster's signing key.
func TestRecoveredLedgerWithoutAKey(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	awaitSigning(c)
	last := mustCover(c, c.Leader(), c.MustWrite(c.Leader(), "key", "v").FirstSeq+1)
	c.Tick(20)
	for _, m := range c.Machines {
		c.Kill(m.ID)
	}
	c.RecoverMember(1)
	c.Member(1).Options.Signing.Holders = []uint64{2}
	c.Restart(1)
	c.MustWrite(c.Leader(), "key", "later")
	mustCover(c, c.Leader(), last.Size)
	if s, err := covering(c, c.Leader(), 0); !errors.Is(err, sign.ErrNoSigner) {
		t.Errorf("got checkpoint %q and error %v, want ErrNoSigner", s.Note, err)
	}
}

// TestCallersWaitForNewLeader checks that callers wait again under a new leader, even if earlier
// callers gave up because no member could sign.
func TestCallersWaitForNewLeader(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	awaitSigning(c)
	holder := c.Leader().ID()
	other := makeLeader(c, c.Follower().ID())
	c.Kill(holder)
	size := c.MustWrite(other, "key", "v").FirstSeq + 1
	if _, err := covering(c, other, size); !errors.Is(err, sign.ErrNoSigner) {
		t.Fatalf("without the key: %v", err)
	}
	makeLeader(c, 1+2+3-holder-other.ID())
	if _, err, done := other.Driver().BeginCovering(size, time.Time{}).Outcome(); done {
		t.Errorf("the caller did not wait for the new leader: %v", err)
	}
}

// TestLastCheckpointAppliesOnce checks that a LastCheckpoint setting that preserved the origin once
// does not do so again after more has been signed.
func TestLastCheckpointAppliesOnce(t *testing.T) {
	c := newSigningCluster(t, 1, nil)
	origin, m := awaitSigning(c).Origin, c.Member(1)
	for _, keeps := range []bool{true, false} {
		last := mustCover(c, m.Node, c.MustWrite(m.Node, "key", "v").FirstSeq+1)
		m.Options.Signing.LastCheckpoint = cmp.Or(m.Options.Signing.LastCheckpoint, last.Note)
		c.Kill(1)
		r, err := recovery.Prepare(recovery.Options{FS: m.FS, Dir: m.Options.Dir, FromCopy: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(r.Do(), r.Close()); err != nil {
			t.Fatal(err)
		}
		c.Restart(1)
		if now := awaitSigning(c).Origin; keeps != (now == origin) {
			t.Fatalf("origin after recovery is %s", now)
		}
	}
}
