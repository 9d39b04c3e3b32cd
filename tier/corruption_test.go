package tier_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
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
	c := nodetest.NewTierCluster(t, 3, nil, nil)
	for _, m := range c.Machines {
		m.Suspended["tier"] = true
	}
	c.Fill(2)
	lead := c.Leader()
	m := c.Member(lead.ID())
	nodetest.FlipBit(t, m.FS, "data/segments/"+lead.Ledger().Manifest().Segments[1].ID+".seg", 100) // within the entries
	for _, m := range c.Machines {
		clear(m.Suspended)
	}
	c.Tick(5)
	if len(c.Objects()) > 1 {
		t.Fatalf("uploaded: %q", c.Objects())
	}
	if st := lead.TierStatus(); !strings.Contains(st.Problem, "upload: verify the file") {
		t.Fatalf("%+v", st)
	}
	c.Until("objects", c.AllUploaded)
	c.CheckOneEach()
	c.CheckAll()
	if st := lead.TierStatus(); st.Problem != "" {
		t.Fatalf("%+v", st)
	}
}

// TestTierReadsBack covers a store that silently corrupts an upload. The object must not be
// recorded, and no file evicted, until the store holds the correct content.
func TestTierReadsBack(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	corrupted, puts, wrong := "", 0, byte(0)
	c.OnRequest = func(_ *nodetest.Machine, r objstore.Request, responded bool) {
		if !responded || r.Op != objstore.OpPut || !strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			return
		}
		if corrupted == "" {
			corrupted = r.Key
			c.Store.Tamper(r.Key, func(b []byte) []byte { wrong = b[len(b)/2] ^ 1; return b })
		}
		if r.Key == corrupted {
			puts++
			// also after a put that changed nothing
			c.Store.Tamper(r.Key, func(b []byte) []byte { b[len(b)/2] = wrong; return b })
		}
	}
	c.Fill(2)
	c.Tick(100)
	lead := c.Leader()
	first := lead.Ledger().Recorded()[0]
	if objstore.SegmentName(first.FirstSeq, first.LastSeq, first.Root) != corrupted || first.Object.Exists() ||
		!lead.Ledger().Recorded()[1].Object.Exists() {
		t.Fatalf("%q was corrupted, but the records are %+v", corrupted, lead.Ledger().Recorded())
	}
	for _, m := range c.Machines {
		if p := m.Node.Ledger().Placements(); p[0].Cold || !p[1].Cold {
			t.Fatalf("node %d: %+v", m.ID, p)
		}
	}
	if st := lead.TierStatus(); !strings.Contains(st.Problem, corrupted) {
		t.Fatalf("%+v", st)
	}
	if puts > 3 { // in 10 seconds, with two puts per attempt
		t.Errorf("the object was uploaded %d times", puts)
	}
	c.CheckAll()
	c.OnRequest = nil
	c.Now = c.Now.Add(time.Hour)
	c.Until("the object", c.AllUploaded)
	c.Until("the publication", func() bool { return lead.TierStatus().Published > 0 })
	c.CheckOneEach()
	if st := lead.TierStatus(); st.Problem != "" {
		t.Fatalf("%+v", st)
	}
	c.CheckAll()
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
		var c *nodetest.TierCluster
		var store *objstore.Mem
		c = nodetest.NewTierCluster(t, 1, func(o *tier.Options) {
			store = objstore.NewMem(objstore.MemOptions{Retention: retention, Now: func() time.Time { return c.Now }})
			o.Store, o.MaxLocalBytes = store, 1
			o.Ranges = objstore.NewRanges(store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1})
		}, nil)
		c.Store = store
		n := c.Node(1)
		c.Machines[0].Suspended["tier"] = true
		c.Fill(2)
		g := n.Ledger().Placements()[0]
		if err := n.Driver().TierDaemon().UploadSegment(t.Context(), &g.Segment); err != nil {
			t.Fatal(err)
		}
		name := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
		store.Tamper(name, func(b []byte) []byte { b[len(b)/2] ^= 1; return b })
		clear(c.Machines[0].Suspended)
		c.Until("the segments are uploaded and evicted", func() bool { return c.AllUploaded() && c.ColdCount(n) == 2 })
		if got := n.Ledger().Recorded()[0].Object.Name; (got != name) != locked {
			t.Errorf("locked %v: the object is %s", locked, got)
		}
		c.CheckAll()
		if _, err := c.RunRound(n, false); err != nil {
			t.Fatal(err)
		}
		for range 20 {
			c.Now = c.Now.Add(20 * time.Minute)
			c.Tick(10)
		}
		c.CheckOneEach()
		c.CheckAll()
	}
}

// TestTierImpostorObject puts another object under the segment's name, with metadata that claims to
// be the segment. It must be neither recorded nor overwritten.
func TestTierImpostorObject(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	m := c.Machines[0]
	m.Suspended["tier"] = true
	c.Fill(2)
	placed := m.Node.Ledger().Placements()
	other, err := vfs.ReadFile(m.FS, "data/segments/"+tlog.SegmentID(placed[1].FirstSeq, placed[1].LastSeq)+".seg", 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	g := &placed[0]
	claimed := objstore.SegmentMetadata{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries, Root: g.Root,
		MetaOffset: int64(len(other) / 2), MinKey: g.MinKey, MaxKey: g.MaxKey}
	name := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
	if _, err := c.Store.Put(context.Background(), name, objstore.BytesBody(other),
		objstore.PutOptions{Metadata: claimed.Metadata()}); err != nil {
		t.Fatal(err)
	}
	clear(m.Suspended)
	c.Tick(100)
	if r := m.Node.Ledger().Recorded(); r[0].Object.Name != objstore.SegmentNameN(g.FirstSeq, g.LastSeq, g.Root, 1) ||
		!r[1].Object.Exists() {
		t.Fatalf("records: %+v", r)
	}
	if there, _, err := objstore.ReadAll(context.Background(), c.Store, name, 1<<30); err != nil || !bytes.Equal(there, other) {
		t.Fatalf("the existing object was modified: %v", err)
	}
	c.CheckAll()
}

// TestScrubKeepsObjectName checks that an object with a numbered name is recreated under that name.
func TestScrubKeepsObjectName(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, nil, nil)
	m := c.Machines[0]
	m.Suspended["tier"] = true
	c.Fill(2)
	g := m.Node.Ledger().Placements()[0]
	first := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
	if _, err := c.Store.Put(t.Context(), first, objstore.BytesBody([]byte("another thing")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	clear(m.Suspended)
	c.Until("objects", c.AllUploaded)
	name := m.Node.Ledger().Recorded()[0].Object.Name
	if name == first {
		t.Fatal("the object reuses a name that is taken")
	}
	if err := c.Store.Delete(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	if r := c.Scrub(m.Node); len(r.Findings) != 1 || !r.Findings[0].Repaired {
		t.Fatalf("%+v", r.Findings)
	}
	c.ExpectCleanScrub()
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
