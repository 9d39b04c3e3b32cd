package storage

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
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

func testRestoreFencesOldCluster(t *testing.T, shelf e2e.TestBucket) {
	env := slices.Concat(shelf.Env, e2e.SmallFiles(), []string{"SCRIBE_STORAGE_COMPACT_FAN_IN=4", "SCRIBE_TIER_POLICY_INTERVAL=50ms",
		"SCRIBE_TIER_POLICY_DELETE_AFTER=1s", "SCRIBE_TIER_POLICY_FETCH_READS=0", "SCRIBE_TIER_CACHE_BYTES=0",
		"SCRIBE_STORAGE_BLOCK_CACHE_BYTES=0"})
	old := e2e.Start(t, e2e.Options{Dir: filepath.Join(t.TempDir(), "old"), Env: env})
	olds := old.Fill("one")
	old.Do("POST", "/v1/admin/tier", nil).WantStatus(200)
	restoring := e2e.Options{Dir: filepath.Join(t.TempDir(), "restored"), Env: env, Args: []string{"--restore-from", shelf.URL}}
	restored := e2e.Start(t, restoring)
	if out := restored.CLI(1, "tier"); !strings.Contains(out, "belongs to cluster "+old.ClusterID()) {
		t.Fatalf("before the handover: %s", out)
	}
	old.Do("POST", "/v1/admin/tier", nil).WantStatus(200)
	restored.CLI(0, "store", "take", "--discard-former", "--yes")
	news := make(map[string]string)
	for key, value := range olds {
		news[key] = value
	}
	owner := restored.ClusterID()
	belongs := "belongs to cluster " + owner
	for round := range 3 {
		for key, value := range old.Fill(fmt.Sprintf("old %d", round)) {
			olds[key] = value
		}
		for key, value := range restored.Fill(fmt.Sprintf("restored %d", round)) {
			news[key] = value
		}
		for _, s := range []*e2e.Process{old, restored} {
			s.Do("POST", "/v1/admin/compact?full=1", nil).WantStatus(200)
		}
		a := old.Do("POST", "/v1/admin/tier?evict=1", nil)
		a.WantProblem(502, "cold_unavailable")
		if !strings.Contains(string(a.Body), belongs) {
			t.Fatalf("old cluster's response: %s", a.Body)
		}
		restored.Evict()
	}
	restored.Do("POST", "/v1/admin/tier", nil).WantStatus(200)
	e2e.Eventually(t, func() string { // compacted objects and the old cluster's uploads are deleted
		page, err := shelf.Store.List(t.Context(), objstore.SegmentPrefix, "", 1000)
		if want := len(restored.Segments()); err != nil || len(page.Objects) != want {
			return fmt.Sprintf("%d objects of %d segments: %v", len(page.Objects), want, err)
		}
		return ""
	})
	for _, g := range old.Segments() {
		if g.Tier == "cold" {
			t.Errorf("the old one has evicted segment %s", g.ID)
		}
	}
	old.CheckValues(olds)
	restored.CheckValues(news)

	status, h := old.TierHealth()
	if status != "degraded" || h.Usable || !strings.Contains(h.Problem, belongs) {
		t.Errorf("the old one's health is %s, %+v", status, h)
	}
	if status, h := restored.TierHealth(); status != "ok" || !h.Usable || h.Problem != "" {
		t.Errorf("the restored one's health is %s, %+v", status, h)
	}
	if lines := strings.Count(old.Log.String(), "archive is not owned by this cluster"); lines != 1 {
		t.Errorf("the old cluster logged the conflict %d times, want once", lines)
	}
	if old.Metric("scribe_tier_usable") != 0 || restored.Metric("scribe_tier_usable") != 1 {
		t.Error("scribe_tier_usable does not show the conflict")
	}
	for _, command := range []string{"tier", "tier evict"} {
		if out, err := old.Shell(".bin/scribe " + command); err == nil || !strings.Contains(out, belongs) {
			t.Errorf("scribe %s: %v\n%s", command, err, out)
		}
	}
	if out, err := old.Shell(".bin/scribe tier status"); err != nil || !strings.Contains(out, belongs) {
		t.Errorf("scribe tier status: %v\n%s", err, out)
	}
	for command, wantOutput := range map[string]string{
		"inspect": "cluster " + owner + ", since version", "fsck": "", "get k001": news["k001"], "verify k001": "",
	} {
		if code, out, stderr := shelf.Scribe(t, strings.Fields(command)...); code != 0 || !strings.Contains(out, wantOutput) {
			t.Errorf("scribe %s: exit %d, %s%s", command, code, out, stderr)
		}
	}

	// Kill and restart both. The restored node still has --restore-from.
	for _, s := range []*e2e.Process{old, restored} {
		s.Kill()
	}
	old = e2e.Start(t, e2e.Options{Dir: old.Dir, Env: env})
	restored = e2e.Start(t, restoring)
	old.Do("POST", "/v1/admin/tier?evict=1", nil).WantProblem(502, "cold_unavailable")
	restored.Evict()
	old.CheckValues(olds)
	restored.CheckValues(news)
	restored.Stop()

	// Return the archive to the old cluster.
	old.CLI(1, "store", "take", "--yes")
	old.CLI(0, "store", "take", "--discard-former", "--yes")
	old.Fill("returned")
	old.Evict()
	if code, out, stderr := shelf.Scribe(t, "fsck"); code != 0 {
		t.Errorf("scribe fsck after the return: exit %d, %s%s", code, out, stderr)
	}
	olds = old.Fill("last")

	cold, isFolder := strings.CutPrefix(shelf.URL, "dir:")
	if !isFolder {
		old.Stop()
		return
	}
	// Give the old cluster a copy of the store, without any publication.
	old.Stop()
	own := t.TempDir()
	for _, name := range []string{"ledger.json", "segments"} {
		if out, err := old.Shell(fmt.Sprintf("cp -a %s %s", filepath.Join(cold, name), own)); err != nil {
			t.Fatal(out, err)
		}
	}
	old = e2e.Start(t, e2e.Options{Dir: old.Dir, Env: append(env, "SCRIBE_TIER_DIR="+own)})
	old.Evict()
	old.CheckValues(olds)
	if _, err := os.Stat(filepath.Join(own, "latest")); err != nil {
		t.Error(err)
	}
	old.Stop()
}

