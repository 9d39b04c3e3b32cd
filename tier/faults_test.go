package tier_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestTierFaults injects one kind of fault into every store request, or a mix into some, for five
// minutes. Writes must continue, recorded objects must be correct, and only recorded segments may
// be evicted. Once the store recovers, everything must be uploaded, and eventually nothing may be
// left over.
func TestTierFaults(t *testing.T) {
	every := func(kind objstore.FaultKind) func(objstore.Request) objstore.Fault {
		return func(r objstore.Request) objstore.Fault {
			return objstore.Fault{Kind: kind, At: max(0, r.Len/2), RetryAfter: time.Second}
		}
	}
	mix := objstore.FaultMix{Overloaded: .1, Stalled: .05, AnswerLost: .1, Cut: .1, Flipped: .1, Refused: .05}
	for _, x := range []struct {
		name   string
		faults func(objstore.Request) objstore.Fault
	}{
		{"503", every(objstore.Overloaded)}, {"stalled", every(objstore.Stalled)}, {"responses lost", every(objstore.AnswerLost)},
		{"slow", every(objstore.Slow)}, {"cut", every(objstore.Cut)}, {"flipped", every(objstore.Flipped)}, {"refused", every(objstore.Refused)},
		{"mix 1", mix.Draw(1)}, {"mix 2", mix.Draw(2)}, {"mix 3", mix.Draw(3)},
	} {
		t.Run(x.name, func(t *testing.T) {
			t.Parallel()
			c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 40 << 10 }, nil)
			c.Fill(1)
			c.Until("the first object", c.AllUploaded)
			c.Faults = x.faults
			for range 5 * 60 / 10 {
				c.WriteSome(2)
				c.Tick(10)
				c.Now = c.Now.Add(9 * time.Second)
			}
			for _, m := range c.Machines {
				if c.ColdCount(m.Node) > len(c.Leader().Ledger().Objects()) {
					t.Fatalf("node %d has evicted more segments than have objects", m.ID)
				}
			}
			for _, p := range c.Leader().Ledger().Placements() {
				if p.Object.Exists() {
					c.CheckObject(&p.Segment)
				}
			}
			c.Faults = nil
			c.Now = c.Now.Add(2 * time.Minute) // longer than the maximum backoff
			c.Until("objects", c.AllUploaded)
			checkOneEachButUploads(c)
			c.CheckAll()
			for range 12 { // an hour and a half
				c.Now = c.Now.Add(7*time.Minute + 30*time.Second)
				c.Tick(10)
			}
			c.CheckOneEach()
			checkNoScratch(c)
		})
	}
}

// TestUploadsBackOff checks that rejected uploads are retried with a growing delay, but at least
// once per minute.
func TestUploadsBackOff(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, nil, nil)
	requests := 0
	c.Faults = func(r objstore.Request) objstore.Fault {
		if r.Op != objstore.OpPut && r.Op != objstore.OpBegin || !strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			return objstore.Fault{}
		}
		if requests++; requests > 1000 {
			t.Fatal("the upload is retried without backoff")
		}
		return objstore.Fault{Kind: objstore.Overloaded}
	}
	c.Fill(1)
	for minute := range 10 {
		before := requests
		for range 60 {
			c.Tick(10)
		}
		if n := requests - before; n == 0 || n > 60 || minute > 2 && n > 18 { // six attempts per upload
			t.Errorf("minute %d: %d attempts", minute, n)
		}
	}
	c.Faults = nil
	c.Now = c.Now.Add(time.Minute)
	c.Until("objects", c.AllUploaded)
}

func checkOneEachButUploads(c *nodetest.TierCluster) {
	c.T.Helper()
	var want []string
	for _, r := range c.Leader().Ledger().Recorded() {
		want = append(want, r.Object.Name)
	}
	if got := c.Objects(); !slices.Equal(got, want) {
		c.T.Fatalf("the store has the objects\n%q, want the recorded\n%q", got, want)
	}
}

func checkNoScratch(c *nodetest.TierCluster) {
	c.T.Helper()
	page, err := c.Store.List(context.Background(), objstore.ScratchPrefix, "", 0)
	if err != nil || len(page.Objects) > 0 {
		c.T.Fatalf("scratch objects are left: %v, %v", page.Objects, err)
	}
}

