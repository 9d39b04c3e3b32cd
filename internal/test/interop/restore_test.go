package interop

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// The ledger is restored from an archive that lacks entries that a witness has cosigned.
func TestWitnessAheadOfRestoredLedger(t *testing.T) {
	t.Parallel()
	key := newKey(t)
	w := startWitness(t, "north", key.public)
	witnessed, cosigned := policySetting+writeFile(t, policyText("", w)), parsePolicy(t, policyText(key.public, w))
	lost := startCluster(t, 1, key, witnessed)
	n := lost.node(0)
	lost.awaitCheckpoint(t, n.put(t, "greeting", "archived").Seq, cosigned)
	outdated := n.get(t, nil, "/checkpoint")
	n.call(t, nil, "POST", "/v1/admin/seal", "")
	n.call(t, nil, "POST", "/v1/admin/tier?evict=1", "")
	var last int64
	for range 20 {
		last = n.put(t, "greeting", "lost").Seq
	}
	lost.awaitCheckpoint(t, last, cosigned)
	newest := n.get(t, nil, "/checkpoint")
	n.kill()
	restore := func(t *testing.T, checkpoint []byte) *cluster {
		store := t.TempDir()
		testkit.NoError(t, os.CopyFS(store, os.DirFS(lost.store)))
		return startCluster(t, 1, key, witnessed, "SCRIBE_ARCHIVE_RESTORE_FROM="+store, "SCRIBE_TIER_DIR="+store,
			"SCRIBE_SIGNING_LAST_CHECKPOINT="+writeFile(t, string(checkpoint)))
	}

	t.Run("the witness objects to an outdated checkpoint", func(t *testing.T) {
		n := restore(t, outdated).node(0)
		n.putProven(t, "greeting", "restored")
		if public := string(n.get(t, nil, "/checkpoint/key")); !strings.HasPrefix(public, origin+"/") {
			t.Fatalf("the restored ledger's key is %s", public)
		}
	})

	t.Run("an outdated checkpoint keeps the origin while the witness is away", func(t *testing.T) {
		began := time.Now()
		w.kill()
		c := restore(t, outdated)
		n := c.node(0)
		n.putProven(t, "greeting", "restored")
		w.start(t)
		c.awaitFault(t, w, "ahead").awaitHealth(t, degraded, fmt.Sprintf("having cosigned %d entries", last+1))
		for n.putProven(t, "greeting", "other").Seq <= last {
		}
		c.awaitFault(t, w, "forked").awaitHealth(t, degraded, "not a prefix of")
		for range 3 {
			c.awaitCheckpoint(t, n.put(t, "greeting", "more").Seq, key.signed)
		}
		// The retry delay doubles from a second to a minute. It is cut short once, when the ledger
		// reaches the witness's size.
		took := time.Since(began)
		if asked := n.metric(t, `scribe_witness_requests_total{witness="north"}`); asked > 2+math.Log2(1+took.Seconds())+took.Minutes() {
			t.Errorf("the witness was asked %v times in %v", asked, took)
		}
		if lines := strings.Count(n.log(t), "a witness does not agree"); lines != 2 {
			t.Errorf("the log has %d lines about the witness, want one for each fault", lines)
		}
	})

	t.Run("the newest checkpoint gives a new origin", func(t *testing.T) {
		c := restore(t, newest)
		n := c.node(0)
		seq := n.putProven(t, "greeting", "restored").Seq
		public := strings.TrimSpace(string(n.get(t, nil, "/checkpoint/key")))
		if !strings.HasPrefix(public, origin+"/") {
			t.Fatalf("the restored ledger's key is %s", public)
		}
		c.awaitFault(t, w, "refuses").awaitHealth(t, degraded, `"cosigned":0`)
		w.addLedger(t, public)
		c.awaitCheckpoint(t, seq, parsePolicy(t, policyText(public, w)))
	})
}
