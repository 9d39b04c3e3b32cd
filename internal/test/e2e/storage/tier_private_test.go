package storage

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestPrivateTier checks that a node uses the cold tier in its data directory only while it is the
// sole member. A joining member has no cold tier and fetches those segments from the first. From
// then on, even after a restart, the first leaves its tier unchanged and reports why, and new data
// stays local.
func TestPrivateTier(t *testing.T) {
	t.Parallel()
	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.NoCompaction(), "SCRIBE_STORAGE_KEEP_LOG_BYTES=0")})
	first := c.Nodes[0]
	first.Args = first.Args[:len(first.Args)-2] // drop --initial-cluster
	first.Start()
	c.AwaitReady(first)
	values := first.Fill("one")
	if out := first.Evict(); len(out.Evicted) == 0 {
		t.Fatalf("%+v", out)
	}
	objects := e2e.GlobFiles(t, filepath.Join(first.Dir, "cold"), "segments/*.seg")

	second := c.AddJoiner(first)
	second.Start()
	c.AwaitReady(first, second)
	c.AwaitAgreement(first, second)
	if line := second.AwaitLine("no cold tier"); !strings.Contains(line, "INFO") || !strings.Contains(line, "tier.dir") {
		t.Error(line)
	}
	second.CheckValues(values)
	if got := second.SegmentFiles(); len(got) < len(objects) {
		t.Errorf("the second member has %d files, %d objects are recorded", len(got), len(objects))
	}
	second.Do("POST", "/v1/admin/tier", nil).WantProblem(409, "no_cold_tier")

	withheld := func() {
		t.Helper()
		e2e.Eventually(t, func() string {
			status, h := first.TierHealth()
			if status != "ok" || h.Usable || !strings.Contains(h.Problem, "tier.backend, tier.dir or tier.s3") {
				return fmt.Sprintf("%s, %+v", status, h)
			}
			return ""
		})
		first.Do("POST", "/v1/admin/tier?evict=1", nil).WantProblem(502, "cold_unavailable")
	}
	withheld()
	for key, value := range first.Fill("two") {
		values[key] = value
	}
	withheld()
	first.Stop()
	first.Start()
	c.AwaitReady(first, second)
	c.AwaitAgreement(first, second)
	withheld()
	for _, p := range c.Nodes {
		p.CheckValues(values)
	}
	if now := e2e.GlobFiles(t, filepath.Join(first.Dir, "cold"), "segments/*.seg"); len(now) != len(objects) {
		t.Errorf("the folder has %d objects now, %d before", len(now), len(objects))
	}
	for _, p := range c.Nodes {
		p.Stop()
	}
}
