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

// TestTierCorruptFile checks that a leader's file with a flipped bit is repaired from a peer before
// it is uploaded.
func TestTierCorruptFile(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	for _, m := range c.nodes {
		m.suspended["tier"] = true
	}
	c.fill(2)
	lead := c.leader()
	m := c.member(lead.opts.NodeID)
	flipBit(t, m.fsys, "data/segments/"+lead.ledger.Manifest().Segments[1].ID+".seg", 100) // within the entries
	for _, m := range c.nodes {
		clear(m.suspended)
	}
	c.tick(5)
	if len(c.objects()) > 1 {
		t.Fatalf("uploaded: %q", c.objects())
	}
	if st := lead.TierStatus(); !strings.Contains(st.Problem, "upload: verify the file") {
		t.Fatalf("%+v", st)
	}
	c.until("objects", c.allUploaded)
	c.checkOneEach()
	c.checkAll()
	if st := lead.TierStatus(); st.Problem != "" {
		t.Fatalf("%+v", st)
	}
}

// TestTierReadsBack covers a store that silently corrupts an upload. The object must not be
// recorded, and no file evicted, until the store holds the correct content.
func TestTierReadsBack(t *testing.T) {
	c := newTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	corrupted, puts, wrong := "", 0, byte(0)
	c.onRequest = func(_ *machine, r objstore.Request, responded bool) {
		if !responded || r.Op != objstore.OpPut || !strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			return
		}
		if corrupted == "" {
			corrupted = r.Key
			c.store.Tamper(r.Key, func(b []byte) []byte { wrong = b[len(b)/2] ^ 1; return b })
		}
		if r.Key == corrupted {
			puts++
			// also after a put that changed nothing
			c.store.Tamper(r.Key, func(b []byte) []byte { b[len(b)/2] = wrong; return b })
		}
	}
	c.fill(2)
	c.tick(100)
	lead := c.leader()
	first := lead.ledger.Recorded()[0]
	if objstore.SegmentName(first.FirstSeq, first.LastSeq, first.Root) != corrupted || first.Object.Exists() ||
		!lead.ledger.Recorded()[1].Object.Exists() {
		t.Fatalf("%q was corrupted, but the records are %+v", corrupted, lead.ledger.Recorded())
	}
	for _, m := range c.nodes {
		if p := m.node.ledger.Placements(); p[0].Cold || !p[1].Cold {
			t.Fatalf("node %d: %+v", m.id, p)
		}
	}
	if st := lead.TierStatus(); !strings.Contains(st.Problem, corrupted) {
		t.Fatalf("%+v", st)
	}
	if puts > 3 { // in 10 seconds, with two puts per attempt
		t.Errorf("the object was uploaded %d times", puts)
	}
	c.checkAll()
	c.onRequest = nil
	c.now = c.now.Add(time.Hour)
	c.until("the object", c.allUploaded)
	c.until("the publication", func() bool { return lead.TierStatus().Published > 0 })
	c.checkOneEach()
	if st := lead.TierStatus(); st.Problem != "" {
		t.Fatalf("%+v", st)
	}
	c.checkAll()
}

// TestTierObjectCorruptedBeforeRecord corrupts an object after its uploader has lost leadership and
// before it is recorded. The next leader uploads it again, even if the corrupt object is locked,
// and deletes that one once the lock expires.
func TestTierObjectCorruptedBeforeRecord(t *testing.T) {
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
		c.nodes[0].suspended["tier"] = true
		c.fill(2)
		g := n.ledger.Placements()[0]
		if err := n.tier.UploadSegment(t.Context(), &g.Segment); err != nil {
			t.Fatal(err)
		}
		name := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
		store.Tamper(name, func(b []byte) []byte { b[len(b)/2] ^= 1; return b })
		clear(c.nodes[0].suspended)
		c.until("the segments are uploaded and evicted", func() bool { return c.allUploaded() && c.coldCount(n) == 2 })
		if got := n.ledger.Recorded()[0].Object.Name; (got != name) != locked {
			t.Errorf("locked %v: the object is %s", locked, got)
		}
		c.checkAll()
		if _, err := c.runRound(n, false); err != nil {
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

// TestTierImpostorObject puts another object under the segment's name, with metadata that claims to
// be the segment. It must be neither recorded nor overwritten.
func TestTierImpostorObject(t *testing.T) {
	c := newTierCluster(t, 1, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	m := c.nodes[0]
	m.suspended["tier"] = true
	c.fill(2)
	placed := m.node.ledger.Placements()
	other, err := vfs.ReadFile(m.fsys, "data/segments/"+tlog.SegmentID(placed[1].FirstSeq, placed[1].LastSeq)+".seg", 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	g := &placed[0]
	claimed := objstore.SegmentMetadata{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries, Root: g.Root,
		MetaOffset: int64(len(other) / 2), MinKey: g.MinKey, MaxKey: g.MaxKey}
	name := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
	if _, err := c.store.Put(context.Background(), name, objstore.BytesBody(other), objstore.PutOptions{Metadata: claimed.Metadata()}); err != nil {
		t.Fatal(err)
	}
	clear(m.suspended)
	c.tick(100)
	if r := m.node.ledger.Recorded(); r[0].Object.Name != objstore.SegmentNameN(g.FirstSeq, g.LastSeq, g.Root, 1) ||
		!r[1].Object.Exists() {
		t.Fatalf("records: %+v", r)
	}
	if there, _, err := objstore.ReadAll(context.Background(), c.store, name, 1<<30); err != nil || !bytes.Equal(there, other) {
		t.Fatalf("the existing object was modified: %v", err)
	}
	c.checkAll()
}

// TestScrubKeepsObjectName checks that an object with a numbered name is recreated under that name.
func TestScrubKeepsObjectName(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	m := c.nodes[0]
	m.suspended["tier"] = true
	c.fill(2)
	g := m.node.ledger.Placements()[0]
	first := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
	if _, err := c.store.Put(t.Context(), first, objstore.BytesBody([]byte("another thing")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	clear(m.suspended)
	c.until("objects", c.allUploaded)
	name := m.node.ledger.Recorded()[0].Object.Name
	if name == first {
		t.Fatal("the object reuses a name that is taken")
	}
	if err := c.store.Delete(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	if r := c.scrub(m.node); len(r.Findings) != 1 || !r.Findings[0].Repaired {
		t.Fatalf("%+v", r.Findings)
	}
	c.expectCleanScrub()
}

// TestColdErrorNamesBothHashes checks that the error for a mismatched object contains both SHA-256
// hashes in hex.
func TestColdErrorNamesBothHashes(t *testing.T) {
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
