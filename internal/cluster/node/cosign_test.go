package node_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/sign"
)

// fakeWitnesses simulates all witnesses together.
type fakeWitnesses struct {
	t      *testing.T
	key    *sign.Key
	down   bool // no witness signs
	needed bool
	calls  []time.Time
	now    func() time.Time
}

// newCosignedCluster returns a cluster whose checkpoints are cosigned.
func newCosignedCluster(t *testing.T, needed bool) (*nodetest.Cluster, *fakeWitnesses) {
	w := &fakeWitnesses{t: t, needed: needed}
	c := newSigningCluster(t, 3, func(o *node.Options) {
		w.now = o.Now
		o.Signing.Cosign, o.Signing.CosignRequired = w.cosign, needed
	})
	w.key = node.NewTestKey(t, c.Node(1).Ledger().Origin(), 7)
	c.MustWrite(c.Leader(), "key", "first")
	return c, w
}

func (w *fakeWitnesses) cosign(_ context.Context, s sign.Signed) (string, bool, error) {
	w.calls = append(w.calls, w.now())
	if w.down {
		return s.Note, !w.needed, errors.New("w1 does not answer")
	}
	if w.isCosigned(s) {
		return s.Note, true, nil
	}
	note, err := sign.Checkpoint(&s.Checkpoint, w.key)
	if err != nil {
		w.t.Fatal(err)
	}
	_, line, _ := strings.Cut(note, "\n\n")
	return s.Note + line, true, nil
}

func (w *fakeWitnesses) isCosigned(s sign.Signed) bool {
	_, err := sign.Open(s.Note, w.key.Verifier())
	return err == nil
}

// allShow reports whether every node shows a checkpoint that covers all its entries, with or
// without the witness's signature as signed specifies.
func (w *fakeWitnesses) allShow(c *nodetest.Cluster, signed bool) bool {
	for _, m := range c.Machines {
		if s := m.Node.Ledger().Signing(); s == nil || s.Shown.Size != m.Node.Ledger().NextSeq() || w.isCosigned(s.Shown) != signed {
			return false
		}
	}
	return true
}

// TestOptionalWitnessesCatchUp checks that a ledger with optional witnesses waits for them once,
// and obtains their signatures when they return, even without new writes.
func TestOptionalWitnessesCatchUp(t *testing.T) {
	c, w := newCosignedCluster(t, false)
	c.Until("all show a cosigned checkpoint", func() bool { return w.allShow(c, true) })
	w.down = true
	size := c.MustWrite(c.Follower(), "key", "alone").FirstSeq + 1
	mustCover(c, c.Follower(), size)
	c.Until("all show a checkpoint without a cosignature", func() bool { return w.allShow(c, false) })
	last := c.Leader().Driver().LogReader().LastIndex()
	if c.Tick(150); c.Leader().Driver().LogReader().LastIndex() != last {
		t.Errorf("%d commands were logged while the witness was down", c.Leader().Driver().LogReader().LastIndex()-last)
	}
	w.down = false
	c.Until("all show the checkpoint with a cosignature", func() bool { return w.allShow(c, true) })
	last = c.Leader().Driver().LogReader().LastIndex()
	if c.Tick(150); c.Leader().Driver().LogReader().LastIndex() != last {
		t.Errorf("%d commands were logged while idle", c.Leader().Driver().LogReader().LastIndex()-last)
	}
}

// A client that proves its writes sends none to a ledger without a published checkpoint.
func TestEmptyLedgerIsPublishedWithoutWitnesses(t *testing.T) {
	for _, needed := range []bool{false, true} {
		w := &fakeWitnesses{t: t, needed: needed, down: true}
		c := newSigningCluster(t, 3, func(o *node.Options) {
			w.now = o.Now
			o.Signing.Cosign, o.Signing.CosignRequired = w.cosign, needed
		})
		c.Until("a checkpoint is published", func() bool {
			s := c.Leader().Ledger().Signing()
			return s != nil && s.Shown.Note != ""
		})

		c.Tick(150)
		if size := c.Leader().Ledger().NextSeq(); size > 0 || len(w.calls) > 0 {
			t.Errorf("the witnesses were asked %d times about %d entries", len(w.calls), size)
		}
	}
}

