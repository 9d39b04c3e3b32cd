package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestTierDamagedFile: a bit of the leader's file has flipped since it was written. It is not uploaded: the file is made good from a
// peer, and then it is.
func TestTierDamagedFile(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	for _, m := range c.nodes {
		m.lazy["tier"] = true
	}
	c.fill(2)
	lead := c.leader()
	m := c.member(lead.opts.NodeID)
	flip(t, m.fsys, "data/segments/"+lead.ledger.Manifest().Segments[1].ID+".seg", 100) // among the entries
	for _, m := range c.nodes {
		clear(m.lazy)
	}
	c.tick(5)
	if len(c.objects()) > 1 {
		t.Fatalf("uploaded: %q", c.objects())
	}
	if st := lead.TierStatus(); !strings.Contains(st.Problem, "upload: verify the file") {
		t.Fatalf("%+v", st)
	}
	c.until("objects", c.tiered)
	c.checkOneEach()
	c.checkAll()
	if st := lead.TierStatus(); st.Problem != "" {
		t.Fatalf("%+v", st)
	}
}

// TestTierReadsBack: the store keeps something else than it was given, and says that all is well. That is not recorded, and no
// file goes for it, until the store has kept what it was given.
func TestTierReadsBack(t *testing.T) {
	c := newTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	spoilt, puts, wrong := "", 0, byte(0)
	c.asked = func(_ *machine, r objstore.Request, answered bool) {
		if !answered || r.Op != objstore.OpPut || !strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			return
		}
		if spoilt == "" {
			spoilt = r.Key
			c.store.Tamper(r.Key, func(b []byte) []byte { wrong = b[len(b)/2] ^ 1; return b })
		}
		if r.Key == spoilt {
			puts++
			c.store.Tamper(r.Key, func(b []byte) []byte { b[len(b)/2] = wrong; return b }) // also behind a put that changed nothing
		}
	}
	c.fill(2)
	c.tick(100)
	lead := c.leader()
	first := lead.ledger.Recorded()[0]
	if objstore.SegmentName(first.FirstSeq, first.LastSeq, first.Root) != spoilt || first.Object.Exists() ||
		!lead.ledger.Recorded()[1].Object.Exists() {
		t.Fatalf("%q was spoilt, and recorded is %+v", spoilt, lead.ledger.Recorded())
	}
	for _, m := range c.nodes {
		if p := m.node.ledger.Placed(); p[0].Cold || !p[1].Cold {
			t.Fatalf("node %d: %+v", m.id, p)
		}
	}
	if st := lead.TierStatus(); !strings.Contains(st.Problem, spoilt) {
		t.Fatalf("%+v", st)
	}
	if puts > 3 { // in 10 seconds, each time twice
		t.Errorf("it was put %d times", puts)
	}
	c.checkAll()
	c.asked = nil
	c.now = c.now.Add(time.Hour)
	c.until("the object", c.tiered)
	c.checkOneEach()
	if st := lead.TierStatus(); st.Problem != "" {
		t.Fatalf("%+v", st)
	}
	c.checkAll()
}

// TestTierObjectRots: an object rots before the log has recorded it, when the leader that has put it is gone. The next one puts it
// again, also where the store keeps the damaged one, which goes once it is free.
func TestTierObjectRots(t *testing.T) {
	for _, locked := range []bool{false, true} {
		retention := time.Duration(0)
		if locked {
			retention = 2 * time.Hour
		}
		var c *tierCluster
		var store *objstore.Mem
		c = newTierCluster(t, 1, func(o *tier.Options) {
			store = objstore.NewMem(objstore.MemOptions{Retention: retention, Now: func() time.Time { return c.now }})
			o.Store, o.MaxLocalBytes = store, 1
			o.Ranges = objstore.NewRanges(store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1})
		}, nil)
		c.store = store
		n := c.node(1)
		c.nodes[0].lazy["tier"] = true
		c.fill(2)
		g := n.ledger.Placed()[0]
		if err := n.tier.UploadSegment(t.Context(), &g.Segment); err != nil {
			t.Fatal(err)
		}
		name := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
		store.Tamper(name, func(b []byte) []byte { b[len(b)/2] ^= 1; return b })
		clear(c.nodes[0].lazy)
		c.until("objects, and that the files go", func() bool { return c.tiered() && c.colds(n) == 2 })
		if got := n.ledger.Recorded()[0].Object.Name; (got != name) != locked {
			t.Errorf("locked %v: the object is %s", locked, got)
		}
		c.checkAll()
		if _, err := c.round(n, false); err != nil {
			t.Fatal(err)
		}
		for range 20 {
			c.now = c.now.Add(20 * time.Minute)
			c.tick(10)
		}
		c.checkOneEach()
		c.checkAll()
	}
}

