package storage

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestBackupKeysBesideALockedBucket backs up to a bucket that cannot delete, and restores three nodes
// with an empty key store from it.
func TestBackupKeysBesideALockedBucket(t *testing.T) {
	t.Parallel()
	s3, master := s3test.Start(t), e2e.NewMasterKeyFile(t).Env()
	s := e2e.Start(t, e2e.Options{Env: []string{master}})
	place := e2e.TestBucket{URL: "s3://" + s3.LockedBucket + "/backup", ReaderEnv: append(s3.Environ(), "SCRIBE_ENDPOINT="+s.URL(""))}
	for _, name := range []string{"ada", "bob"} {
		s.Put(name, "of "+name, "X-Scribe-Subject", name)
	}
	place.WantExit(t, 1, "--subject-keys-to", "backup", place.URL)
	place.WantExit(t, 0, "declined", "backup", place.URL, "--no-subject-keys")
	place.WantExit(t, 0, "declined", "fsck", "--bucket", place.URL)
	place.WantExit(t, 0, "2 copied", "backup", place.URL, "--subject-keys-to", "s3://"+s3.Bucket+"/keys")
	place.WantExit(t, 0, "next scribe backup", "erase", "ada", "--yes")
	place.WantExit(t, 0, "0 copied, 1 removed", "backup", place.URL)
	place.WantExit(t, 0, "clean", "fsck", "--bucket", place.URL)
	testkit.NoError(t, os.RemoveAll(filepath.Join(s.Dir, "subject-keys", "subjects")))
	place.WantExit(t, 1, "subject restore", "backup", place.URL)
	place.WantExit(t, 0, "1 live key", "subject", "restore", place.URL)
	place.RunJSON(t, "backup", place.URL)
	place.ReaderEnv = append(place.ReaderEnv, master)
	place.WantExit(t, 0, "of bob", "get", "bob", "--bucket", place.URL)
	place.WantExit(t, 0, "scribe: hint:", "range", "--where", "n:>1", "--bucket", place.URL)
	s.Kill()

	keyStore, access := t.TempDir(), slices.DeleteFunc(s3.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "SCRIBE_TIER_S3_BUCKET=") || strings.HasPrefix(variable, "SCRIBE_TIER_BACKEND=")
	})
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(access, master, "SCRIBE_ERASURE_DIR="+keyStore, "SCRIBE_ARCHIVE_RESTORE_FROM="+place.URL)})
	for _, p := range c.Nodes {
		p.Get("/v1/kv/bob").WantStatus(503)
	}
	c.Nodes[0].CLI(0, "disaster", "done", "erasures")
	for _, p := range c.Nodes {
		p.Get("/v1/kv/bob").WantBody("of bob")
		p.Get("/v1/kv/ada").WantStatus(410)
	}
	place.WantExit(t, 0, "", "erase", "bob", "--yes", "--endpoint", c.Nodes[0].URL(""))
	if out, _ := s.Shell(fmt.Sprintf("find %s %s -name 'RESTORED_KEYS*' -o -path '*/subjects/*' -type f ! -name '*-erased'", c.Dir, keyStore)); out != "" {
		t.Errorf("keys are left after their erasure: %s", out)
	}
}

// TestRehearsalCannotUseProductionsStores restores a backup with production's key store, and runs
// production's backup job against the result while production cannot be reached.
func TestRehearsalCannotUseProductionsStores(t *testing.T) {
	t.Parallel()
	keyStore, tier, dir := t.TempDir(), t.TempDir(), t.TempDir()
	env := []string{e2e.NewMasterKeyFile(t).Env(), "SCRIBE_ERASURE_DIR=" + keyStore, "SCRIBE_TIER_POLICY_INTERVAL=50ms"}
	s := e2e.Start(t, e2e.Options{Env: append(env, "SCRIBE_TIER_DIR="+tier)})
	place := e2e.TestBucket{URL: t.TempDir(), ReaderEnv: []string{"SCRIBE_ENDPOINT=" + s.URL("")}}
	s.Put("plain", "1")
	place.WantExit(t, 1, "is the key store", "backup", keyStore)
	place.WantExit(t, 1, "is the cold tier", "backup", tier)
	s.Put("ada", "of ada", "X-Scribe-Subject", "ada")
	place.Restore(t, dir, place.RunJSON(t, "backup", place.URL))
	testkit.NoError(t, os.Remove(filepath.Join(place.URL, "owner"))) // as if an earlier version had written it

	r := e2e.Start(t, e2e.Options{Dir: dir, Env: env})
	r.CLI(0, "disaster", "done", "erasures")
	r.Get("/v1/kv/ada").WantBody("of ada")
	place.WantExit(t, 1, "--take-over", "backup", place.URL, "--endpoint", r.URL(""))
	place.RunJSON(t, "backup", place.URL)
	own := t.TempDir()
	for range 2 {
		place.RunJSON(t, "backup", own, "--endpoint", r.URL(""))
	}

	keys := t.TempDir()
	place.RunJSON(t, "backup", place.URL, "--subject-keys-to", keys)
	place.WantExit(t, 1, "a location of their own", "backup", own, "--endpoint", r.URL(""), "--subject-keys-to", keys, "--take-over")

	// A rehearsal that continues in the backup, or that erases and backs up on its own.
	inBackup := e2e.Start(t, e2e.Options{Env: []string{env[0], "SCRIBE_TIER_DIR=" + place.URL}, Args: []string{"--restore-from", place.URL}})
	if out := inBackup.CLI(1, "tier"); !strings.Contains(out, "is the backup location of cluster "+s.ClusterID()) {
		t.Errorf("a rehearsal's tiering in production's backup: %s", out)
	}
	place.RunJSON(t, "backup", place.URL)
	clone, its := e2e.Start(t, e2e.Options{Env: env[:1], Args: []string{"--restore-from", place.URL}}), t.TempDir()
	clone.CLI(0, "erase", "ada", "--yes")
	clone.CLI(0, "backup", its)
	s.CLI(0, "subject", "restore", its)
	s.Get("/v1/kv/ada").WantBody("of ada")
}

