package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A tierCluster is a cluster with one object store, whose faults and clock the test controls. It
// inspects every disk operation to check that no segment file is evicted too early.
type tierCluster struct {
	*cluster
	store  *objstore.Mem
	faults func(objstore.Request) objstore.Fault
	// onRequest is called before and after each store request of a node. It may cut the node's
	// power.
	onRequest func(m *machine, r objstore.Request, responded bool)
	wrote     map[string]string // the acknowledged writes
	// published holds the objects that the newest published state refers to.
	published map[string]bool
	serial,
	removed int // the number of evicted segment files
}

var errPowerCut = errors.New("power failure")

// newTierCluster bootstraps a cluster whose nodes have a cold tier.
func newTierCluster(t *testing.T, size int, tune func(*tier.Options), edit func(*Options)) *tierCluster {
	t.Helper()
	c := &tierCluster{cluster: &cluster{t: t, now: time.Unix(1_800_000_000, 0)}, wrote: map[string]string{}}
	instant := func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	c.store = objstore.NewMem(objstore.MemOptions{PartBytes: 8 << 10, Now: func() time.Time { return c.now }, Sleep: instant,
		Faults: func(r objstore.Request) objstore.Fault {
			if c.faults == nil {
				return objstore.Fault{}
			}
			return c.faults(r)
		}})
	var initial []Founder
	for id := uint64(1); id <= uint64(size); id++ {
		initial = append(initial, Founder{NodeID: id, RaftAddr: raftAddr(id)})
	}
	for _, f := range initial {
		m := c.addMachine(f.NodeID)
		m.opts.Initial = initial
		m.opts.Ledger.CompactFanIn = -1
		store := &nodeStore{c.store, c, m}
		o := tier.Options{Store: store, Ranges: objstore.NewRanges(store, objstore.RangesOptions{Inline: true, HedgeShare: -1,
			AheadBytes: -1, Sleep: instant, Now: func() time.Time { return c.now }, Random: func() float64 { return 0.5 }}),
			Interval: time.Second, FetchReads: -1}
		if tune != nil {
			tune(&o)
		}
		m.opts.Tier = &o
		if edit != nil {
			edit(&m.opts)
		}
		writeAgreement(t, m.fsys, m.opts)
		m.hook = func(op vfs.Op) vfs.Decision { return c.inspectOp(m, op) }
		c.open(m)
	}
	return c
}

// inspectOp inspects a disk operation.
func (c *tierCluster) inspectOp(m *machine, op vfs.Op) vfs.Decision {
	if m.down {
		return vfs.Decision{Err: errPowerCut}
	}
	if removesSegment(op) {
		c.checkRemoval(m, op.Name)
	}
	return vfs.Decision{}
}

// readPublished reads the newest published state, if there is one.
func (c *tierCluster) readPublished() {
	defer c.suspendFaults()()
	p, err := archive.Read(context.Background(), c.store)
	if err != nil {
		return
	}
	c.published = make(map[string]bool)
	for i := range p.State.Segments {
		c.published[p.State.Segments[i].Object.Name] = true
	}
}

// removesSegment reports whether op permanently removes a segment file. Quarantining a corrupt file
// does not count.
func removesSegment(op vfs.Op) bool {
	return (op.Kind == vfs.OpRemove || op.Kind == vfs.OpRename && path.Dir(op.NewName) != "data/damaged") &&
		path.Dir(op.Name) == "data/segments" && path.Ext(op.Name) == ".seg"
}

// checkRemoval checks the eviction invariant for a file that is about to be removed: the state
// after a power failure at this moment must be enough to read the segment.
func (c *tierCluster) checkRemoval(m *machine, name string) {
	disk := m.fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	encoded, err := vfs.ReadFile(disk, "data/MANIFEST", 1<<30)
	if err != nil {
		c.t.Fatalf("node %d: %v", m.id, err)
	}
	state, err := manifest.Decode(encoded)
	if err != nil {
		c.t.Fatalf("node %d: %v", m.id, err)
	}
	id := strings.TrimSuffix(path.Base(name), ".seg")
	i := slices.IndexFunc(state.Segments, func(g manifest.Segment) bool {
		return tlog.SegmentID(g.FirstSeq, g.LastSeq) == id
	})
	if i < 0 {
		return // the segment was compacted
	}
	c.removed++
	g := &state.Segments[i]
	if !g.Object.Exists() {
		c.t.Fatalf("node %d: the file of segment %s is being removed, but the durable manifest lists no object", m.id, id)
	}
	meta, err := vfs.ReadFile(disk, strings.TrimSuffix(name, ".seg")+".meta", 1<<30)
	isWhole := uint64(len(meta)) == g.Object.Bytes-g.Object.MetaOffset
	if err != nil || !isWhole && !isThinTail(disk, strings.TrimSuffix(name, ".seg")+".meta", g.Object) {
		c.t.Fatalf("node %d: the file of segment %s is being removed, but only %d bytes of its meta tail are durable: %v", m.id, id, len(meta),
			err)
	}
	c.checkObject(g)
}

