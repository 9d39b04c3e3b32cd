package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestRestoreFencesOldCluster restores a ledger from its archive while the old cluster keeps
// running. Both write, seal, compact and are instructed to evict. The restored cluster owns the
// archive and loses nothing. The old one reports that, stops evicting and keeps all its data.
func TestRestoreFencesOldCluster(t *testing.T) {
	for name, shelf := range testBuckets(t) {
		t.Run(name, func(t *testing.T) { testRestoreFencesOldCluster(t, shelf) })
	}
}

func testRestoreFencesOldCluster(t *testing.T, shelf testBucket) {
	env := slices.Concat(shelf.env, smallFiles(), []string{"SCRIBE_STORAGE_COMPACT_FAN_IN=4", "SCRIBE_TIER_POLICY_INTERVAL=50ms",
		"SCRIBE_TIER_POLICY_DELETE_AFTER=1s", "SCRIBE_TIER_POLICY_FETCH_READS=0", "SCRIBE_TIER_CACHE_BYTES=0",
		"SCRIBE_STORAGE_BLOCK_CACHE_BYTES=0"})
	old := start(t, options{dir: filepath.Join(t.TempDir(), "old"), env: env})
	olds := old.fill("one")
	old.do("POST", "/v1/admin/tier", nil).wantStatus(200)
	restoring := options{dir: filepath.Join(t.TempDir(), "restored"), env: env, args: []string{"--restore-from", shelf.url}}
	restored := start(t, restoring)
	news := make(map[string]string)
	for key, value := range olds {
		news[key] = value
	}
	owner := restored.clusterID()
	belongs := "belongs to cluster " + owner
	for round := range 3 {
		for key, value := range old.fill(fmt.Sprintf("old %d", round)) {
			olds[key] = value
		}
		for key, value := range restored.fill(fmt.Sprintf("restored %d", round)) {
			news[key] = value
		}
		for _, s := range []*process{old, restored} {
			s.do("POST", "/v1/admin/compact?full=1", nil).wantStatus(200)
		}
		a := old.do("POST", "/v1/admin/tier?evict=1", nil)
		a.wantProblem(502, "cold_unavailable")
		if !strings.Contains(string(a.body), belongs) {
			t.Fatalf("old cluster's response: %s", a.body)
		}
		restored.evict()
	}
	restored.do("POST", "/v1/admin/tier", nil).wantStatus(200)
	eventually(t, func() string { // compacted objects and the old cluster's uploads are deleted
		page, err := shelf.store.List(t.Context(), objstore.SegmentPrefix, "", 1000)
		if want := len(restored.segments()); err != nil || len(page.Objects) != want {
			return fmt.Sprintf("%d objects of %d segments: %v", len(page.Objects), want, err)
		}
		return ""
	})
	for _, g := range old.segments() {
		if g.Tier == "cold" {
			t.Errorf("the old one has evicted segment %s", g.ID)
		}
	}
	old.checkValues(olds)
	restored.checkValues(news)

	status, h := old.tierHealth()
	if status != "degraded" || h.Usable || !strings.Contains(h.Problem, belongs) {
		t.Errorf("the old one's health is %s, %+v", status, h)
	}
	if status, h := restored.tierHealth(); status != "ok" || !h.Usable || h.Problem != "" {
		t.Errorf("the restored one's health is %s, %+v", status, h)
	}
	if lines := strings.Count(old.log.String(), "archive is not owned by this cluster"); lines != 1 {
		t.Errorf("the old cluster logged the conflict %d times, want once", lines)
	}
	if old.metric("scribe_tier_usable") != 0 || restored.metric("scribe_tier_usable") != 1 {
		t.Error("scribe_tier_usable does not show the conflict")
	}
	for _, command := range []string{"tier", "tier evict"} {
		if out, err := old.shell(".bin/scribe " + command); err == nil || !strings.Contains(out, belongs) {
			t.Errorf("scribe %s: %v\n%s", command, err, out)
		}
	}
	if out, err := old.shell(".bin/scribe tier status"); err != nil || !strings.Contains(out, belongs) {
		t.Errorf("scribe tier status: %v\n%s", err, out)
	}
	for command, wantOutput := range map[string]string{
		"inspect": "cluster " + owner + ", since version", "fsck": "", "get k001": news["k001"], "verify k001": "",
	} {
		if code, out, stderr := shelf.scribe(t, strings.Fields(command)...); code != 0 || !strings.Contains(out, wantOutput) {
			t.Errorf("scribe %s: exit %d, %s%s", command, code, out, stderr)
		}
	}

	// Kill and restart both. The restored node still has --restore-from.
	for _, s := range []*process{old, restored} {
		s.kill()
	}
	old = start(t, options{dir: old.dir, env: env})
	restored = start(t, restoring)
	old.do("POST", "/v1/admin/tier?evict=1", nil).wantProblem(502, "cold_unavailable")
	restored.evict()
	old.checkValues(olds)
	restored.checkValues(news)
	restored.stop()

	cold, isFolder := strings.CutPrefix(shelf.url, "dir:")
	if !isFolder {
		old.stop()
		return
	}
	// Abandon the restored cluster. Give the old one its own copy of the store, without what the
	// restored one published.
	own := t.TempDir()
	for _, name := range []string{"ledger.json", "segments"} {
		if out, err := old.shell(fmt.Sprintf("cp -a %s %s", filepath.Join(cold, name), own)); err != nil {
			t.Fatal(out, err)
		}
	}
	old.stop()
	old = start(t, options{dir: old.dir, env: append(env, "SCRIBE_TIER_DIR="+own)})
	old.evict()
	old.checkValues(olds)
	if _, err := os.Stat(filepath.Join(own, "latest")); err != nil {
		t.Error(err)
	}
	old.stop()
}

// clusterID returns the ID of the node's cluster.
func (s *process) clusterID() string {
	s.t.Helper()
	var out struct {
		ClusterID string `json:"cluster_id"`
	}
	if err := json.Unmarshal(s.get("/cluster/status").wantStatus(200).body, &out); err != nil || out.ClusterID == "" {
		s.t.Fatalf("%+v, %v", out, err)
	}
	return out.ClusterID
}
