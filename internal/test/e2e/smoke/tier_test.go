package smoke

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestTierOnS3 checks that a node uploads sealed segments, evicts all files and serves values,
// ranges of values, histories, scans, entries and proofs from the store, also after a kill.
func TestTierOnS3(t *testing.T) {
	store := s3test.Start(t)
	o := e2e.Options{Dir: filepath.Join(t.TempDir(), "data"), Env: e2e.S3Env(store, "SCRIBE_TIER_S3_PREFIX=a/b",
		"SCRIBE_TIER_POLICY_MIN_AGE=0")}
	s := e2e.Start(t, o)
	values := s.Fill("one")
	before := len(s.SegmentFiles())
	got := s.Evict()
	if before == 0 || len(got.Evicted) < before || got.EvictedBytes == 0 {
		t.Fatalf("%d segment files, and %+v", before, got)
	}
	s.CheckValues(values)
	if s.Metric("scribe_tier_read_requests_total") == 0 {
		t.Error("nothing was read from the store")
	}
	s.Kill()
	s = e2e.Start(t, o)
	s.CheckValues(values)

	// New segments are uploaded automatically and stay local.
	for key, value := range s.Fill("two") {
		values[key] = value
	}
	e2e.Eventually(t, func() string {
		for _, g := range s.Segments() {
			if g.Object == "" {
				return fmt.Sprintf("segment %s has no object", g.ID)
			}
		}
		return ""
	})
	both := 0
	for _, g := range s.Segments() {
		if g.Tier == "both" {
			both++
		}
	}
	if both == 0 || len(s.SegmentFiles()) == 0 {
		t.Errorf("files were evicted needlessly: %+v", s.Segments())
	}
	s.CheckValues(values)
	if status, h := s.TierHealth(); status != "ok" || !h.Usable || h.Problem != "" || h.Store != "s3://"+store.Bucket+"/a/b" {
		t.Errorf("health %s, %+v", status, h)
	}

	// Check the CLI.
	for command, wantOutput := range map[string]string{
		"tier status":        "s3://" + store.Bucket + "/a/b",
		"tier status --json": `"usable":true`,
		"tier":               "uploaded  0 segments",
		"tier evict":         "waiting   0 segments",
		"tier evict --json":  `"waiting":0`,
		"scrub":              "0 findings",
		"scrub --json":       `"findings":[]`,
	} {
		if out, err := s.Shell(".bin/scribe " + command); err != nil || !strings.Contains(out, wantOutput) {
			t.Errorf("scribe %s: %v\n%s", command, err, out)
		}
	}
	s.CheckValues(values)
	s.Stop()
}
