package nodetest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// readPublished reads the newest published state, if there is one.
func (c *TierCluster) readPublished() {
	defer c.SuspendFaults()()
	p, err := archive.Read(context.Background(), c.Store)
	if err != nil {
		return
	}
	c.Published = make(map[string]bool)
	for i := range p.State.Segments {
		c.Published[p.State.Segments[i].Object.Name] = true
	}
}

// SuspendFaults disables the store's faults until the returned function is called.
func (c *TierCluster) SuspendFaults() (back func()) {
	faults := c.Faults
	c.Faults = nil
	return func() { c.Faults = faults }
}

// CheckObject reads an object and verifies it against its record.
func (c *TierCluster) CheckObject(g *manifest.Segment) {
	c.T.Helper()
	defer c.SuspendFaults()()
	data, o, err := objstore.ReadAll(context.Background(), c.Store, g.Object.Name, 1<<30)
	if err != nil || sha256.Sum256(data) != g.Object.SHA256 || !bytes.Equal(o.SHA256, g.Object.SHA256[:]) {
		c.T.Fatalf("object %s does not match its record: %v", g.Object.Name, err)
	}
	expect := sstable.Info{ID: tlog.SegmentID(g.FirstSeq, g.LastSeq), FirstSeq: g.FirstSeq, LastSeq: g.LastSeq,
		Entries: g.LastSeq - g.FirstSeq + 1, Root: g.Root, MinKey: g.MinKey, MaxKey: g.MaxKey, FirstTime: g.FirstTime,
		LastTime: g.LastTime}
	table, err := sstable.Open(segfile.NewBytesSource(g.Object.Name, data), sstable.Options{Expect: &expect})
	if err == nil {
		err = table.Verify(context.Background(), nil)
	}
	if err != nil || table.MetaOffset() != g.Object.MetaOffset {
		c.T.Fatalf("object %s does not contain its segment: %v", g.Object.Name, err)
	}
}

// A NodeStore is one node's connection to the object store.
type NodeStore struct {
	objstore.Store
	c *TierCluster
	m *Machine
}

// ConnectStore returns m's connection to store, which calls OnRequest and fails when m loses power.
func (c *TierCluster) ConnectStore(m *Machine, store objstore.Store) *NodeStore {
	return &NodeStore{Store: store, c: c, m: m}
}

func relayRequest[T any](s *NodeStore, r objstore.Request, do func() (T, error)) (T, error) {
	var none T
	for _, responded := range []bool{false, true} {
		if s.m.Down {
			return none, &objstore.Error{Op: r.Op.String(), Key: r.Key, Err: ErrPowerCut}
		}
		var out T
		var err error
		if responded {
			out, err = do()
		}
		if s.c.OnRequest != nil {
			s.c.OnRequest(s.m, r, responded)
		}
		if responded && r.Key == objstore.LatestName && (r.Op == objstore.OpPut || r.Op == objstore.OpReplace) {
			s.c.readPublished()
		}
		if responded && !s.m.Down {
			return out, err
		}
	}
	return none, &objstore.Error{Op: r.Op.String(), Key: r.Key, Err: ErrPowerCut}
}

// Put implements objstore.Store.
func (s *NodeStore) Put(ctx context.Context, key string, body objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	return relayRequest(s, objstore.Request{Op: objstore.OpPut, Key: key, Len: body.Size}, func() (objstore.Object, error) {
		return s.Store.Put(ctx, key, body, o)
	})
}

// Replace implements objstore.Store.
func (s *NodeStore) Replace(ctx context.Context, key string, body objstore.Body, match string, o objstore.PutOptions,
) (objstore.Object, error) {
	return relayRequest(s, objstore.Request{Op: objstore.OpReplace, Key: key, Len: body.Size}, func() (objstore.Object, error) {
		return s.Store.Replace(ctx, key, body, match, o)
	})
}

// Get implements objstore.Store.
func (s *NodeStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	return relayRequest(s, objstore.Request{Op: objstore.OpGet, Key: key, Off: off, Len: n}, func() (*objstore.Reader, error) {
		return s.Store.Get(ctx, key, off, n)
	})
}

// Delete implements objstore.Store.
func (s *NodeStore) Delete(ctx context.Context, key string) error {
	_, err := relayRequest(s, objstore.Request{Op: objstore.OpDelete, Key: key}, func() (struct{}, error) {
		return struct{}{}, s.Store.Delete(ctx, key)
	})
	return err
}

// Objects returns the names of the segment objects in the store.
func (c *TierCluster) Objects() (names []string) {
	c.T.Helper()
	defer c.SuspendFaults()()
	page, err := c.Store.List(context.Background(), objstore.SegmentPrefix, "", 0)
	if err != nil {
		c.T.Fatal(err)
	}
	for _, o := range page.Objects {
		names = append(names, o.Key)
	}
	return names
}

// CheckOneEach checks that the store has exactly one object for each recorded segment and no other
// segment objects.
func (c *TierCluster) CheckOneEach() {
	c.T.Helper()
	var want []string
	for _, r := range c.Leader().Ledger().Recorded() {
		want = append(want, r.Object.Name)
	}
	if got := c.Objects(); !slices.Equal(got, want) {
		c.T.Fatalf("the store has the objects\n%q, want the recorded\n%q", got, want)
	}
	if left, err := c.Store.Uploads(context.Background(), "", objstore.Upload{}, 0); err != nil || len(left.Uploads) > 0 {
		c.T.Fatalf("incomplete uploads remain: %v, %v", left.Uploads, err)
	}
}
