package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// history returns the releases of a repository as it grows. All its commits have the same
// timestamp.
func history(t *testing.T) (releases []release) {
	dir := t.TempDir()
	env := append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_COMMITTER_DATE=2026-01-02T05:04:05+02:00")
	const commit = "git -c user.name=test -c user.email= commit --allow-empty -m step"
	for _, step := range []string{"git init; " + commit, commit + "; git tag v9 ; git tag nightly", "git tag v1.9.0-rc.1", commit,
		"git tag v1.9.0-rc.2", "git tag v1.9.0", commit, "git tag v1.10.0", "touch new.go"} {
		_, err := output(dir, env, "sh", "-ec", step)
		check(t, err)
		r, err := readRelease(dir, "", "")
		check(t, err)
		releases = append(releases, r)
	}
	return releases
}

func TestVersions(t *testing.T) {
	want := []string{
		"v0.0.0-20260102030405-HASH 0.0.0+git20260102030405.1.HASH",
		"v0.0.0-20260102030405-HASH 0.0.0+git20260102030405.2.HASH",
		"v1.9.0-rc.1 1.9.0~rc.1",
		"v1.9.0-rc.1.0.20260102030405-HASH 1.9.0~rc.1+git20260102030405.3.HASH",
		"v1.9.0-rc.2 1.9.0~rc.2",
		"v1.9.0 1.9.0",
		"v1.9.1-0.20260102030405-HASH 1.9.0+git20260102030405.4.HASH",
		"v1.10.0 1.10.0",
		"v1.10.0+dirty 1.10.0+dirty",
	}
	for i, r := range history(t) {
		if got := strings.ReplaceAll(r.version+" "+r.packaged, r.revision[:12], "HASH"); got != want[i] {
			t.Errorf("step %d: %s, want %s", i, got, want[i])
		}
	}
}

func TestErrorsNameTheVariable(t *testing.T) {
	for want, o := range map[string]options{
		"PLATFORMS":         {platforms: "linux"},
		"DIST_VERSION is":   {platforms: "linux/amd64", version: "1.2"},
		"SOURCE_DATE_EPOCH": {platforms: "linux/amd64", source: t.TempDir()},
	} {
		if err := dist(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %s", o, err, want)
		}
	}
}

func TestPublishRemovesOnlyItsOwnFiles(t *testing.T) {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "scribe_notes"), nil, 0o600))
	check(t, publish(dir, tree{"scribe_1": nil}))
	check(t, publish(dir, tree{"scribe_2": nil}))
	if got, _ := output(dir, []string{}, "ls"); got != "SHA256SUMS\nscribe_2\nscribe_notes\n" {
		t.Errorf("the folder has\n%s", got)
	}
}

func TestRoff(t *testing.T) {
	got := roff("Text\n.hidden 'a\\n'\n\nGlobal Flags:\n  -h, --help   helps\n  --id N SCRIBE_ID the id\n\nExamples:\n  a\n  b\n")
	want := `Text|\&.hidden \(aqa\en\(aq|.SH GLOBAL FLAGS|.TP|\fB\-h, \-\-help\fR|helps|.TP|\fB\-\-id N, $SCRIBE_ID\fR|the id|.SH EXAMPLES|.nf|a|b|.fi|`
	if got = strings.ReplaceAll(got, "\n", "|"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
