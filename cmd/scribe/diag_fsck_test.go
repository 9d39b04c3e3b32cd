package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

func TestIncrementalFsck(t *testing.T) {
	s := newArchiveFixture(t)
	s.fs = vfs.NewOS()
	state := filepath.Join(t.TempDir(), "fsck.state")
	for _, want := range []string{"since the checkpoint of 0 entries", "new        0 segments", "old        share 3 of 90"} {
		if out := s.mustRun("fsck", "--bucket", s.url, "--incremental", state); !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
	if code, _, stderr := s.run("fsck", "data", "--incremental", state); code != exitUsage {
		t.Errorf("with a data directory: status %d, %s", code, stderr)
	}
	code, _, stderr := s.run("fsck", "--bucket", s.url, "--incremental", filepath.Join(s.dir, "latest"))
	if code != exitFailure || !strings.Contains(stderr, "not a state file") {
		t.Errorf("with another file: status %d, %s", code, stderr)
	}
}