// isThinTail reports whether a file is the complete thin tail of an object. A tail can be thinned before
// the segment's file is removed.
func isThinTail(disk vfs.FS, name string, o manifest.Object) bool {
	f, err := disk.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	thin, err := thintail.Open(f)
	return err == nil && thin.IsOf(o.Bytes, o.SHA256)
}

// suspendFaults disables the store's faults until the returned function is called.
func (c *tierCluster) suspendFaults() (back func()) {
	faults := c.faults
	c.faults = nil
	return func() { c.faults = faults }
}

// checkObject reads an object and verifies it against its record.
func (c *tierCluster) checkObject(g *manifest.Segment) {
	c.t.Helper()
	defer c.suspendFaults()()
	data, o, err := objstore.ReadAll(context.Background(), c.store, g.Object.Name, 1<<30)
	if err != nil || sha256.Sum256(data) != g.Object.SHA256 || !bytes.Equal(o.SHA256, g.Object.SHA256[:]) {
		c.t.Fatalf("object %s does not match its record: %v", g.Object.Name, err)
	}
	expect := sstable.Info{ID: tlog.SegmentID(g.FirstSeq, g.LastSeq), FirstSeq: g.FirstSeq, LastSeq: g.LastSeq,
		Entries: g.LastSeq - g.FirstSeq + 1, Root: g.Root, MinKey: g.MinKey, MaxKey: g.MaxKey, FirstTime: g.FirstTime,
		LastTime: g.LastTime}
	table, err := sstable.Open(segfile.NewBytesSource(g.Object.Name, data), sstable.Options{Expect: &expect})
	if err == nil {
		err = table.Verify(context.Background(), nil)
	}
	if err != nil || table.MetaOffset() != g.Object.MetaOffset {
		c.t.Fatalf("object %s does not contain its segment: %v", g.Object.Name, err)
	}
}

// cutPower cuts a node's power in the middle of a step.
func (c *tierCluster) cutPower(m *machine, keep vfs.Keep) {
	m.fsys = m.fsys.CrashClone(vfs.CrashOptions{Keep: keep})
	m.down = true
	c.wire = slices.DeleteFunc(c.wire, func(p packet) bool { return p.to == m.id || p.from == m.id })
}

// nodeStore is one node's connection to the object store.
type nodeStore struct {
	objstore.Store
	c *tierCluster
	m *machine
}

func relayRequest[T any](s *nodeStore, r objstore.Request, do func() (T, error)) (T, error) {
	var none T
	for _, responded := range []bool{false, true} {
		if s.m.down {
			return none, &objstore.Error{Op: r.Op.String(), Key: r.Key, Err: errPowerCut}
		}
		var out T
		var err error
		if responded {
			out, err = do()
		}
		if s.c.onRequest != nil {
			s.c.onRequest(s.m, r, responded)
		}
		if responded && r.Key == objstore.LatestName && (r.Op == objstore.OpPut || r.Op == objstore.OpReplace) {
			s.c.readPublished()
		}
		if responded && !s.m.down {
			return out, err
		}
	}
	return none, &objstore.Error{Op: r.Op.String(), Key: r.Key, Err: errPowerCut}
}

func (s *nodeStore) Put(ctx context.Context, key string, body objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	return relayRequest(s, objstore.Request{Op: objstore.OpPut, Key: key, Len: body.Size}, func() (objstore.Object, error) {
		return s.Store.Put(ctx, key, body, o)
	})
}

func (s *nodeStore) Replace(ctx context.Context, key string, body objstore.Body, match string, o objstore.PutOptions,
) (objstore.Object, error) {
	return relayRequest(s, objstore.Request{Op: objstore.OpReplace, Key: key, Len: body.Size}, func() (objstore.Object, error) {
		return s.Store.Replace(ctx, key, body, match, o)
	})
}