// TestTierOtherObject: where the segment's object would be stands another one that says of itself that it is the segment. Its
// bytes say otherwise, and it is not recorded, nor overwritten.
func TestTierOtherObject(t *testing.T) {
	c := newTierCluster(t, 1, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	m := c.nodes[0]
	m.lazy["tier"] = true
	c.fill(2)
	placed := m.node.ledger.Placed()
	other, err := vfs.ReadFile(m.fsys, "data/segments/"+tlog.SegmentID(placed[1].FirstSeq, placed[1].LastSeq)+".seg", 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	g := &placed[0]
	says := objstore.SegmentMetadata{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries, Root: g.Root,
		MetaOffset: int64(len(other) / 2), MinKey: g.MinKey, MaxKey: g.MaxKey}
	name := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
	if _, err := c.store.Put(context.Background(), name, objstore.BytesBody(other), objstore.PutOptions{Metadata: says.Metadata()}); err != nil {
		t.Fatal(err)
	}
	clear(m.lazy)
	c.tick(100)
	if r := m.node.ledger.Recorded(); r[0].Object.Name != objstore.SegmentNameN(g.FirstSeq, g.LastSeq, g.Root, 1) ||
		!r[1].Object.Exists() {
		t.Fatalf("recorded are %+v", r)
	}
	if there, _, err := objstore.ReadAll(context.Background(), c.store, name, 1<<30); err != nil || !bytes.Equal(there, other) {
		t.Fatalf("what stood there is not what it was: %v", err)
	}
	c.checkAll()
}

// TestScrubKeepsTheName: an object that has another name than the segment's first one is made anew under its own.
func TestScrubKeepsTheName(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	m := c.nodes[0]
	m.lazy["tier"] = true
	c.fill(2)
	g := m.node.ledger.Placed()[0]
	first := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
	if _, err := c.store.Put(t.Context(), first, objstore.BytesBody([]byte("another thing")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	clear(m.lazy)
	c.until("objects", c.tiered)
	name := m.node.ledger.Recorded()[0].Object.Name
	if name == first {
		t.Fatal("the object has the name of another one")
	}
	if err := c.store.Delete(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	if r := c.scrub(m.node); len(r.Findings) != 1 || !r.Findings[0].Repaired {
		t.Fatalf("%+v", r.Findings)
	}
	c.clean()
}

// TestColdSaysWhatIsThere: the error of an object that is another than recorded names both SHA-256s as they are written.
func TestColdSaysWhatIsThere(t *testing.T) {
	store := objstore.NewMem(objstore.MemOptions{})
	if _, err := store.Put(t.Context(), "segments/x", objstore.BytesBody([]byte("other")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	recorded := manifest.Object{Name: "segments/x", Bytes: 5, SHA256: merkle.Hash{1, 2, 3}}
	_, err := tier.NewCold(store, nil).Fetch(t.Context(), recorded, 0, 5)
	there := sha256.Sum256([]byte("other"))
	if !vfs.IsCorrupt(err) || !strings.Contains(err.Error(), "010203000000") || !strings.Contains(err.Error(), hex.EncodeToString(there[:])) {
		t.Fatal(err)
	}
}
