package e2e

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// fingerprintDir returns the mode, modification time and content hash of each file in dir.
func fingerprintDir(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := make(map[string]string)
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		text := fmt.Sprint(info.Mode(), info.ModTime())
		if !d.IsDir() {
			b, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			text += fmt.Sprintf(" %x", sha256.Sum256(b))
		}
		out[name] = text
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// TestRestoreDoesNotModifyBackup restores a ledger from a read-only directory, restarts it with and
// without --restore-from, and checks that the backup is unchanged. The restored ledger needs a
// store of its own before it can archive.
func TestRestoreDoesNotModifyBackup(t *testing.T) {
	backup, env := filepath.Join(t.TempDir(), "backup"), append(smallFiles(), "SCRIBE_TIER_POLICY_INTERVAL=50ms")
	s := start(t, options{env: append(env, "SCRIBE_TIER_DIR="+backup)})
	values := s.fill("one")
	s.do("POST", "/v1/admin/seal", nil).wantStatus(200)
	s.do("POST", "/v1/admin/tier", nil).wantStatus(200)
	s.stop()
	if out, err := s.shell("chmod -R a-w " + backup); err != nil {
		t.Fatal(out, err)
	}
	defer s.shell("chmod -R u+w " + backup)
	before := fingerprintDir(t, backup)
	unchanged := func(when string) {
		t.Helper()
		if after := fingerprintDir(t, backup); !maps.Equal(before, after) {
			t.Fatalf("%s the backup has changed:\n%v\n%v", when, before, after)
		}
	}

	dir := filepath.Join(t.TempDir(), "data")
	for i, args := range [][]string{{"--restore-from", backup}, {"--restore-from", backup}, nil, nil} {
		r := start(t, options{dir: dir, env: env, args: args})
		r.checkValues(values)
		for key, value := range r.fill(fmt.Sprint("later ", i)) {
			values[key] = value
		}
		r.do("POST", "/v1/admin/seal", nil).wantStatus(200)
		a := r.do("POST", "/v1/admin/tier?evict=1", nil)
		if a.wantProblem(502, "cold_unavailable"); !strings.Contains(string(a.body), "tier.s3.bucket") {
			t.Errorf("tiering request: %s", a.body)
		}
		r.do("POST", "/v1/admin/scrub", nil)
		r.do("POST", "/v1/admin/compact?full=1", nil).wantStatus(200)
		r.checkValues(values)
		if i%2 == 0 {
			r.kill()
		} else {
			r.stop()
		}
		unchanged(fmt.Sprintf("after run %d", i+1))
	}
}

// TestStoreIsRemembered checks that a node with evicted segments keeps using its store when none is
// configured, and rejects another store that lacks those segments.
func TestStoreIsRemembered(t *testing.T) {
	backup, dir := filepath.Join(t.TempDir(), "store"), filepath.Join(t.TempDir(), "data")
	s := start(t, options{dir: dir, env: append(smallFiles(), "SCRIBE_TIER_DIR="+backup)})
	values := s.fill("one")
	s.evict()
	s.stop()
	s = start(t, options{dir: dir, env: smallFiles()})
	s.checkValues(values)
	s.evict()
	s.stop()
	other := launch(t, options{dir: dir, env: append(smallFiles(), "SCRIBE_TIER_DIR="+t.TempDir())})
	if code := other.wait(); code != 1 || !strings.Contains(other.log.String(), "tier.dir") {
		t.Fatalf("with a store that lacks its segments: exit status %d\n%s", code, other.log)
	}
	// A directory from a version that did not record its store is rejected too.
	if err := os.Remove(filepath.Join(dir, "STORE")); err != nil {
		t.Fatal(err)
	}
	other = launch(t, options{dir: dir, env: smallFiles()})
	if code := other.wait(); code != 1 || !strings.Contains(other.log.String(), "tier.dir") {
		t.Fatalf("without a STORE file: exit status %d\n%s", code, other.log)
	}
	moved := filepath.Join(t.TempDir(), "moved")
	if err := os.Rename(backup, moved); err != nil {
		t.Fatal(err)
	}
	s = start(t, options{dir: dir, env: append(smallFiles(), "SCRIBE_TIER_DIR="+moved)})
	s.checkValues(values)
	s.stop()
}
