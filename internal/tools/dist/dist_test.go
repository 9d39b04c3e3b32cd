package main

import (
	"fmt"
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

const commit = "git add .; git -c user.name=test -c user.email= commit --allow-empty -m step"

// declare returns a shell command that writes the declaration of a release's number.
func declare(number string) string {
	return fmt.Sprintf(`mkdir -p %s; echo 'const Number = "%s"' >%s; `, filepath.Dir(numberFile), number, numberFile)
}

// runStep runs shell commands in dir. All commits have the same timestamp.
func runStep(t *testing.T, dir, step string) {
	t.Helper()
	env := append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_COMMITTER_DATE=2026-01-02T05:04:05+02:00")
	_, err := output(dir, env, "sh", "-ec", step)
	check(t, err)
}

// history returns the releases of a repository as it grows.
func history(t *testing.T) (releases []release) {
	dir := t.TempDir()
	for _, step := range []string{"git init; " + declare("1.9.0") + commit, commit + "; git tag v9 ; git tag nightly",
		"git tag v1.9.0-rc.1", commit, "git tag v1.9.0-rc.2", "git tag v1.9.0", commit,
		declare("1.10.0") + commit, "git tag v1.10.0", "touch new.go"} {
		runStep(t, dir, step)
		r, err := readRelease(dir, "", "")
		check(t, err)
		releases = append(releases, r)
	}
	return releases
}

func TestVersions(t *testing.T) {
	want := []string{
		"v1.9.0-0.20260102030405-HASH 1.9.0~git20260102030405.1.HASH",
		"v1.9.0-0.20260102030405-HASH 1.9.0~git20260102030405.2.HASH",
		"v1.9.0-rc.1 1.9.0~rc.1",
		"v1.9.0-rc.1.0.20260102030405-HASH 1.9.0~rc.1+git20260102030405.3.HASH",
		"v1.9.0-rc.2 1.9.0~rc.2",
		"v1.9.0 1.9.0",
		"v1.9.1-0.20260102030405-HASH 1.9.0+git20260102030405.4.HASH",
		"v1.10.0-0.20260102030405-HASH 1.10.0~git20260102030405.5.HASH",
		"v1.10.0 1.10.0",
		"v1.10.0+dirty 1.10.0+dirty",
	}
	for i, r := range history(t) {
		if got := strings.ReplaceAll(r.version+" "+r.packaged, r.revision[:12], "HASH"); got != want[i] {
			t.Errorf("step %d: %s, want %s", i, got, want[i])
		}
	}
}

func TestTagMustMatchDeclaredVersion(t *testing.T) {
	for _, tag := range []string{"v1.8.0", "v1.9.1", "v2.0.0-rc.1"} {
		dir := t.TempDir()
		runStep(t, dir, "git init; "+declare("1.9.0")+commit+"; git tag "+tag)

		_, err := readRelease(dir, "", "")
		if err == nil || !strings.Contains(err.Error(), "tagged "+tag) {
			t.Errorf("%s: got the error %v", tag, err)
		}
	}
}

func TestSourceArchiveHasDeclaredVersion(t *testing.T) {
	dir := t.TempDir()
	runStep(t, dir, declare("1.9.0"))

	r, err := readRelease(dir, "", "1767323045")
	check(t, err)
	if r.version != "v1.9.0" || r.packaged != "1.9.0" {
		t.Errorf("got %+v", r)
	}
}

func TestRepositoryDeclaresVersion(t *testing.T) {
	declared, err := readDeclaredVersion("../../..")
	if err != nil || !isVersion(declared) {
		t.Errorf("got %q, %v", declared, err)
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
