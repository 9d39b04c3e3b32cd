package regions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFailOverWithSharedStore covers a partitioned region that has published more than the survivor
// has. It must still lose ownership of the archive, so that it deletes nothing there. The new
// cluster publishes once the diverged history is moved aside.
func TestFailOverWithSharedStore(t *testing.T) {
	t.Parallel()
	store, aside := t.TempDir(), t.TempDir()
	w := e2e.FormMultiRegion(t, append(e2e.SmallFiles(), "SCRIBE_TIER_BACKEND=dir", "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_INTERVAL=100ms",
		"SCRIBE_TIER_POLICY_DELETE_AFTER=1s"), e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
	eu, us := w.Nodes[0], w.Nodes[1]
	awaitTier := func(p *e2e.Peer, status int, text string) {
		t.Helper()
		e2e.Eventually(t, func() string {
			if a := p.Do("POST", "/v1/admin/tier?evict=1", nil); a.Status != status || !strings.Contains(string(a.Body), text) {
				return string(a.Body)
			}
			return ""
		})
	}
	eu.Put("common", "1")
	eu.Seal()
	awaitTier(us, 200, "")
	w.SetLinksOf("eu", e2e.Condition{Cut: true})
	eu.Put("lost", "2")
	eu.Seal()
	awaitTier(eu, 200, "")
	e2e.AwaitNoLeader(us)
	f := parseFailoverReport(t, us.CLI(0, "region", "failover", "--yes", "--json"))
	us.Put("new", "3")
	us.Seal()
	awaitTier(us, 502, "the two have diverged")
	awaitTier(eu, 502, "belongs to cluster "+f.NewCluster)
	us.Get("/v1/kv/common").WantStatus(200)

	eu.Kill()
	for _, name := range []string{"tiles", "checkpoints", "manifests", "checkpoint", "latest"} {
		if err := os.Rename(filepath.Join(store, name), filepath.Join(aside, name)); err != nil {
			t.Fatal(err)
		}
	}
	awaitTier(us, 200, "")
	us.Get("/v1/kv/common").WantStatus(200)

	// The store has the only copy of the lost write and must keep it beyond delete_after.
	time.Sleep(3 * time.Second)
	w.Links.Heal()
	eu.Start()
	eu.AwaitHealthWith(f.NewCluster)
	// rejected until eu has applied its log
	untilOK(t, []string{"SCRIBE_ENDPOINT=" + us.URL("")}, "region", "failback", "--yes")
	us.CLI(0, "reconcile", "--append", "all", "--yes")
	us.Get("/v1/kv/lost").WantStatus(200)
	e2e.Eventually(t, func() string { // the sweep now deletes the segments of the diverged history
		if code, out, errs := e2e.Run(t, nil, "scribe", "fsck", "--bucket", store); code != 0 {
			return out + errs
		}
		return ""
	})
}
