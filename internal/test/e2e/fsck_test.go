package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// runOffline runs a CLI command without an endpoint.
func runOffline(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return run(t, nil, "scribe", args...)
}

// finding is one item of the fsck report, as documented.
type finding struct {
	Severity, Kind, File, Section, Problem, Lost, Do string
	Offset                                           int64
}

func runFsck(t *testing.T, dir string) (code int, corruptions []finding) {
	t.Helper()
	code, out, stderr := runOffline(t, "fsck", dir, "--json")
	return code, parseCorruptions(t, code, out, stderr)
}

// parseCorruptions returns the corruption findings in the output of fsck --json.
func parseCorruptions(t *testing.T, code int, out, stderr string) (corruptions []finding) {
	t.Helper()
	var report struct {
		Clean    bool
		Findings []finding
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil || report.Clean != (code == 0) {
		t.Fatalf("exit %d, %v, %s, %s", code, err, out, stderr)
	}
	for _, f := range report.Findings {
		if f.Severity == "damage" {
			corruptions = append(corruptions, f)
		}
	}
	return corruptions
}

// TestFsck checks that the directory of a killed node is clean, and that fsck reports each
// corruption that would prevent startup or fail a read.
func TestFsck(t *testing.T) {
	s := start(t, options{dir: filepath.Join(t.TempDir(), "data"), env: smallFiles()})
	s.put("a", "1")
	if code, _, stderr := runOffline(t, "fsck", s.dir); code != 1 || !strings.Contains(stderr, "a node is using this directory") {
		t.Errorf("fsck with the node running: exit %d, %s", code, stderr)
	}
	if code, out, stderr := runOffline(t, "inspect", s.dir); code != 0 || !strings.Contains(out, "in use") {
		t.Errorf("inspect with the node running: exit %d, %s, %s", code, out, stderr)
	}
	s.kill()

	dir, _ := makeLedger(t)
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
		for _, at := range []int64{20, 300, fileSize(name) - 30} {
			if strings.HasSuffix(name, ".log") && at > 300 {
				continue // unused preallocated space
			}
			corrupted := copyDir(t, dir)
			flipBit(t, filepath.Join(corrupted, rel), at)
			code, corruptions := runFsck(t, corrupted)
			if code != 5 || len(corruptions) == 0 || corruptions[0].File != rel || corruptions[0].Do == "" {
				t.Errorf("%s at %d: exit %d, %+v", rel, at, code, corruptions)
			}
		}
		corrupted := copyDir(t, dir)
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
