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
// running, and hands the archive over. Both write, seal, compact and are instructed to evict. The
// restored cluster loses nothing. The old one reports the new owner, stops evicting and keeps all
// its data.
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
	if out := restored.cli(1, "tier"); !strings.Contains(out, "belongs to cluster "+old.clusterID()) {
		t.Fatalf("before the handover: %s", out)
	}
	old.do("POST", "/v1/admin/tier", nil).wantStatus(200)
	restored.cli(0, "store", "take", "--discard-former", "--yes")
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

	// Return the archive to the old cluster.
	old.cli(1, "store", "take", "--yes")
	old.cli(0, "store", "take", "--discard-former", "--yes")
	old.fill("returned")
	old.evict()
	if code, out, stderr := shelf.scribe(t, "fsck"); code != 0 {
		t.Errorf("scribe fsck after the return: exit %d, %s%s", code, out, stderr)
	}
	olds = old.fill("last")

	cold, isFolder := strings.CutPrefix(shelf.url, "dir:")
	if !isFolder {
		old.stop()
		return
	}
	// Give the old cluster a copy of the store, without any publication.
	old.stop()
	own := t.TempDir()
	for _, name := range []string{"ledger.json", "segments"} {
		if out, err := old.shell(fmt.Sprintf("cp -a %s %s", filepath.Join(cold, name), own)); err != nil {
			t.Fatal(out, err)
		}
	}
	old = start(t, options{dir: old.dir, env: append(env, "SCRIBE_TIER_DIR="+own)})
	old.evict()
	old.checkValues(olds)
	if _, err := os.Stat(filepath.Join(own, "latest")); err != nil {
		t.Error(err)
	}
	old.stop()
}

// TestErasureNeedsTheKeyStore restores a ledger with its key store's settings, first beside it and then
// while it is down. Neither erasure may reach the original's keys until an operator discards it.
func TestErasureNeedsTheKeyStore(t *testing.T) {
	t.Parallel()
	cold := t.TempDir()
	env := []string{newMasterKeyFile(t).env(), "SCRIBE_ERASURE_DIR=" + t.TempDir(), "SCRIBE_TIER_DIR=" + cold, "SCRIBE_TIER_POLICY_INTERVAL=1s"}
	restore := func() *process {
		return start(t, options{dir: filepath.Join(t.TempDir(), "restored"), env: env, args: []string{"--restore-from", cold}})
	}
	wantOutput := func(s *process, status int, text string, args ...string) {
		t.Helper()
		if out := s.cli(status, args...); !strings.Contains(out, text) {
			t.Fatalf("scribe %s lacks %q: %s", args, text, out)
		}
	}
	settings := options{dir: filepath.Join(t.TempDir(), "production"), env: env}
	production := start(t, settings)
	production.cli(0, "put", "users/7", "Ann", "--subject", "ann")
	production.cli(0, "seal")
	production.publish()

	rehearsal := restore()
	wantOutput(rehearsal, 0, "Ann", "get", "users/7")
	wantOutput(rehearsal, 1, "scribe store take", "erase", "ann", "--yes")
	wantOutput(rehearsal, 1, "scribe store take", "put", "users/8", "Bo", "--subject", "bo")
	wantOutput(rehearsal, 0, production.clusterID(), "store")
	rehearsal.stop()
	production.stop()

	restored := restore()
	restored.cli(0, "put", "users/8", "Bo", "--subject", "bo")
	wantOutput(restored, 1, "--discard-former", "erase", "ann", "--yes")
	production = start(t, settings)
	wantOutput(production, 0, "Ann", "get", "users/7")
	production.stop()

	restored.cli(0, "store", "take", "--discard-former", "--yes")
	restored.cli(0, "erase", "ann", "--yes")
	production = start(t, settings)
	eventually(t, func() string { // it learns of the erasure from the tombstone
		if out := production.cli(1, "get", "users/7"); !strings.Contains(out, "410 erased") {
			return out
		}
		return ""
	})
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
