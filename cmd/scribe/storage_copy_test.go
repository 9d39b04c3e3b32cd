package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestArchiveAndDataDirConfused checks the hint for passing an archive where a data directory is
// expected, and the reverse.
func TestArchiveAndDataDirConfused(t *testing.T) {
	s := newArchiveFixture(t)
	if err := s.fs.MkdirAll("archive"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ledger.json", "latest"} {
		if err := vfs.WriteFileAtomic(s.fs, "archive", name, []byte("{}")); err != nil {
			t.Fatal(err)
		}
	}
	for _, tc := range []struct{ args, wantErr string }{
		{"fsck archive", "use scribe fsck --bucket archive"},
		{"inspect archive", "use scribe inspect --bucket archive"},
		{"fsck --bucket " + t.TempDir(), "or a data directory without --bucket"},
	} {
		if code, out, stderr := s.run(strings.Fields(tc.args)...); code != exitFailure || out != "" || !strings.Contains(stderr, tc.wantErr) {
			t.Errorf("%s: exit %d, %q, %q", tc.args, code, out, stderr)
		}
	}
}

// TestTierCopyInterrupted checks that an interrupted copy reports that it can be resumed.
func TestTierCopyInterrupted(t *testing.T) {
	s := newArchiveFixture(t)
	ctx, stop := context.WithCancel(t.Context())
	stop()
	tc := &tierCopyCmd{env: &environment{}, out: &printer{json: true}}
	to, err := tc.env.openOrCreateBucket(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := tc.copyArchive(ctx, s.store, to, archive.CopyOptions{Scratch: backup.NewScratch}); err == nil || !strings.Contains(err.Error(), "to resume") {
		t.Error(err)
	}
}

// TestTierCopy checks that a copy is readable like the original archive, and that a corrupt object
// is reported by name.
func TestTierCopy(t *testing.T) {
	s := newArchiveFixture(t)
	to := filepath.Join(t.TempDir(), "new")
	out := s.mustRun("tier", "copy", s.url, to)
	if !strings.Contains(out, "copied ") || !strings.Contains(out, "archive   entries 0 to ") {
		t.Errorf("%q", out)
	}
	if got, want := s.mustRun("get", "large", "--bucket", to), s.mustRun("get", "large", "--bucket", s.url); got != want || len(got) != 40<<10 {
		t.Errorf("%d bytes, not the %d", len(got), len(want))
	}
	s.mustRun("fsck", "--bucket", to)
	var again copyJSON
	if err := json.Unmarshal([]byte(s.mustRun("tier", "copy", s.url, "dir:"+to, "--json")), &again); err != nil || again.Objects != 0 ||
		again.Present == 0 || again.Version != s.Version || len(again.Failed) != 0 {
		t.Errorf("%+v, %v", again, err)
	}

	segments, err := filepath.Glob(filepath.Join(s.dir, "segments", "*"))
	if err != nil || len(segments) == 0 {
		t.Fatal(segments, err)
	}
	b, err := os.ReadFile(segments[0])
	if err != nil {
		t.Fatal(err)
	}
	b[100] ^= 1
	if err := os.Chmod(segments[0], 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(segments[0], b, 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, stderr := s.run("tier", "copy", s.url, filepath.Join(t.TempDir(), "other"))
	if code != exitCorrupt || !strings.Contains(out, "failed    segments/"+filepath.Base(segments[0])) || !strings.Contains(stderr, "copy again") {
		t.Errorf("exit %d, %q, %q", code, out, stderr)
	}
	for _, args := range [][]string{{s.url, s.url}, {s.url, s.dir}, {s.url}, {"ftp://x", to}} {
		if code, _, _ := s.run(append([]string{"tier", "copy"}, args...)...); code != exitUsage {
			t.Errorf("%q: exit %d", args, code)
		}
	}
}

// TestTierCopyOfLostObject checks that a copy reports corruption, and publishes nothing, if the source
// has lost an object that its publication needs.
func TestTierCopyOfLostObject(t *testing.T) {
	for kind, choose := range map[string]func(*archive.Published) string{
		"full tile":    func(*archive.Published) string { return objstore.TileName(merkle.Tile{Width: merkle.TileWidth}) },
		"partial tile": func(p *archive.Published) string { return objstore.TileName(archive.PartialTiles(p.State.TreeSize)[0]) },
		"segment":      func(p *archive.Published) string { return p.State.Segments[0].Object.Name },
		"latest":       func(*archive.Published) string { return objstore.LatestName },
		"manifest":     func(p *archive.Published) string { return p.Name },
		"checkpoint":   func(p *archive.Published) string { return objstore.CheckpointNameAt(p.State.TreeSize) },
	} {
		t.Run(kind, func(t *testing.T) {
			s := newArchiveFixture(t)
			lost := choose(s.Published)
			if err := os.Remove(filepath.Join(s.dir, lost)); err != nil {
				t.Fatal(err)
			}

			to := filepath.Join(t.TempDir(), "new")
			code, out, stderr := s.run("tier", "copy", s.url, to)
			if code != exitCorrupt || !strings.Contains(out+stderr, filepath.Join(s.dir, lost)) {
				t.Errorf("exit %d, %q, %q", code, out, stderr)
			}
			if _, err := os.Stat(filepath.Join(to, objstore.LatestName)); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("the copy has a publication: %v", err)
			}
		})
	}
}

// TestTierCopyWarnsOfCorruptDigestList checks that the warning changes neither the exit status nor
// the lines on standard output.
func TestTierCopyWarnsOfCorruptDigestList(t *testing.T) {
	s := newArchiveFixture(t)
	s.warns = true
	name := objstore.DigestListName(0, 999, merkle.Hash{1})
	if _, err := s.store.Put(t.Context(), name, objstore.BytesBody([]byte("list")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(s.dir, name)
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1
	if err := errors.Join(os.Chmod(file, 0o600), os.WriteFile(file, b, 0o600)); err != nil {
		t.Fatal(err)
	}
	to := filepath.Join(t.TempDir(), "new")
	code, out, stderr := s.run("tier", "copy", s.url, to)
	if code != 0 || strings.Contains(out, name) || !strings.Contains(stderr, "warning: omitted "+name) {
		t.Fatalf("exit %d, %q, %q", code, out, stderr)
	}
	s.mustRun("fsck", "--bucket", to)
	s.mustRun("fsck", "--bucket", s.url)

	var again copyJSON
	code, out, _ = s.run("tier", "copy", s.url, to, "--json")
	err = json.Unmarshal([]byte(out), &again)
	if code != 0 || err != nil || len(again.Failed) != 0 || len(again.Omitted) != 1 || again.Omitted[0].Object != name {
		t.Errorf("exit %d, %q, %v", code, out, err)
	}
}

func TestTierCopyWithoutPublicationFails(t *testing.T) {
	s := newArchiveFixture(t)
	for _, pointer := range []string{objstore.LatestName, objstore.CheckpointName} {
		testkit.NoError(t, os.Remove(filepath.Join(s.dir, pointer)))
	}

	code, out, stderr := s.run("tier", "copy", s.url, t.TempDir())
	if code != exitFailure || !strings.Contains(out, "copied ") || !strings.Contains(stderr, "has no publication") {
		t.Errorf("exit %d, %q, %q", code, out, stderr)
	}
	s.mustRun("tier", "copy", s.url, t.TempDir(), "--segments-only")
}

func TestTierCopyReportsThatItLacksSubjectKeys(t *testing.T) {
	server := nodetest.Start(t, nodetest.ServerOptions{KeyStore: objstore.NewMem(objstore.MemOptions{})})
	testkit.NoError(t, server.Node.ConfirmUpgrade(t.Context()))
	_, cli := newTestCLI(t)
	cli.env[endpointEnv] = server.URL
	cli.warns = true
	taken := t.TempDir()

	cli.mustRun("put", "a", "1")
	cli.mustRun("backup", taken)
	if out := cli.mustRun("tier", "copy", taken, t.TempDir()); strings.Contains(out, "not copied") {
		t.Error(out)
	}

	cli.mustRun("put", "b", "2", "--subject", "ann")
	cli.mustRun("backup", taken)
	if out := cli.mustRun("tier", "copy", taken, t.TempDir()); !strings.Contains(out, "keys      not copied") {
		t.Error(out)
	}
}

func TestUnsignedBackupAndItsCopyFail(t *testing.T) {
	server := nodetest.Start(t, nodetest.ServerOptions{})
	_, cli := newTestCLI(t)
	cli.env[endpointEnv] = server.URL
	taken := t.TempDir()
	cli.mustRun("put", "a", "1")
	cli.mustRun("backup", taken)

	server.Node.UseKeys(func([]*sign.Key) []*sign.Key { return nil })
	cli.mustRun("put", "b", "2")
	for _, args := range [][]string{{"backup", taken}, {"tier", "copy", taken, t.TempDir()}} {
		code, out, stderr := cli.run(args...)
		if code != exitFailure || !strings.Contains(out, "copied ") || !strings.Contains(stderr, "cannot be verified") {
			t.Errorf("%q: exit %d, %q, %q", args, code, out, stderr)
		}
	}
}