// TestTierSweepsCompactionInputs checks that the input objects of a compaction are deleted only
// after the output is uploaded and published, whatever fails in between, and that unknown objects
// are deleted once they are old enough.
func TestTierSweepsCompactionInputs(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, nil, func(o *node.Options) { o.Ledger.CompactFanIn = 2 })
	var rejected func(objstore.Request) bool
	c.Faults = func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpDelete && strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			checkDeletion(c, r.Key)
		}
		if rejected != nil && rejected(r) {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
	orphan := objstore.SegmentName(0, 0, [32]byte{7})
	if _, err := c.Store.Put(context.Background(), orphan, objstore.BytesBody([]byte("left over")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	hours := func(n int) {
		for range 3 * n {
			c.Now = c.Now.Add(20 * time.Minute)
			c.Tick(20)
		}
	}
	of := func(op objstore.Op, prefix string) func(objstore.Request) bool {
		return func(r objstore.Request) bool { return r.Op == op && strings.HasPrefix(r.Key, prefix) }
	}
	for _, rejected = range []func(objstore.Request) bool{
		nil, of(objstore.OpPut, objstore.SegmentPrefix), nil, of(objstore.OpPut, objstore.ManifestPrefix), nil, of(objstore.OpGet, objstore.SegmentPrefix), nil,
	} {
		for range 16 {
			c.WriteSome(8)
		}
		hours(1)
		if rejected == nil {
			c.Until("objects", c.AllUploaded)
			continue
		}
		lead := c.Leader()
		if err := c.AwaitChange(lead.Driver().BeginChange(membership.Transfer, c.Follower().ID(), c.Now.Add(10*time.Second))); err != nil {
			t.Fatal(err)
		}
		hours(3)
	}
	hours(4)
	if n := c.Store.Count(objstore.OpDelete); n == 0 {
		t.Fatal("nothing was deleted")
	}
	c.CheckOneEach()
	checkNoScratch(c)
	c.CheckAll()
}

// TestSweepDelaysInputDeletion checks that a compaction input is deleted only once the output
// object has reached DeleteAfter, however old the input is. That gives a lagging member time to use
// the output.
//
// The store reports an earlier creation time for the output, as S3 does for a multipart upload,
// whose time is that of its start.
func TestSweepDelaysInputDeletion(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.DeleteAfter, o.Store = time.Hour, backdatedStore{o.Store} }, nil)
	c.Fill(3)
	c.Until("objects", c.AllUploaded)
	c.Now = c.Now.Add(24 * time.Hour)
	c.Tick(20)
	inputs := c.Objects()
	for _, w := range c.Leader().Ledger().MergesLeft(true) {
		if _, err := c.AwaitOutcome(c.BeginCommand(c.Leader(), w.Data)); err != nil {
			t.Fatal(err)
		}
	}
	c.Until("the compacted segment is published", func() bool {
		r := c.Leader().Ledger().Recorded()
		return c.AllUploaded() && c.Published[r[0].Object.Name] && !slices.Contains(inputs, r[0].Object.Name)
	})
	for range 5 {
		c.Now = c.Now.Add(10 * time.Minute)
		c.Tick(20)
	}
	if left := c.Objects(); len(left) < len(inputs)+1 {
		t.Fatalf("inputs %q were deleted too early; remaining objects are %q", inputs, left)
	}
	for range 5 {
		c.Now = c.Now.Add(10 * time.Minute)
		c.Tick(20)
	}
	c.CheckOneEach()
	c.CheckAll()
}

// backdatedStore reports each segment object as ten hours older than it is.
type backdatedStore struct{ objstore.Store }

func (s backdatedStore) Head(ctx context.Context, key string) (objstore.Object, error) {
	o, err := s.Store.Head(ctx, key)
	if strings.HasPrefix(key, objstore.SegmentPrefix) {
		o.Modified = o.Modified.Add(-10 * time.Hour)
	}
	return o, err
}

// checkDeletion checks the sweep invariant for an object that is about to be deleted: no member
// needs it.
func checkDeletion(c *nodetest.TierCluster, name string) {
	c.T.Helper()
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		c.T.Fatal(err)
	}
	for _, m := range c.Machines {
		if m.Node == nil {
			continue
		}
		for _, r := range m.Node.Ledger().Recorded() {
			if r.Object.Name == name || objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root) == name {
				c.T.Fatalf("node %d: %s is being deleted, but is or will be recorded", m.ID, name)
			}
		}
		for _, g := range m.Node.Ledger().Placements() {
			if g.Cold && g.Object.Name == name {
				c.T.Errorf("node %d: %s is being deleted, but is in use", m.ID, name)
			}
		}
	}
	for _, m := range c.Machines {
		if m.Node == nil || !m.Node.Driver().TierDaemon().IsLeader() {
			continue
		}
		h, ok := m.Node.Ledger().SegmentContaining(manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq})
		if !ok || !h.Object.Exists() || c.Published[name] {
			c.T.Fatalf("%s is being deleted, but the compacted segment is not uploaded or not published", name)
		}
	}
}
