package storage

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestRestoreDoesNotModifyBackup restores a ledger from a read-only directory, restarts it with and
// without --restore-from, and checks that the backup is unchanged. The restored ledger needs a
// store of its own before it can archive.
func TestRestoreDoesNotModifyBackup(t *testing.T) {
	backup, env := filepath.Join(t.TempDir(), "backup"), append(e2e.SmallFiles(), "SCRIBE_TIER_POLICY_INTERVAL=50ms")
	s := e2e.Start(t, e2e.Options{Env: append(env, "SCRIBE_TIER_DIR="+backup)})
	values := s.Fill("one")
	s.Do("POST", "/v1/admin/seal", nil).WantStatus(200)
	s.Do("POST", "/v1/admin/tier", nil).WantStatus(200)
	s.Stop()
	if out, err := s.Shell("chmod -R a-w " + backup); err != nil {
		t.Fatal(out, err)
	}
	defer s.Shell("chmod -R u+w " + backup)
	before := e2e.FingerprintDir(t, backup)
	unchanged := func(when string) {
		t.Helper()
		if after := e2e.FingerprintDir(t, backup); !maps.Equal(before, after) {
			t.Fatalf("%s the backup has changed:\n%v\n%v", when, before, after)
		}
	}

	dir := filepath.Join(t.TempDir(), "data")
	for i, args := range [][]string{{"--restore-from", backup}, {"--restore-from", backup}, nil, nil} {
		r := e2e.Start(t, e2e.Options{Dir: dir, Env: env, Args: args})
		r.CheckValues(values)
		for key, value := range r.Fill(fmt.Sprint("later ", i)) {
			values[key] = value
		}
		r.Do("POST", "/v1/admin/seal", nil).WantStatus(200)
		a := r.Do("POST", "/v1/admin/tier?evict=1", nil)
		if a.WantProblem(502, "cold_unavailable"); !strings.Contains(string(a.Body), "tier.s3.bucket") {
			t.Errorf("tiering request: %s", a.Body)
		}
		r.Do("POST", "/v1/admin/scrub", nil)
		r.Do("POST", "/v1/admin/compact?full=1", nil).WantStatus(200)
		r.CheckValues(values)
		if i%2 == 0 {
			r.Kill()
		} else {
			r.Stop()
		}
		unchanged(fmt.Sprintf("after run %d", i+1))
	}
}

// TestStoreIsRemembered checks that a node with evicted segments keeps using its store when none is
// configured, and rejects another store that lacks those segments.
func TestStoreIsRemembered(t *testing.T) {
	t.Parallel()
	backup, dir := filepath.Join(t.TempDir(), "store"), filepath.Join(t.TempDir(), "data")
	s := e2e.Start(t, e2e.Options{Dir: dir, Env: append(e2e.SmallFiles(), "SCRIBE_TIER_DIR="+backup)})
	values := s.Fill("one")
	s.Evict()
	s.Stop()
	s = e2e.Start(t, e2e.Options{Dir: dir, Env: e2e.SmallFiles()})
	s.CheckValues(values)
	s.Evict()
	s.Stop()
	other := e2e.Launch(t, e2e.Options{Dir: dir, Env: append(e2e.SmallFiles(), "SCRIBE_TIER_DIR="+t.TempDir())})
	if code := other.Wait(); code != 1 || !strings.Contains(other.Log.String(), "tier.dir") {
		t.Fatalf("with a store that lacks its segments: exit status %d\n%s", code, other.Log)
	}
	// A directory from a version that did not record its store is rejected too.
	if err := os.Remove(filepath.Join(dir, "STORE")); err != nil {
		t.Fatal(err)
	}
	other = e2e.Launch(t, e2e.Options{Dir: dir, Env: e2e.SmallFiles()})
	if code := other.Wait(); code != 1 || !strings.Contains(other.Log.String(), "tier.dir") {
		t.Fatalf("without a STORE file: exit status %d\n%s", code, other.Log)
	}
	moved := filepath.Join(t.TempDir(), "moved")
	if err := os.Rename(backup, moved); err != nil {
		t.Fatal(err)
	}
	s = e2e.Start(t, e2e.Options{Dir: dir, Env: append(e2e.SmallFiles(), "SCRIBE_TIER_DIR="+moved)})
	s.CheckValues(values)
	s.Stop()
}