// TestBackupThatBecomesAnArchiveKeepsNoKeys continues a ledger in its backup, which has lost ledger.json.
func TestBackupThatBecomesAnArchiveKeepsNoKeys(t *testing.T) {
	t.Parallel()
	env, place := []string{e2e.NewMasterKeyFile(t).Env(), "SCRIBE_TIER_POLICY_INTERVAL=50ms"}, t.TempDir()
	s := e2e.Start(t, e2e.Options{Env: env})
	s.Put("ada", "of ada", "X-Scribe-Subject", "ada")
	s.CLI(0, "backup", place)
	s.Kill()
	testkit.NoError(t, os.Remove(filepath.Join(place, "ledger.json")))

	r := e2e.Start(t, e2e.Options{Env: append(env, "SCRIBE_TIER_DIR="+place), Args: []string{"--restore-from", place}})
	r.CLI(0, "disaster", "done", "erasures")
	r.Get("/v1/kv/ada").WantBody("of ada")
	await := func(keys int) {
		t.Helper()
		e2e.Eventually(t, func() string {
			files, _ := filepath.Glob(filepath.Join(place, "subject-keys/subjects/*/*/*"))
			if health := string(r.Get("/health").Body); strings.Contains(health, "the archive was a backup") || len(files) != keys {
				return fmt.Sprint(files, health)
			}
			return ""
		})
	}
	awaitTierProblem(r, "scribe store take")
	await(1)
	r.CLI(0, "store", "take", "--yes")
	await(1)
	r.CLI(0, "store", "take", "--discard-former", "--yes")
	await(0)
}

// TestRestoredNodeSurvivesPruning stops a restored node that cannot fetch its segments, and prunes their
// objects from the backup.
func TestRestoredNodeSurvivesPruning(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{Env: e2e.NoCompaction()})
	place := e2e.TestBucket{URL: t.TempDir(), ReaderEnv: []string{"SCRIBE_ENDPOINT=" + s.URL("")}}
	values := s.Fill("one")
	place.RunJSON(t, "backup", place.URL)
	restored := e2e.Options{Dir: t.TempDir(), Env: append(e2e.NoCompaction(), "SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=1"), Args: []string{"--restore-from", place.URL}}
	r := e2e.Start(t, restored)
	awaitTierProblem(r, "cannot be fetched")
	r.Stop()

	needed, _ := filepath.Glob(filepath.Join(place.URL, "segments/*"))
	s.Fill("two")
	s.Seal()
	s.Do("POST", "/v1/admin/compact?full=1", nil).WantStatus(200)
	e2e.Eventually(t, func() string {
		place.RunJSON(t, "backup", place.URL, "--prune-after", "1ms")
		for _, name := range needed {
			if _, err := os.Stat(name); err == nil {
				return name + " is not pruned"
			}
		}
		return ""
	})
	r = e2e.Start(t, restored)
	e2e.Eventually(t, func() string {
		if _, h := r.TierHealth(); !strings.HasPrefix(h.Problem, "the ledger was restored") {
			return "the tier reports: " + h.Problem
		}
		return ""
	})
	r.CheckValues(values)
	r.Do("POST", "/v1/admin/scrub", nil).WantStatus(200)
	if copies, _ := r.CorruptCopies(); len(copies) > 0 {
		t.Errorf("the node reports %+v", copies)
	}
	r.Stop()
	place.WantExit(t, 0, "clean", "fsck", restored.Dir)
}

func awaitTierProblem(s *e2e.Process, text string) {
	s.T.Helper()
	e2e.Eventually(s.T, func() string {
		if _, h := s.TierHealth(); !strings.Contains(h.Problem, text) {
			return "the tier reports: " + h.Problem
		}
		return ""
	})
}

// TestRecheckReplacesABrokenPublication removes the newest checkpoint or manifest of a backup, with and
// without a later write.
func TestRecheckReplacesABrokenPublication(t *testing.T) {
	t.Parallel()
	s, place := e2e.Start(t, e2e.Options{}), t.TempDir()
	s.Put("first", "1")
	s.CLI(0, "backup", place)
	for i, folder := range []string{"checkpoints", "manifests", "checkpoints", "manifests"} {
		names, err := filepath.Glob(filepath.Join(place, folder, "0*"))
		testkit.NoError(t, err)
		testkit.NoError(t, os.Remove(names[len(names)-1]))
		if i >= 2 {
			s.Put("later", fmt.Sprint(i))
		}
		if out := s.CLI(5, "backup", place); !strings.Contains(out, "--recheck") {
			t.Errorf("the error names no remedy: %s", out)
		}
		s.CLI(0, "backup", place, "--recheck")
		s.CLI(0, "fsck", "--bucket", place)
	}
}
