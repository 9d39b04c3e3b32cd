package tier_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestSweepSparesRepairUploads checks that an object counts as being uploaded for exactly as long
// as the scrubber is replacing it.
func TestSweepSparesRepairUploads(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 2, nil, nil)
	n := c.Node(1)
	name := n.Ledger().Objects()[0].Object.Name
	c.Store.Tamper(name, func(b []byte) []byte { b[60] ^= 1; return b })
	requests := 0
	c.OnRequest = func(_ *nodetest.Machine, r objstore.Request, responded bool) {
		if r.Op == objstore.OpPut && r.Key == name {
			if requests++; !n.Driver().TierDaemon().Uploading(name) || n.Driver().TierDaemon().Uploading(n.Ledger().Objects()[1].Object.Name) {
				t.Errorf("responded=%t: Uploading must be true for exactly the object being repaired", responded)
			}
		}
	}
	if f := c.ScrubOneFinding(n); !f.Repaired || requests != 2 {
		t.Fatalf("%+v after %d callbacks", f, requests)
	}
	if n.Driver().TierDaemon().Uploading(name) || n.Driver().TierDaemon().Uploading("") {
		t.Fatal("Uploading is true after the repair")
	}
	c.ExpectCleanScrub()
}
