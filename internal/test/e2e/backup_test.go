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

// picture is what stands in a folder: of every file its mode, its time and its bytes.
func picture(t *testing.T, dir string) map[string]string {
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

// TestBackupIsOnlyRead: a ledger is restored from a folder that cannot be written, goes on without being told of it again, and
// leaves every byte of it as it was. To have an archive it gets a store of its own, which a start without settings finds, too.
func TestBackupIsOnlyRead(t *testing.T) {
	backup, env := filepath.Join(t.TempDir(), "backup"), append(small(), "SCRIBE_TIER_POLICY_INTERVAL=50ms")
	s := start(t, options{env: append(env, "SCRIBE_TIER_DIR="+backup)})
	values := s.fill("one")
	s.do("POST", "/v1/admin/seal", nil).want(200)
	s.do("POST", "/v1/admin/tier", nil).want(200)
	s.stop()
	if out, err := s.shell("chmod -R a-w " + backup); err != nil {
		t.Fatal(out, err)
	}
	defer s.shell("chmod -R u+w " + backup)
	before := picture(t, backup)
	unchanged := func(when string) {
		t.Helper()
		if after := picture(t, backup); !maps.Equal(before, after) {
			t.Fatalf("%s the backup has changed:\n%v\n%v", when, before, after)
		}
	}

	dir := filepath.Join(t.TempDir(), "data")
	for i, args := range [][]string{{"--restore-from", backup}, {"--restore-from", backup}, nil, nil} {
		r := start(t, options{dir: dir, env: env, args: args})
		r.readsBack(values)
		for key, value := range r.fill(fmt.Sprint("later ", i)) {
			values[key] = value
		}
		r.do("POST", "/v1/admin/seal", nil).want(200)
		a := r.do("POST", "/v1/admin/tier?evict=1", nil)
		if a.wantProblem(502, "cold_unavailable"); !strings.Contains(string(a.body), "tier.s3.bucket") {
			t.Errorf("who asks for a round is told %s", a.body)
		}
		r.do("POST", "/v1/admin/scrub", nil)
		r.do("POST", "/v1/admin/compact?full=1", nil).want(200)
		r.readsBack(values)
		if i%2 == 0 {
			r.kill()
		} else {
			r.stop()
		}
		unchanged(fmt.Sprintf("after life %d", i+1))
	}
}

// TestStoreIsRemembered: a node whose segments are in a store alone goes on with it when no setting names it, and refuses
// another one that lacks them.
func TestStoreIsRemembered(t *testing.T) {
	backup, dir := filepath.Join(t.TempDir(), "store"), filepath.Join(t.TempDir(), "data")
	s := start(t, options{dir: dir, env: append(small(), "SCRIBE_TIER_DIR="+backup)})
	values := s.fill("one")
	s.evict()
	s.stop()
	s = start(t, options{dir: dir, env: small()})
	s.readsBack(values)
	s.evict()
	s.stop()
	other := launch(t, options{dir: dir, env: append(small(), "SCRIBE_TIER_DIR="+t.TempDir())})
	if code := other.wait(); code != 1 || !strings.Contains(other.log.String(), "tier.dir") {
		t.Fatalf("with a store that lacks its segments: exit status %d\n%s", code, other.log)
	}
	// A directory of a version that remembered nothing is refused likewise.
	if err := os.Remove(filepath.Join(dir, "STORE")); err != nil {
		t.Fatal(err)
	}
	other = launch(t, options{dir: dir, env: small()})
	if code := other.wait(); code != 1 || !strings.Contains(other.log.String(), "tier.dir") {
		t.Fatalf("without a word of its store: exit status %d\n%s", code, other.log)
	}
	moved := filepath.Join(t.TempDir(), "moved")
	if err := os.Rename(backup, moved); err != nil {
		t.Fatal(err)
	}
	s = start(t, options{dir: dir, env: append(small(), "SCRIBE_TIER_DIR="+moved)})
	s.readsBack(values)
	s.stop()
}
