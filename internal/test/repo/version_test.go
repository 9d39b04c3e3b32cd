package repo

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"golang.org/x/mod/semver"

	"github.com/scribe-ledger/scribe/internal/base/release"
)

// versionCopies lists the places that repeat release.Number. The pattern captures the version.
var versionCopies = []struct{ files, pattern string }{
	{"CHANGELOG.md", `(?s)\A.*?\n## (\S+)`},
	{"deploy/helm/scribe/Chart.yaml", `(?m)^version: (\S+)`},
	{"deploy/helm/scribe/Chart.yaml", `(?m)^appVersion: "(.+?)"`},
	{"internal/server/console/dist/*.js", `scribe-ledger-typescript/([\w.+-]+)`},
	{"package.json", `(?m)^  "version": "(.+?)"`},
	{"sdk/python/pyproject.toml", `(?m)^version = "(.+?)"`},
	{"sdk/python/src/scribe_ledger/_route.py", `(?m)^VERSION = "(.+?)"`},
	{"sdk/typescript/package.json", `(?m)^  "version": "(.+?)"`},
	{"sdk/typescript/package-lock.json", `"name": "scribe-ledger",\s+"version": "(.+?)"`},
	{"sdk/typescript/src/http/transport.ts", `scribe-ledger-typescript/([\w.+-]+)`},
}

func TestVersionsAgree(t *testing.T) {
	for _, c := range versionCopies {
		for _, match := range findInFiles(t, c.files, c.pattern) {
			if match[1] != release.Number {
				t.Errorf("%s has the version %s, but release.Number is %s", c.files, match[1], release.Number)
			}
		}
	}
}

func TestVersionIsAboveLastRelease(t *testing.T) {
	rows := findInFiles(t, "CHANGELOG.md", `(?m)^\| (\d+\.\d+\.\d+) \| ([0-9a-f]{7,}) \|$`)
	for _, row := range rows {
		if semver.Compare("v"+release.Number, "v"+row[1]) <= 0 {
			t.Errorf("release.Number is %s, but %s is already released; raise the number", release.Number, row[1])
		}
	}

	// A release that is missing from the table would escape the comparison above.
	lastCommit := rows[len(rows)-1][2]
	released := findInFiles(t, "Makefile", `(?m)^RELEASE \?= (\S+)`)[0][1]
	if released != lastCommit {
		t.Errorf("RELEASE in the Makefile is %s, but the table in CHANGELOG.md ends with %s", released, lastCommit)
	}
}

// findInFiles returns the matches of pattern, with their groups, in the files that glob selects. It
// fails the test if there is no match.
func findInFiles(t *testing.T, glob, pattern string) [][]string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(root, glob))
	if err != nil {
		t.Fatal(err)
	}

	var matches [][]string
	expression := regexp.MustCompile(pattern)
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		matches = append(matches, expression.FindAllStringSubmatch(string(text), -1)...)
	}
	if len(matches) == 0 {
		t.Fatalf("%s has no match of %s", glob, pattern)
	}
	return matches
}
