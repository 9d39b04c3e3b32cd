package node

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// watcher stands for all witnesses together.
type watcher struct {
	t      *testing.T
	key    *sign.Key
	away   bool // none of them signs
	needed bool
	calls  []time.Time
	now    func() time.Time
}

// newWatched is a cluster whose checkpoints are cosigned.
func newWatched(t *testing.T, needed bool) (*cluster, *watcher) {
	w := &watcher{t: t, needed: needed}
	c := newSigningCluster(t, 3, func(o *Options) {
		w.now = o.Now
		o.Signing.Cosign, o.Signing.CosignRequired = w.cosign, needed
	})
	w.key = testKey(t, c.node(1).ledger.Origin(), 7)
	c.mustWrite(c.leader(), "key", "first")
	return c, w
}

func (w *watcher) cosign(_ context.Context, s sign.Signed) (string, bool, error) {
	w.calls = append(w.calls, w.now())
	if w.away {
		return s.Note, !w.needed, errors.New("w1 does not answer")
	}
	if w.signed(s) {
		return s.Note, true, nil
	}
	note, err := sign.Checkpoint(&s.Checkpoint, w.key)
	if err != nil {
		w.t.Fatal(err)
	}
	_, line, _ := strings.Cut(note, "\n\n")
	return s.Note + line, true, nil
}

func (w *watcher) signed(s sign.Signed) bool {
	_, err := sign.Open(s.Note, w.key.Verifier())
	return err == nil
}

// shown says whether all nodes show a checkpoint of as many entries as they have, with the witness's signature or without.
func (w *watcher) shown(c *cluster, signed bool) bool {
	for _, m := range c.nodes {
		if s := m.node.ledger.Signing(); s == nil || s.Shown.Size != m.node.ledger.NextSeq() || w.signed(s.Shown) != signed {
			return false
		}
	}
	return true
}

// A ledger that can do without its witnesses waits for them once, and gets their signatures when they are back, though nothing was
// written since.
func TestWitnessesThatComeLate(t *testing.T) {
	c, w := newWatched(t, false)
	c.until("all show a cosigned checkpoint", func() bool { return w.shown(c, true) })
	w.away = true
	size := c.mustWrite(c.follower(), "key", "alone").FirstSeq + 1
	c.mustCover(c.follower(), size)
	c.until("all show one without the witness", func() bool { return w.shown(c, false) })
	last := c.leader().log.LastIndex()
	if c.tick(150); c.leader().log.LastIndex() != last {
		t.Errorf("%d commands while the witness was away", c.leader().log.LastIndex()-last)
	}
	w.away = false
	c.until("all show it with the signature", func() bool { return w.shown(c, true) })
	last = c.leader().log.LastIndex()
	if c.tick(150); c.leader().log.LastIndex() != last {
		t.Errorf("%d commands while nothing was to be done", c.leader().log.LastIndex()-last)
	}
}

// A checkpoint that needs its witnesses is shown to nobody without them. Signing goes on.
func TestWitnessesThatAreNeeded(t *testing.T) {
	c, w := newWatched(t, true)
	c.until("all show a cosigned checkpoint", func() bool { return w.shown(c, true) })
	w.away = true
	before := c.node(1).ledger.Signing().Shown
	size := c.mustWrite(c.follower(), "key", "unseen").FirstSeq + 1
	for _, n := range []*Node{c.leader(), c.follower()} {
		if s, err := c.covering(n, size); !errors.Is(err, sign.ErrNoSigner) {
			t.Errorf("node %d shows %+v, %v", n.opts.NodeID, s, err)
		}
	}
	c.tick(63) // the reason stays when the entry is long overdue
	if p := c.leader().SigningStatus().Problem; !strings.Contains(p, "w1 does not answer") {
		t.Errorf("the leader says %q", p)
	}
	for _, m := range c.nodes {
		if s := m.node.ledger.Signing(); s.Shown != before || s.Newest.Size < size {
			t.Errorf("node %d: %+v", m.id, s)
		}
	}
	w.away = false
	c.until("all show it", func() bool { return w.shown(c, true) })
	c.mustCover(c.follower(), size)
}

// Witnesses get one checkpoint a second at most, however many are signed.
func TestWitnessesAreNotHurried(t *testing.T) {
	c, w := newWatched(t, false)
	c.until("all show a cosigned checkpoint", func() bool { return w.shown(c, true) })
	w.calls = nil
	signatures := c.leader().ledger.Signing().Newest.Size
	for range 30 {
		n := c.leader()
		c.mustCover(n, c.mustWrite(n, "key", "v").FirstSeq+1)
		c.tick(1)
	}
	if n := c.leader().ledger.Signing().Newest.Size - signatures; n < 30 {
		t.Errorf("%d entries are signed", n)
	}
	for i := 1; i < len(w.calls); i++ {
		if d := w.calls[i].Sub(w.calls[i-1]); d < time.Second {
			t.Errorf("the witnesses were asked again after %v", d)
		}
	}
	if len(w.calls) < 2 {
		t.Errorf("the witnesses were asked %d times", len(w.calls))
	}
}

// Checkpoints are published while callers keep the leader signing without a pause.
func TestWitnessesAreAskedUnderDemand(t *testing.T) {
	c, w := newWatched(t, false)
	c.until("all show a cosigned checkpoint", func() bool { return w.shown(c, true) })
	n := c.leader()
	before := n.ledger.Signing().Shown.Size
	c.nodes[n.opts.NodeID-1].lazy["sign"] = true
	for range 30 {
		n.BeginCovering(c.mustWrite(n, "key", "v").FirstSeq+1, time.Time{})
		c.tick(1)
		if _, err := n.SignStep(); err != nil {
			t.Fatal(err)
		}
	}
	if s := n.ledger.Signing(); s.Shown.Size == before {
		t.Errorf("%d entries are signed, and %d published", s.Newest.Size, s.Shown.Size)
	}
}

// A caller that needs witnesses waits for their next turn, a second away, and for their answer.
func TestWitnessesAreWaitedFor(t *testing.T) {
	c, w := newWatched(t, true)
	c.until("all show a cosigned checkpoint", func() bool { return w.shown(c, true) })
	n := c.follower()
	p := n.BeginCovering(c.mustWrite(n, "key", "v").FirstSeq+1, time.Time{})
	c.now = c.now.Add(1500 * time.Millisecond)
	if _, err, done := p.Outcome(); done {
		t.Errorf("the caller is told: %v", err)
	}
}