// TestRequiredWitnesses checks that a checkpoint is not shown without its required cosignatures,
// and that signing continues.
func TestRequiredWitnesses(t *testing.T) {
	c, w := newCosignedCluster(t, true)
	c.Until("all show a cosigned checkpoint", func() bool { return w.allShow(c, true) })
	w.down = true
	before := c.Node(1).Ledger().Signing().Shown
	size := c.MustWrite(c.Follower(), "key", "unseen").FirstSeq + 1
	for _, n := range []*node.Node{c.Leader(), c.Follower()} {
		if s, err := covering(c, n, size); !errors.Is(err, sign.ErrNoSigner) {
			t.Errorf("node %d shows %+v, %v", n.ID(), s, err)
		}
	}
	c.Tick(63) // the reason must remain after the entry is long overdue
	if p := c.Leader().SigningStatus().Problem; !strings.Contains(p, "w1 does not answer") {
		t.Errorf("the leader reports the problem %q", p)
	}
	for _, m := range c.Machines {
		if s := m.Node.Ledger().Signing(); s.Shown != before || s.Newest.Size < size {
			t.Errorf("node %d: %+v", m.ID, s)
		}
	}
	w.down = false
	c.Until("all show the checkpoint", func() bool { return w.allShow(c, true) })
	mustCover(c, c.Follower(), size)
}

// TestWitnessRequestsAreRateLimited checks that witnesses receive at most one checkpoint per
// second, however many are signed.
func TestWitnessRequestsAreRateLimited(t *testing.T) {
	c, w := newCosignedCluster(t, false)
	c.Until("all show a cosigned checkpoint", func() bool { return w.allShow(c, true) })
	w.calls = nil
	signatures := c.Leader().Ledger().Signing().Newest.Size
	for range 30 {
		n := c.Leader()
		mustCover(c, n, c.MustWrite(n, "key", "v").FirstSeq+1)
		c.Tick(1)
	}
	if n := c.Leader().Ledger().Signing().Newest.Size - signatures; n < 30 {
		t.Errorf("only %d entries were signed", n)
	}
	for i := 1; i < len(w.calls); i++ {
		if d := w.calls[i].Sub(w.calls[i-1]); d < time.Second {
			t.Errorf("the witnesses were called again after %v", d)
		}
	}
	if len(w.calls) < 2 {
		t.Errorf("the witnesses were called %d times", len(w.calls))
	}
}

// TestWitnessesAreCalledUnderLoad checks that checkpoints are published while callers keep the
// leader signing continuously.
func TestWitnessesAreCalledUnderLoad(t *testing.T) {
	c, w := newCosignedCluster(t, false)
	c.Until("all show a cosigned checkpoint", func() bool { return w.allShow(c, true) })
	n := c.Leader()
	before := n.Ledger().Signing().Shown.Size
	c.Machines[n.ID()-1].Suspended["sign"] = true
	for range 30 {
		n.Driver().BeginCovering(c.MustWrite(n, "key", "v").FirstSeq+1, time.Time{})
		c.Tick(1)
		if _, err := n.Driver().SignStep(); err != nil {
			t.Fatal(err)
		}
	}
	if s := n.Ledger().Signing(); s.Shown.Size == before {
		t.Errorf("%d entries are signed, and %d published", s.Newest.Size, s.Shown.Size)
	}
}

// TestCallerWaitsForWitnesses checks that a caller waits for the next witness round, one second
// later, and for its response.
func TestCallerWaitsForWitnesses(t *testing.T) {
	c, w := newCosignedCluster(t, true)
	c.Until("all show a cosigned checkpoint", func() bool { return w.allShow(c, true) })
	n := c.Follower()
	p := n.Driver().BeginCovering(c.MustWrite(n, "key", "v").FirstSeq+1, time.Time{})
	c.Now = c.Now.Add(1500 * time.Millisecond)
	if _, err, done := p.Outcome(); done {
		t.Errorf("the call completed early: %v", err)
	}
}
