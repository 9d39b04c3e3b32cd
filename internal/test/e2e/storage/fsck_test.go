package storage

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// runOffline runs a CLI command without an endpoint.
func runOffline(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return e2e.Run(t, nil, "scribe", args...)
}

func runFsck(t *testing.T, dir string) (code int, corruptions []e2e.Finding) {
	t.Helper()
	code, out, stderr := runOffline(t, "fsck", dir, "--json")
	return code, e2e.ParseCorruptions(t, code, out, stderr)
}

// TestFsck checks that the directory of a killed node is clean, and that fsck reports each
// corruption that would prevent startup or fail a read.
func TestFsck(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Dir: filepath.Join(t.TempDir(), "data"), Env: e2e.SmallFiles()})
	s.Put("a", "1")
	if code, _, stderr := runOffline(t, "fsck", s.Dir); code != 1 || !strings.Contains(stderr, "a node is using this directory") {
		t.Errorf("fsck with the node running: exit %d, %s", code, stderr)
	}
	if code, out, stderr := runOffline(t, "inspect", s.Dir); code != 0 || !strings.Contains(out, "in use") {
		t.Errorf("inspect with the node running: exit %d, %s, %s", code, out, stderr)
	}
	s.Kill()

	dir, _ := e2e.MakeLedger(t)
	before := listDir(t, dir)
	if code, corruptions := runFsck(t, dir); code != 0 {
		t.Fatalf("a killed node's directory: exit %d, %+v", code, corruptions)
	}
	code, out, stderr := runOffline(t, "inspect", dir, "--records", "--entries", "--blocks", "--json")
	if code != 0 || stderr != "" {
		t.Errorf("inspect: exit %d, %s", code, stderr)
	}
	kinds := map[string]int{}
	for _, line := range strings.Split(strings.TrimSpace(out), "\n") {
		var doc struct{ Kind string }
		if err := json.Unmarshal([]byte(line), &doc); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		kinds[doc.Kind]++
	}
	for _, kind := range []string{"directory", "identity", "manifest", "log", "record", "segment", "block", "entry"} {
		if kinds[kind] == 0 {
			t.Errorf("inspect shows no %s: %v", kind, kinds)
		}
	}
	if after := listDir(t, dir); after != before {
		t.Errorf("fsck or inspect changed the directory:\n%s\nwas\n%s", after, before)
	}

	segments, err := filepath.Glob(filepath.Join(dir, "segments", "*.seg"))
	if err != nil || len(segments) < 2 {
		t.Fatal(segments, err)
	}
	logs, err := filepath.Glob(filepath.Join(dir, "wal", "0*.log"))
	if err != nil || len(logs) == 0 {
		t.Fatal(logs, err)
	}
	for _, name := range []string{segments[0], segments[len(segments)-1], filepath.Join(dir, "MANIFEST"), logs[0]} {
		rel, err := filepath.Rel(dir, name)
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range []int64{20, 300, e2e.FileSize(name) - 30} {
			if strings.HasSuffix(name, ".log") && at > 300 {
				continue // unused preallocated space
			}
			corrupted := e2e.CopyDir(t, dir)
			e2e.FlipBit(t, filepath.Join(corrupted, rel), at)
			code, corruptions := runFsck(t, corrupted)
			if code != 5 || len(corruptions) == 0 || corruptions[0].File != rel || corruptions[0].Do == "" {
				t.Errorf("%s at %d: exit %d, %+v", rel, at, code, corruptions)
			}
		}
		corrupted := e2e.CopyDir(t, dir)
		if err := os.Remove(filepath.Join(corrupted, rel)); err != nil {
			t.Fatal(err)
		}
		if code, corruptions := runFsck(t, corrupted); code != 5 || len(corruptions) == 0 {
			t.Errorf("%s is missing: exit %d, %+v", rel, code, corruptions)
		}
	}
}

// listDir returns the names, sizes and times of the files in dir.
func listDir(t *testing.T, dir string) string {
	t.Helper()
	out, err := exec.Command("find", dir, "-type", "f", "-printf", "%P %s %T@ %C@\n").Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}
