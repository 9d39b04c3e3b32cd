package tier_test

import (
	"bytes"
	"context"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const whatDigests = "digests"

// A listCluster has one segment with a digest list.
type listCluster struct {
	*nodetest.TierCluster
	segment tlog.Descriptor
	name    string // of the list
	intact  []byte
}

func newListCluster(t *testing.T, size int, tune func(*tier.Options), edit func(*node.Options)) *listCluster {
	t.Helper()
	c := &listCluster{TierCluster: nodetest.NewTierCluster(t, size, tune, edit)}
	c.WriteSome(1000)
	c.Until("the segment is recorded", func() bool { return len(c.Leader().Ledger().Recorded()) > 0 })
	_, err := c.RunRound(c.Leader(), false)
	testkit.NoError(t, err)
	c.Until("all segments have objects", c.AllUploaded)
	r := c.Leader().Ledger().Objects()[0]
	c.segment = tlog.Descriptor{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq, Entries: r.LastSeq - r.FirstSeq + 1, Root: r.Root}
	c.name = objstore.DigestListName(r.FirstSeq, r.LastSeq, r.Root)
	c.intact, _, err = objstore.ReadAll(t.Context(), c.Leader().Driver().Options().Tier.Store, c.name, 1<<20)
	testkit.NoError(t, err)
	return c
}

func (c *listCluster) isListIntact() bool {
	defer c.SuspendFaults()()
	b, _, err := objstore.ReadAll(c.T.Context(), c.Store, c.name, 1<<20)
	return err == nil && bytes.Equal(b, c.intact)
}

func (c *listCluster) flipListBit() {
	c.Store.Tamper(c.name, func(b []byte) []byte { b[40] ^= 1; return b })
}

// overwriteList stores other bytes under the list's name, with their own SHA-256.
func (c *listCluster) overwriteList(b []byte) {
	testkit.NoError(c.T, c.Store.Delete(c.T.Context(), c.name))
	_, err := c.Store.Put(c.T.Context(), c.name, objstore.BytesBody(b), objstore.PutOptions{})
	testkit.NoError(c.T, err)
}

// downloadList makes n, which has evicted the segment, obtain the list without a local copy.
func (c *listCluster) downloadList(n *node.Node) {
	c.T.Helper()
	_ = c.FSOf(n).Remove(n.Driver().Options().Dir + "/filters/" + c.segment.ID() + ".digests") // if it has one
	file, err := n.Ledger().OpenDigestList(c.T.Context(), c.segment)
	testkit.NoError(c.T, err)
	testkit.NoError(c.T, file.Close())
}

// scrubFor runs n's background scrubber while the clock advances by d.
func (c *listCluster) scrubFor(n *node.Node, d time.Duration) {
	for end := c.Now.Add(d); c.Now.Before(end); c.Tick(10) {
		for n.Driver().Scrubber().Step() {
		}
	}
}

func withoutScrubPasses(o *node.Options) { o.ScrubBytesPerSecond = -1 }

func TestScrubReplacesCorruptDigestList(t *testing.T) {
	c := newListCluster(t, 1, nil, nil)
	lead := c.Leader()
	resize := func(size int) func() {
		return func() { c.Store.Tamper(c.name, func(b []byte) []byte { return append(b, make([]byte, 12)...)[:size] }) }
	}
	corruptions := []func(){
		c.flipListBit,
		resize(0),
		resize(len(c.intact) - 12),
		resize(len(c.intact) + 1),
		resize(len(c.intact) + 12),
		func() { c.overwriteList(make([]byte, len(c.intact))) },
		func() { // Only the stored SHA-256 is wrong.
			c.overwriteList([]byte("x"))
			c.Store.Tamper(c.name, func([]byte) []byte { return slices.Clone(c.intact) })
		},
		func() { // The replacement needs a scan of the object.
			c.EvictAll(lead)
			c.flipListBit()
			c.downloadList(lead)
		},
	}
	for i, corrupt := range corruptions {
		c.ExpectCleanScrub()
		corrupt()
		f := c.ScrubOneFinding(lead)
		if !f.Repaired || !strings.HasSuffix(f.File, c.name) || !c.isListIntact() {
			t.Fatalf("corruption %d is not repaired: %+v", i, f)
		}
	}
	if got := nodetest.RepairCount(lead, whatDigests, "local_file"); got != len(corruptions) {
		t.Errorf("%d repairs are counted, want %d", got, len(corruptions))
	}
}

// A segment that was uploaded at an earlier feature level has no list yet.
func TestMissingDigestListIsNoFinding(t *testing.T) {
	c := newListCluster(t, 1, nil, nil)
	testkit.NoError(t, c.Store.Delete(t.Context(), c.name))
	c.ExpectCleanScrub()
}

// TestScrubReplacesDigestListInFolder corrupts and removes the trailer, which holds an object's ETag.
func TestScrubReplacesDigestListInFolder(t *testing.T) {
	fsys := vfs.NewMem()
	store, err := objstore.NewDir(fsys, "store", objstore.DirOptions{})
	testkit.NoError(t, err)
	c := newListCluster(t, 1, func(o *tier.Options) { o.Store = store }, nil)
	for i, corrupt := range []func(){
		func() { nodetest.FlipBit(t, fsys, "store/"+c.name, int64(len(c.intact))+100) },
		func() {
			testkit.NoError(t, vfs.WriteFileAtomic(fsys, "store/digests", path.Base(c.name), c.intact[:100]))
		},
	} {
		corrupt()
		if f := c.ScrubOneFinding(c.Leader()); !f.Repaired {
			t.Fatalf("corruption %d: %+v", i, f)
		}
		got, _, err := objstore.ReadAll(t.Context(), store, c.name, 1<<20)
		if err != nil || !bytes.Equal(got, c.intact) {
			t.Fatalf("corruption %d: the list has %d bytes: %v", i, len(got), err)
		}
	}
}

func TestLeaderReplacesDigestListUnasked(t *testing.T) {
	c := newListCluster(t, 1, nil, func(o *node.Options) { o.ScrubObjectsInterval = 5 * time.Second })
	c.flipListBit()
	c.scrubFor(c.Leader(), 15*time.Second)
	if !c.isListIntact() {
		t.Fatal("the list is still corrupt")
	}
}

// TestMemberReplacesDigestListThatItRejects includes a list that only a member's filter shows to be wrong.
func TestMemberReplacesDigestListThatItRejects(t *testing.T) {
	c := newListCluster(t, 3, nil, func(o *node.Options) { o.ScrubBytesPerSecond, o.Ledger.KeyFilters = -1, true })
	n := c.Follower()
	for worked := true; worked; {
		var err error
		worked, err = n.Ledger().FilterStep()
		testkit.NoError(t, err)
	}
	c.EvictAll(n)
	var otherKeys bytes.Buffer
	testkit.NoError(t, keyindex.WriteList(&otherKeys, c.segment, func(add func(stateproof.KeyDigest)) error {
		for size := keyindex.ListBytes(0); size < uint64(len(c.intact)); size += 12 {
			add(stateproof.KeyDigest{})
		}
		return nil
	}))
	for i, corrupt := range []func(){c.flipListBit, func() { c.overwriteList(otherKeys.Bytes()) }} {
		corrupt()
		c.downloadList(n)
		c.scrubFor(n, time.Second)
		if !c.isListIntact() {
			t.Fatalf("corruption %d is not repaired", i)
		}
	}
}

// TestDigestListReplacementIsRetried fails the upload with and without effect.
func TestDigestListReplacementIsRetried(t *testing.T) {
	for _, kind := range []objstore.FaultKind{objstore.Overloaded, objstore.AnswerLost} {
		c := newListCluster(t, 1, nil, withoutScrubPasses)
		c.flipListBit()
		c.Faults = func(r objstore.Request) objstore.Fault {
			if r.Key == c.name && (r.Op == objstore.OpPut || r.Op == objstore.OpComplete) {
				return objstore.Fault{Kind: kind}
			}
			return objstore.Fault{}
		}
		if f := c.ScrubOneFinding(c.Leader()); f.Repaired {
			t.Fatalf("fault %d: %+v", kind, f)
		}
		if c.Leader().Driver().Scrubber().HasCorruptObject(c.segment.ID()) {
			t.Error("the list prevents the segment's eviction")
		}
		c.Faults = nil
		c.scrubFor(c.Leader(), 2*time.Minute)
		if !c.isListIntact() {
			t.Fatalf("fault %d: the list is still corrupt", kind)
		}
	}
}

// noisyListStore corrupts the next read of a digest list in transit.
type noisyListStore struct {
	objstore.Store
	c *listCluster
}

func (s *noisyListStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if s.c == nil || key != s.c.name {
		return s.Store.Get(ctx, key, off, n)
	}
	c := s.c
	s.c = nil
	c.flipListBit()
	defer c.flipListBit()
	return s.Store.Get(ctx, key, off, n)
}

func TestDigestListCorruptedInTransitIsKept(t *testing.T) {
	store := new(noisyListStore)
	c := newListCluster(t, 1, func(o *tier.Options) { store.Store, o.Store = o.Store, store }, nil)
	store.c = c
	c.ExpectCleanScrub()
	if store.c != nil {
		t.Fatal("the scrub did not read the list")
	}
}

func TestDigestListOfAnotherOwnerIsKept(t *testing.T) {
	c := newListCluster(t, 1, nil, withoutScrubPasses)
	n := c.Leader()
	c.EvictAll(n)
	c.flipListBit()
	c.downloadList(n)
	takeOver(c.TierCluster, "000000000000000000000000000000c2")
	c.Until("the takeover is noticed", func() bool { return allReportTakeover(c.TierCluster) })
	c.OnRequest = func(_ *nodetest.Machine, r objstore.Request, _ bool) {
		if r.Key == c.name && r.Op != objstore.OpGet {
			t.Errorf("the cluster sends %s for another cluster's list", r.Op)
		}
	}
	c.scrubFor(n, time.Second)
}
