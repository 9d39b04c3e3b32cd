package node

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
)

// TestFollowerDetectsRepair checks that a follower that cannot repair an object keeps its file only
// until the object is intact again.
func TestFollowerDetectsRepair(t *testing.T) {
	c := newScrubCluster(t, 3, 2, func(o *tier.Options) { o.Store = &lockingStore{o.Store} }, nil)
	n := c.follower()
	object := n.ledger.Objects()[0]
	flip := func() { c.store.Tamper(object.Object.Name, func(b []byte) []byte { b[50] ^= 4; return b }) }
	isCorruptAfter := func(d time.Duration) bool {
		c.now = c.now.Add(d)
		for range 5 {
			if _, err := n.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
			c.tick(1)
		}
		return n.scrubber.HasCorruptObject(segmentID(object))
	}
	flip()
	n.scrubber.ReportCorruptObject(&ledger.ColdError{Segment: segmentID(object)})
	if !isCorruptAfter(0) || !isCorruptAfter(7*time.Hour) {
		t.Fatal("the corruption was not detected")
	}
	if flip(); isCorruptAfter(7 * time.Hour) {
		t.Fatal("the intact object is still marked as corrupt")
	}
	c.evictAll(n)
}
