package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// TestPrivateTier checks that a node uses the cold tier in its data directory only while it is the
// sole member. A joining member has no cold tier and fetches those segments from the first. From
// then on, even after a restart, the first leaves its tier unchanged and reports why, and new data
// stays local.
func TestPrivateTier(t *testing.T) {
	c := newCluster(t, clusterOptions{nodes: 1, env: append(noCompaction(), "SCRIBE_STORAGE_KEEP_LOG_BYTES=0")})
	first := c.nodes[0]
	first.args = first.args[:len(first.args)-2] // drop --initial-cluster
	first.start()
	c.awaitReady(first)
	values := first.fill("one")
	if out := first.evict(); len(out.Evicted) == 0 {
		t.Fatalf("%+v", out)
	}
	objects := globFiles(t, filepath.Join(first.dir, "cold"), "segments/*.seg")

	second := c.addJoiner(first)
	second.start()
	c.awaitReady(first, second)
	c.awaitAgreement(first, second)
	if line := second.awaitLine("no cold tier"); !strings.Contains(line, "INFO") || !strings.Contains(line, "tier.dir") {
		t.Error(line)
	}
	second.checkValues(values)
	if got := second.segmentFiles(); len(got) < len(objects) {
		t.Errorf("the second member has %d files, %d objects are recorded", len(got), len(objects))
	}
	second.do("POST", "/v1/admin/tier", nil).wantProblem(409, "no_cold_tier")

	withheld := func() {
		t.Helper()
		eventually(t, func() string {
			status, h := first.tierHealth()
			if status != "ok" || h.Usable || !strings.Contains(h.Problem, "tier.backend, tier.dir or tier.s3") {
				return fmt.Sprintf("%s, %+v", status, h)
			}
			return ""
		})
		first.do("POST", "/v1/admin/tier?evict=1", nil).wantProblem(502, "cold_unavailable")
	}
	withheld()
	for key, value := range first.fill("two") {
		values[key] = value
	}
	withheld()
	first.stop()
	first.start()
	c.awaitReady(first, second)
	c.awaitAgreement(first, second)
	withheld()
	for _, p := range c.nodes {
		p.checkValues(values)
	}
	if now := globFiles(t, filepath.Join(first.dir, "cold"), "segments/*.seg"); len(now) != len(objects) {
		t.Errorf("the folder has %d objects now, %d before", len(now), len(objects))
	}
	for _, p := range c.nodes {
		p.stop()
	}
}
