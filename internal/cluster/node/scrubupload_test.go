package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestSweepSparesRepairUploads checks that an object counts as being uploaded for exactly as long
// as the scrubber is replacing it.
func TestSweepSparesRepairUploads(t *testing.T) {
	c := newScrubCluster(t, 1, 2, nil, nil)
	n := c.node(1)
	name := n.ledger.Objects()[0].Object.Name
	c.store.Tamper(name, func(b []byte) []byte { b[60] ^= 1; return b })
	requests := 0
	c.onRequest = func(_ *machine, r objstore.Request, responded bool) {
		if r.Op == objstore.OpPut && r.Key == name {
			if requests++; !n.tier.Uploading(name) || n.tier.Uploading(n.ledger.Objects()[1].Object.Name) {
				t.Errorf("responded=%t: Uploading must be true for exactly the object being repaired", responded)
			}
		}
	}
	if f := c.scrubOneFinding(n); !f.Repaired || requests != 2 {
		t.Fatalf("%+v after %d callbacks", f, requests)
	}
	if n.tier.Uploading(name) || n.tier.Uploading("") {
		t.Fatal("Uploading is true after the repair")
	}
	c.expectCleanScrub()
}
