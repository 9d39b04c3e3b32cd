package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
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
			c := newTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 40 << 10 }, nil)
			c.fill(1)
			c.until("the first object", c.allUploaded)
			c.faults = x.faults
			for range 5 * 60 / 10 {
				c.writeSome(2)
				c.tick(10)
				c.now = c.now.Add(9 * time.Second)
			}
			for _, m := range c.nodes {
				if c.coldCount(m.node) > len(c.leader().ledger.Objects()) {
					t.Fatalf("node %d has evicted more segments than have objects", m.id)
				}
			}
			for _, p := range c.leader().ledger.Placements() {
				if p.Object.Exists() {
					c.checkObject(&p.Segment)
				}
			}
			c.faults = nil
			c.now = c.now.Add(2 * time.Minute) // longer than the maximum backoff
			c.until("objects", c.allUploaded)
			c.checkOneEachButUploads()
			c.checkAll()
			for range 12 { // an hour and a half
				c.now = c.now.Add(7*time.Minute + 30*time.Second)
				c.tick(10)
			}
			c.checkOneEach()
			c.checkNoScratch()
		})
	}
}

// TestUploadsBackOff checks that rejected uploads are retried with a growing delay, but at least
// once per minute.
func TestUploadsBackOff(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	requests := 0
	c.faults = func(r objstore.Request) objstore.Fault {
		if r.Op != objstore.OpPut && r.Op != objstore.OpBegin || !strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			return objstore.Fault{}
		}
		if requests++; requests > 1000 {
			t.Fatal("the upload is retried without backoff")
		}
		return objstore.Fault{Kind: objstore.Overloaded}
	}
	c.fill(1)
	for minute := range 10 {
		before := requests
		for range 60 {
			c.tick(10)
		}
		if n := requests - before; n == 0 || n > 60 || minute > 2 && n > 18 { // six attempts per upload
			t.Errorf("minute %d: %d attempts", minute, n)
		}
	}
	c.faults = nil
	c.now = c.now.Add(time.Minute)
	c.until("objects", c.allUploaded)
}

func (c *tierCluster) checkOneEachButUploads() {
	c.t.Helper()
	var want []string
	for _, r := range c.leader().ledger.Recorded() {
		want = append(want, r.Object.Name)
	}
	if got := c.objects(); !slices.Equal(got, want) {
		c.t.Fatalf("the store has the objects\n%q, want the recorded\n%q", got, want)
	}
}

func (c *tierCluster) checkNoScratch() {
	c.t.Helper()
	page, err := c.store.List(context.Background(), objstore.ScratchPrefix, "", 0)
	if err != nil || len(page.Objects) > 0 {
		c.t.Fatalf("scratch objects are left: %v, %v", page.Objects, err)
	}
}

// TestTierSweepsCompactionInputs checks that the input objects of a compaction are deleted only
// after the output is uploaded and published, whatever fails in between, and that unknown objects
// are deleted once they are old enough.
func TestTierSweepsCompactionInputs(t *testing.T) {
	c := newTierCluster(t, 3, nil, func(o *Options) { o.Ledger.CompactFanIn = 2 })
	var rejected func(objstore.Request) bool
	c.faults = func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpDelete && strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			c.checkDeletion(r.Key)
		}
		if rejected != nil && rejected(r) {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
	orphan := objstore.SegmentName(0, 0, [32]byte{7})
	if _, err := c.store.Put(context.Background(), orphan, objstore.BytesBody([]byte("left over")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	hours := func(n int) {
		for range 3 * n {
			c.now = c.now.Add(20 * time.Minute)
			c.tick(20)
		}
	}
	of := func(op objstore.Op, prefix string) func(objstore.Request) bool {
		return func(r objstore.Request) bool { return r.Op == op && strings.HasPrefix(r.Key, prefix) }
	}
	for _, rejected = range []func(objstore.Request) bool{
		nil, of(objstore.OpPut, objstore.SegmentPrefix), nil, of(objstore.OpPut, objstore.ManifestPrefix), nil, of(objstore.OpGet, objstore.SegmentPrefix), nil,
	} {
		for range 16 {
			c.writeSome(8)
		}
		hours(1)
		if rejected == nil {
			c.until("objects", c.allUploaded)
			continue
		}
		lead := c.leader()
		if err := c.awaitChange(lead.Driver().BeginChange(membership.Transfer, c.follower().opts.NodeID, c.now.Add(10*time.Second))); err != nil {
			t.Fatal(err)
		}
		hours(3)
	}
	hours(4)
	if n := c.store.Count(objstore.OpDelete); n == 0 {
		t.Fatal("nothing was deleted")
	}
	c.checkOneEach()
	c.checkNoScratch()
	c.checkAll()
}

// TestSweepDelaysInputDeletion checks that a compaction input is deleted only once the output
// object has reached DeleteAfter, however old the input is. That gives a lagging member time to use
// the output.
//
// The store reports an earlier creation time for the output, as S3 does for a multipart upload,
// whose time is that of its start.
func TestSweepDelaysInputDeletion(t *testing.T) {
	c := newTierCluster(t, 3, func(o *tier.Options) { o.DeleteAfter, o.Store = time.Hour, backdatedStore{o.Store} }, nil)
	c.fill(3)
	c.until("objects", c.allUploaded)
	c.now = c.now.Add(24 * time.Hour)
	c.tick(20)
	inputs := c.objects()
	for _, w := range c.leader().ledger.MergesLeft(true) {
		if _, err := c.awaitOutcome(c.beginCommand(c.leader(), w.Data)); err != nil {
			t.Fatal(err)
		}
	}
	c.until("the compacted segment is published", func() bool {
		r := c.leader().ledger.Recorded()
		return c.allUploaded() && c.published[r[0].Object.Name] && !slices.Contains(inputs, r[0].Object.Name)
	})
	for range 5 {
		c.now = c.now.Add(10 * time.Minute)
		c.tick(20)
	}
	if left := c.objects(); len(left) < len(inputs)+1 {
		t.Fatalf("inputs %q were deleted too early; remaining objects are %q", inputs, left)
	}
	for range 5 {
		c.now = c.now.Add(10 * time.Minute)
		c.tick(20)
	}
	c.checkOneEach()
	c.checkAll()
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
func (c *tierCluster) checkDeletion(name string) {
	c.t.Helper()
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, m := range c.nodes {
		if m.node == nil {
			continue
		}
		for _, r := range m.node.ledger.Recorded() {
			if r.Object.Name == name || objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root) == name {
				c.t.Fatalf("node %d: %s is being deleted, but is or will be recorded", m.id, name)
			}
		}
		for _, g := range m.node.ledger.Placements() {
			if g.Cold && g.Object.Name == name {
				c.t.Errorf("node %d: %s is being deleted, but is in use", m.id, name)
			}
		}
	}
	for _, m := range c.nodes {
		if m.node == nil || !m.node.tier.IsLeader() {
			continue
		}
		h, ok := m.node.ledger.SegmentContaining(manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq})
		if !ok || !h.Object.Exists() || c.published[name] {
			c.t.Fatalf("%s is being deleted, but the compacted segment is not uploaded or not published", name)
		}
	}
}