func (s *nodeStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	return relayRequest(s, objstore.Request{Op: objstore.OpGet, Key: key, Off: off, Len: n}, func() (*objstore.Reader, error) {
		return s.Store.Get(ctx, key, off, n)
	})
}

func (s *nodeStore) Delete(ctx context.Context, key string) error {
	_, err := relayRequest(s, objstore.Request{Op: objstore.OpDelete, Key: key}, func() (struct{}, error) {
		return struct{}{}, s.Store.Delete(ctx, key)
	})
	return err
}

// fill writes until the given number of new segments is recorded on all nodes.
func (c *tierCluster) fill(segments int) {
	c.t.Helper()
	lead := c.leader()
	want := len(lead.ledger.Recorded()) + segments
	for len(lead.ledger.Recorded()) < want {
		c.writeSome(8)
		lead = c.leader()
	}
	c.until("segments on all nodes", func() bool {
		return c.onAllNodes(func(n *Node) bool { return len(n.ledger.Manifest().Segments) >= want })
	})
}

// writeSome writes the given number of new keys in one batch and remembers them.
func (c *tierCluster) writeSome(keys int) {
	c.t.Helper()
	var cmd ledger.Command
	for range keys {
		c.serial++
		key := fmt.Sprintf("key-%05d", c.serial)
		value := strings.Repeat(fmt.Sprintf("%s-%d ", key, c.serial), 20)
		cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: []byte(key), Value: []byte(value)})
	}
	if _, err := c.awaitOutcome(c.leader().Driver().Begin(&cmd, c.now.Add(10*time.Second))); err != nil {
		c.t.Fatalf("write: %v\n%s", err, c)
	}
	for _, op := range cmd.Ops {
		c.wrote[string(op.Key)] = string(op.Value)
	}
}

func (c *tierCluster) onAllNodes(holds func(*Node) bool) bool {
	return !slices.ContainsFunc(c.nodes, func(m *machine) bool { return m.node != nil && !holds(m.node) })
}

// allUploaded reports whether every recorded segment has an object, on every running node.
func (c *tierCluster) allUploaded() bool {
	return c.onAllNodes(func(n *Node) bool {
		return !slices.ContainsFunc(n.ledger.Recorded(), func(r manifest.Recorded) bool { return !r.Object.Exists() })
	})
}

// checkAll reads every written key on every node, and every recorded object.
func (c *tierCluster) checkAll() {
	c.t.Helper()
	c.awaitEqualLedgers()
	for _, m := range c.nodes {
		if m.node == nil {
			continue
		}
		for key, value := range c.wrote {
			e, err := m.node.ledger.Get([]byte(key), ledger.Selector{})
			if err != nil || string(e.Value) != value {
				c.t.Fatalf("node %d: %s: %v", m.id, key, err)
			}
		}
	}
	for _, p := range c.leader().ledger.Placements() {
		if p.Object.Exists() {
			c.checkObject(&p.Segment)
		}
	}
}

// objects returns the names of the segment objects in the store.
func (c *tierCluster) objects() (names []string) {
	c.t.Helper()
	defer c.suspendFaults()()
	page, err := c.store.List(context.Background(), objstore.SegmentPrefix, "", 0)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, o := range page.Objects {
		names = append(names, o.Key)
	}
	return names
}

// checkOneEach checks that the store has exactly one object for each recorded segment and no other
// segment objects.
func (c *tierCluster) checkOneEach() {
	c.t.Helper()
	var want []string
	for _, r := range c.leader().ledger.Recorded() {
		want = append(want, r.Object.Name)
	}
	if got := c.objects(); !slices.Equal(got, want) {
		c.t.Fatalf("the store has the objects\n%q, want the recorded\n%q", got, want)
	}
	if left, err := c.store.Uploads(context.Background(), "", objstore.Upload{}, 0); err != nil || len(left.Uploads) > 0 {
		c.t.Fatalf("incomplete uploads remain: %v, %v", left.Uploads, err)
	}
}

func (c *tierCluster) coldCount(n *Node) (cold int) {
	for _, p := range n.ledger.Placements() {
		if p.Cold {
			cold++
		}
	}
	return cold
}

// runRound runs a tiering round on n.
func (c *tierCluster) runRound(n *Node, evict bool) (nodeapi.TierResult, error) {
	c.t.Helper()
	p := n.Driver().BeginTier(evict, c.now.Add(time.Minute))
	c.until("the outcome of a round", func() bool { _, _, done := p.Outcome(); return done })
	r, err, _ := p.Outcome()
	return r, err
}
