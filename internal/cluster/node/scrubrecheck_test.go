package node

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
)

// TestFollowerLearnsOfARepair: a follower that could not repair an object keeps its file while it is damaged, and not for good.
func TestFollowerLearnsOfARepair(t *testing.T) {
	c := newScrubCluster(t, 3, 2, func(o *tier.Options) { o.Store = &lockingStore{o.Store} }, nil)
	n := c.follower()
	object := n.ledger.Objects()[0]
	flip := func() { c.store.Tamper(object.Object.Name, func(b []byte) []byte { b[50] ^= 4; return b }) }
	damagedAfter := func(d time.Duration) bool {
		c.now = c.now.Add(d)
		for range 5 {
			if _, err := n.ScrubStep(); err != nil {
				t.Fatal(err)
			}
			c.tick(1)
		}
		return n.scrubber.HasDamagedObject(segmentID(object))
	}
	flip()
	n.scrubber.ObjectDamaged(&ledger.ColdError{Segment: segmentID(object)})
	if !damagedAfter(0) || !damagedAfter(7*time.Hour) {
		t.Fatal("the damage is not known")
	}
	if flip(); damagedAfter(7 * time.Hour) {
		t.Fatal("the object is good, and still counts as damaged")
	}
	c.evictAll(n)
}