// TestErasureNeedsTheKeyStore restores a ledger with its key store's settings, first beside it and then
// while it is down. Neither erasure may reach the original's keys until an operator discards it.
func TestErasureNeedsTheKeyStore(t *testing.T) {
	t.Parallel()
	cold := t.TempDir()
	env := []string{e2e.NewMasterKeyFile(t).Env(), "SCRIBE_ERASURE_DIR=" + t.TempDir(), "SCRIBE_TIER_DIR=" + cold, "SCRIBE_TIER_POLICY_INTERVAL=1s"}
	restore := func() *e2e.Process {
		return e2e.Start(t, e2e.Options{Dir: filepath.Join(t.TempDir(), "restored"), Env: env, Args: []string{"--restore-from", cold}})
	}
	settings := e2e.Options{Dir: filepath.Join(t.TempDir(), "production"), Env: env}
	production := e2e.Start(t, settings)
	production.CLI(0, "put", "users/7", "Ann", "--subject", "ann")
	production.CLI(0, "seal")
	production.Publish()

	rehearsal := restore()
	wantOutput(rehearsal, 0, "Ann", "get", "users/7")
	wantOutput(rehearsal, 1, "scribe store take", "erase", "ann", "--yes")
	wantOutput(rehearsal, 1, "scribe store take", "put", "users/8", "Bo", "--subject", "bo")
	wantOutput(rehearsal, 0, production.ClusterID(), "store")
	rehearsal.Stop()
	production.Stop()

	restored := restore()
	restored.CLI(0, "put", "users/8", "Bo", "--subject", "bo")
	wantOutput(restored, 0, "the keys will be destroyed at", "erase", "ann", "--yes")
	wantOutput(restored, 1, "pending erasure", "subject", "receipt", "ann")
	receipt := filepath.Join(t.TempDir(), "receipt.json")
	restored.CLI(0, "subject", "receipt", "ann", "--require-erasure=false", "-o", receipt)
	wantOutput(restored, 1, "pending erasure", "verify", "--proof", receipt, "--verifier-key", restored.VerifierKey())
	production = e2e.Start(t, settings)
	wantOutput(production, 0, "Ann", "get", "users/7")
	wantOutput(production, 1, "withdraws 1 erasure", "store", "take")
	production.Stop()

	restored.CLI(0, "store", "take", "--discard-former", "--yes")
	restored.CLI(0, "erase", "ann", "--yes")
	production = e2e.Start(t, settings)
	e2e.Eventually(t, func() string { // it learns of the erasure from the tombstone
		if out := production.CLI(1, "get", "users/7"); !strings.Contains(out, "410 erased") {
			return out
		}
		return ""
	})
}
