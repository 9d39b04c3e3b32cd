package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestFailOverWithSharedStore covers a partitioned region that has published more than the survivor
// has. It must still lose ownership of the archive, so that it deletes nothing there. The new
// cluster publishes once the diverged history is moved aside.
func TestFailOverWithSharedStore(t *testing.T) {
	t.Parallel()
	store, aside := t.TempDir(), t.TempDir()
	w := formMultiRegion(t, append(smallFiles(), "SCRIBE_TIER_BACKEND=dir", "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_INTERVAL=100ms",
		"SCRIBE_TIER_POLICY_DELETE_AFTER=1s"), site{"eu", 1}, site{"us", 1})
	eu, us := w.nodes[0], w.nodes[1]
	awaitTier := func(p *peer, status int, text string) {
		t.Helper()
		eventually(t, func() string {
			if a := p.do("POST", "/v1/admin/tier?evict=1", nil); a.status != status || !strings.Contains(string(a.body), text) {
				return string(a.body)
			}
			return ""
		})
	}
	eu.put("common", "1")
	eu.seal()
	awaitTier(us, 200, "")
	w.setLinksOf("eu", condition{cut: true})
	eu.put("lost", "2")
	eu.seal()
	awaitTier(eu, 200, "")
	awaitNoLeader(us)
	f := parseFailoverReport(t, us.cli(0, "region", "failover", "--yes", "--json"))
	us.put("new", "3")
	us.seal()
	awaitTier(us, 502, "the two have diverged")
	awaitTier(eu, 502, "belongs to cluster "+f.NewCluster)
	us.get("/v1/kv/common").wantStatus(200)

	eu.kill()
	for _, name := range []string{"tiles", "checkpoints", "manifests", "checkpoint", "latest"} {
		if err := os.Rename(filepath.Join(store, name), filepath.Join(aside, name)); err != nil {
			t.Fatal(err)
		}
	}
	awaitTier(us, 200, "")
	us.get("/v1/kv/common").wantStatus(200)

	// The store has the only copy of the lost write and must keep it beyond delete_after.
	time.Sleep(3 * time.Second)
	w.links.heal()
	eu.start()
	eu.awaitHealthWith(f.NewCluster)
	// rejected until eu has applied its log
	untilOK(t, []string{"SCRIBE_ENDPOINT=" + us.url("")}, "region", "failback", "--yes")
	us.cli(0, "reconcile", "--append", "all", "--yes")
	us.get("/v1/kv/lost").wantStatus(200)
	eventually(t, func() string { // the sweep now deletes the segments of the diverged history
		if code, out, errs := run(t, nil, "scribe", "fsck", "--bucket", store); code != 0 {
			return out + errs
		}
		return ""
	})
}
