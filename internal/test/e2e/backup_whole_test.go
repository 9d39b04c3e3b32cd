package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestBackupKeysBesideALockedBucket backs up to a bucket that cannot delete, and restores three nodes
// with an empty key store from it.
func TestBackupKeysBesideALockedBucket(t *testing.T) {
	t.Parallel()
	s3, master := s3test.Start(t), newMasterKeyFile(t).env()
	s := start(t, options{env: []string{master}})
	place := testBucket{url: "s3://" + s3.LockedBucket + "/backup", readerEnv: append(s3.Environ(), "SCRIBE_ENDPOINT="+s.url(""))}
	for _, name := range []string{"ada", "bob"} {
		s.put(name, "of "+name, "X-Scribe-Subject", name)
	}
	place.wantExit(t, 1, "--subject-keys-to", "backup", place.url)
	place.wantExit(t, 0, "declined", "backup", place.url, "--no-subject-keys")
	place.wantExit(t, 0, "declined", "fsck", "--bucket", place.url)
	place.wantExit(t, 0, "2 copied", "backup", place.url, "--subject-keys-to", "s3://"+s3.Bucket+"/keys")
	place.wantExit(t, 0, "next scribe backup", "erase", "ada", "--yes")
	place.wantExit(t, 0, "0 copied, 1 removed", "backup", place.url)
	place.wantExit(t, 0, "clean", "fsck", "--bucket", place.url)
	testkit.NoError(t, os.RemoveAll(filepath.Join(s.dir, "subject-keys", "subjects")))
	place.wantExit(t, 1, "subject restore", "backup", place.url)
	place.wantExit(t, 0, "1 live key", "subject", "restore", place.url)
	place.runJSON(t, "backup", place.url)
	place.readerEnv = append(place.readerEnv, master)
	place.wantExit(t, 0, "of bob", "get", "bob", "--bucket", place.url)
	s.kill()

	keyStore, access := t.TempDir(), slices.DeleteFunc(s3.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "SCRIBE_TIER_S3_BUCKET=") || strings.HasPrefix(variable, "SCRIBE_TIER_BACKEND=")
	})
	c := formCluster(t, clusterOptions{env: append(access, master, "SCRIBE_ERASURE_DIR="+keyStore, "SCRIBE_ARCHIVE_RESTORE_FROM="+place.url)})
	for _, p := range c.nodes {
		p.get("/v1/kv/bob").wantBody("of bob")
		p.get("/v1/kv/ada").wantStatus(410)
	}
	place.wantExit(t, 0, "", "erase", "bob", "--yes", "--endpoint", c.nodes[0].url(""))
	if out, _ := s.shell(fmt.Sprintf("find %s %s -name 'RESTORED_KEYS*' -o -path '*/subjects/*' -type f ! -name '*-erased'", c.dir, keyStore)); out != "" {
		t.Errorf("keys are left after their erasure: %s", out)
	}
}

// TestRehearsalCannotUseProductionsStores restores a backup with production's key store, and runs
// production's backup job against the result while production cannot be reached.
func TestRehearsalCannotUseProductionsStores(t *testing.T) {
	t.Parallel()
	keyStore, tier, dir := t.TempDir(), t.TempDir(), t.TempDir()
	env := []string{newMasterKeyFile(t).env(), "SCRIBE_ERASURE_DIR=" + keyStore, "SCRIBE_TIER_POLICY_INTERVAL=50ms"}
	s := start(t, options{env: append(env, "SCRIBE_TIER_DIR="+tier)})
	place := testBucket{url: t.TempDir(), readerEnv: []string{"SCRIBE_ENDPOINT=" + s.url("")}}
	s.put("plain", "1")
	place.wantExit(t, 1, "is the key store", "backup", keyStore)
	place.wantExit(t, 1, "is the cold tier", "backup", tier)
	s.put("ada", "of ada", "X-Scribe-Subject", "ada")
	place.restore(t, dir, place.runJSON(t, "backup", place.url))
	testkit.NoError(t, os.Remove(filepath.Join(place.url, "owner"))) // as if an earlier version had written it

	r := start(t, options{dir: dir, env: env})
	r.get("/v1/kv/ada").wantBody("of ada")
	place.wantExit(t, 1, "--take-over", "backup", place.url, "--endpoint", r.url(""))
	place.runJSON(t, "backup", place.url)
	own := t.TempDir()
	for range 2 {
		place.runJSON(t, "backup", own, "--endpoint", r.url(""))
	}

	keys := t.TempDir()
	place.runJSON(t, "backup", place.url, "--subject-keys-to", keys)
	place.wantExit(t, 1, "a location of their own", "backup", own, "--endpoint", r.url(""), "--subject-keys-to", keys, "--take-over")

	// A rehearsal that continues in the backup, or that erases and backs up on its own.
	inBackup := start(t, options{env: []string{env[0], "SCRIBE_TIER_DIR=" + place.url}, args: []string{"--restore-from", place.url}})
	if out := inBackup.cli(1, "tier"); !strings.Contains(out, "is the backup location of cluster "+s.clusterID()) {
		t.Errorf("a rehearsal's tiering in production's backup: %s", out)
	}
	place.runJSON(t, "backup", place.url)
	clone, its := start(t, options{env: env[:1], args: []string{"--restore-from", place.url}}), t.TempDir()
	clone.cli(0, "erase", "ada", "--yes")
	clone.cli(0, "backup", its)
	s.cli(0, "subject", "restore", its)
	s.get("/v1/kv/ada").wantBody("of ada")
}

