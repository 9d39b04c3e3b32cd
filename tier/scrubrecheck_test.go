package tier_test

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
)

// TestFollowerDetectsRepair checks that a follower that cannot repair an object keeps its file only
// until the object is intact again.
func TestFollowerDetectsRepair(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, func(o *tier.Options) { o.Store = &lockingStore{o.Store} }, nil)
	n := c.Follower()
	object := n.Ledger().Objects()[0]
	flip := func() { c.Store.Tamper(object.Object.Name, func(b []byte) []byte { b[50] ^= 4; return b }) }
	isCorruptAfter := func(d time.Duration) bool {
		c.Now = c.Now.Add(d)
		for range 5 {
			if _, err := n.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
			c.Tick(1)
		}
		return n.Driver().Scrubber().HasCorruptObject(segmentID(object))
	}
	flip()
	n.Driver().Scrubber().ReportCorruptObject(&ledger.ColdError{Segment: segmentID(object)})
	if !isCorruptAfter(0) || !isCorruptAfter(7*time.Hour) {
		t.Fatal("the corruption was not detected")
	}
	if flip(); isCorruptAfter(7 * time.Hour) {
		t.Fatal("the intact object is still marked as corrupt")
	}
	c.EvictAll(n)
}
