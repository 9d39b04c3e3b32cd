package storage

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestRestoreNoticesSurvivingStores loses a node that has written and erased since its backup. Each
// restored node gets an empty key store, so only the restore can carry the erasure over.
func TestRestoreNoticesSurvivingStores(t *testing.T) {
	t.Parallel()
	master, tier, keys := e2e.NewMasterKeyFile(t).Env(), "SCRIBE_TIER_DIR="+t.TempDir(), "SCRIBE_ERASURE_DIR="+t.TempDir()
	lostKeys := "SCRIBE_ERASURE_DIR=" + filepath.Join(t.TempDir(), "lost")
	s := e2e.Start(t, e2e.Options{Env: []string{master, tier, keys}})
	place := e2e.TestBucket{URL: t.TempDir(), ReaderEnv: []string{"SCRIBE_ENDPOINT=" + s.URL("")}}
	for _, name := range []string{"ada", "bob"} {
		s.Put(name, "of "+name, "X-Scribe-Subject", name)
	}
	saved := place.RunJSON(t, "backup", place.URL)
	s.CLI(0, "erase", "ada", "--yes")
	s.Put("payment", "paid")
	s.Seal()
	s.Publish()
	s.Kill()
	newer := place.RunJSON(t, "fsck", "--bucket", strings.TrimPrefix(tier, "SCRIBE_TIER_DIR=")).Entries - saved.Entries

	start := func(dir string) *e2e.Process {
		r := e2e.Start(t, e2e.Options{Dir: dir, Env: []string{master}})
		r.CLI(0, "disaster", "done", "erasures")
		r.Get("/v1/kv/bob").WantBody("of bob")
		r.Get("/v1/kv/ada").WantStatus(410)
		return r
	}
	restore := func(want string, env ...string) (dir, said string) {
		dir = t.TempDir()
		code, out, said := e2e.Run(t, append(env, master), "scribe", "restore", place.URL, dir, "--json")
		var r struct {
			ErasedKeys int `json:"erased_keys"`
		}
		if err := json.Unmarshal([]byte(out), &r); code != 0 || err != nil || r.ErasedKeys != 1 || !strings.Contains(said, want) {
			t.Fatalf("exit status %d, want 0, one erased key and %q\n%s%s", code, want, out, said)
		}
		start(dir).Stop()
		return dir, said
	}
	restore("its erasures will be applied", keys)
	dir, said := restore(fmt.Sprintf("has %d newer entries", newer), tier, lostKeys)

	_, advice, _ := strings.Cut(said, "run: scribe ")
	advice, _, _ = strings.Cut(advice, "\n")
	testkit.NoError(t, os.RemoveAll(dir))
	place.RunJSON(t, strings.Fields(advice)...)
	start(dir).Get("/v1/kv/payment").WantBody("paid")

	// The archive has no keys, so they come from the surviving key store.
	dir = t.TempDir()
	e2e.WantOutput(t, []string{master, tier, keys}, 0, "restore "+strings.TrimPrefix(tier, "SCRIBE_TIER_DIR=")+" "+dir)
	start(dir).Get("/v1/kv/payment").WantBody("paid")
}

// TestBackupCopiesTheReadableSegments backs up a node whose archive has lost an evicted segment.
func TestBackupCopiesTheReadableSegments(t *testing.T) {
	t.Parallel()
	tier := t.TempDir()
	s := e2e.Start(t, e2e.Options{Env: append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+tier)})
	place := e2e.TestBucket{URL: t.TempDir(), ReaderEnv: []string{"SCRIBE_ENDPOINT=" + s.URL("")}}
	s.Put("old", "1")
	s.Seal()
	s.Publish()
	s.CLI(0, "tier", "evict")
	evicted, err := filepath.Glob(filepath.Join(tier, "segments/*"))
	testkit.NoError(t, err)
	away := filepath.Join(t.TempDir(), "segment")
	testkit.NoError(t, os.Rename(evicted[0], away))
	s.Put("new", "2")
	place.WantExit(t, 1, "nothing new is published", "backup", place.URL)
	testkit.NoError(t, os.Rename(away, evicted[0]))
	if r := place.RunJSON(t, "backup", place.URL); r.Copied != 1 {
		t.Errorf("the next backup copied %d segments, want only the one that was unreadable", r.Copied)
	}
}

// TestBackupKeepsWhatTheKeyStoreKeeps moves a node, so that its key store keeps the older keys for seven
// days. An operator ends that wait early.
func TestBackupKeepsWhatTheKeyStoreKeeps(t *testing.T) {
	t.Parallel()
	master := e2e.NewMasterKeyFile(t).Env()
	env, place := []string{master, "SCRIBE_ERASURE_DIR=" + t.TempDir()}, t.TempDir()
	s := e2e.Start(t, e2e.Options{Env: env})
	for _, name := range []string{"ada", "bob"} {
		s.Put(name, "of "+name, "X-Scribe-Subject", name)
	}
	s.CLI(0, "backup", place)
	s.Stop()
	moved := filepath.Join(t.TempDir(), "moved")
	testkit.NoError(t, os.Rename(s.Dir, moved))
	s = e2e.Start(t, e2e.Options{Dir: moved, Env: env})
	s.CLI(0, "erase", "ada", "--yes")
	(&e2e.TestBucket{ReaderEnv: env}).WantExit(t, 0, "leaving out 1 subject key", "restore", place, t.TempDir())
	out := s.CLI(0, "backup", place, "--prune-after", "1ns", "--json")
	if !strings.Contains(out, `"keys":2`) || !strings.Contains(out, `"kept_until"`) || !strings.Contains(out, `"pruned_bytes":0`) {
		t.Errorf("a backup during the wait: %s", out)
	}
	r := e2e.Start(t, e2e.Options{Env: []string{master}, Args: []string{"--restore-from", place}})
	r.CLI(0, "disaster", "done", "erasures")
	r.Get("/v1/kv/bob").WantBody("of bob")
	r.Get("/v1/kv/ada").WantStatus(410)

	s.CLI(0, "store", "take", "--discard-former", "--yes")
	e2e.Eventually(t, func() string {
		if out := s.CLI(0, "backup", place, "--json"); !strings.Contains(out, `"keys":1`) || strings.Contains(out, `"kept_until"`) {
			return "a backup after the wait: " + out
		}
		return ""
	})
}