// TestBackupThatBecomesAnArchiveKeepsNoKeys continues a ledger in its backup, which has lost ledger.json.
func TestBackupThatBecomesAnArchiveKeepsNoKeys(t *testing.T) {
	t.Parallel()
	env, place := []string{newMasterKeyFile(t).env(), "SCRIBE_TIER_POLICY_INTERVAL=50ms"}, t.TempDir()
	s := start(t, options{env: env})
	s.put("ada", "of ada", "X-Scribe-Subject", "ada")
	s.cli(0, "backup", place)
	s.kill()
	testkit.NoError(t, os.Remove(filepath.Join(place, "ledger.json")))

	r := start(t, options{env: append(env, "SCRIBE_TIER_DIR="+place), args: []string{"--restore-from", place}})
	r.get("/v1/kv/ada").wantBody("of ada")
	await := func(isReported bool, keys int) {
		t.Helper()
		eventually(t, func() string {
			files, _ := filepath.Glob(filepath.Join(place, "subject-keys/subjects/*/*/*"))
			if health := string(r.get("/health").body); strings.Contains(health, "the archive was a backup") != isReported || len(files) != keys {
				return fmt.Sprint(files, health)
			}
			return ""
		})
	}
	r.awaitTierProblem("scribe store take")
	await(false, 1)
	r.cli(0, "store", "take", "--yes")
	await(true, 1)
	r.cli(0, "store", "take", "--discard-former", "--yes")
	await(false, 0)
}

// TestRestoredNodeSurvivesPruning stops a restored node that cannot fetch its segments, and prunes their
// objects from the backup.
func TestRestoredNodeSurvivesPruning(t *testing.T) {
	t.Parallel()
	s := start(t, options{env: noCompaction()})
	place := testBucket{url: t.TempDir(), readerEnv: []string{"SCRIBE_ENDPOINT=" + s.url("")}}
	values := s.fill("one")
	place.runJSON(t, "backup", place.url)
	restored := options{dir: t.TempDir(), env: append(noCompaction(), "SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=1"), args: []string{"--restore-from", place.url}}
	r := start(t, restored)
	r.awaitTierProblem("cannot be fetched")
	r.stop()

	needed, _ := filepath.Glob(filepath.Join(place.url, "segments/*"))
	s.fill("two")
	s.seal()
	s.do("POST", "/v1/admin/compact?full=1", nil).wantStatus(200)
	eventually(t, func() string {
		place.runJSON(t, "backup", place.url, "--prune-after", "1ms")
		for _, name := range needed {
			if _, err := os.Stat(name); err == nil {
				return name + " is not pruned"
			}
		}
		return ""
	})
	r = start(t, restored)
	eventually(t, func() string {
		if _, h := r.tierHealth(); !strings.HasPrefix(h.Problem, "the ledger was restored") {
			return "the tier reports: " + h.Problem
		}
		return ""
	})
	r.checkValues(values)
	r.do("POST", "/v1/admin/scrub", nil).wantStatus(200)
	if copies, _ := r.corruptCopies(); len(copies) > 0 {
		t.Errorf("the node reports %+v", copies)
	}
	r.stop()
	place.wantExit(t, 0, "clean", "fsck", restored.dir)
}

func (s *process) awaitTierProblem(text string) {
	s.t.Helper()
	eventually(s.t, func() string {
		if _, h := s.tierHealth(); !strings.Contains(h.Problem, text) {
			return "the tier reports: " + h.Problem
		}
		return ""
	})
}

// TestRecheckReplacesABrokenPublication removes the newest checkpoint or manifest of a backup, with and
// without a later write.
func TestRecheckReplacesABrokenPublication(t *testing.T) {
	t.Parallel()
	s, place := start(t, options{}), t.TempDir()
	s.put("first", "1")
	s.cli(0, "backup", place)
	for i, folder := range []string{"checkpoints", "manifests", "checkpoints", "manifests"} {
		names, err := filepath.Glob(filepath.Join(place, folder, "0*"))
		testkit.NoError(t, err)
		testkit.NoError(t, os.Remove(names[len(names)-1]))
		if i >= 2 {
			s.put("later", fmt.Sprint(i))
		}
		if out := s.cli(5, "backup", place); !strings.Contains(out, "--recheck") {
			t.Errorf("the error names no remedy: %s", out)
		}
		s.cli(0, "backup", place, "--recheck")
		s.cli(0, "fsck", "--bucket", place)
	}
}
