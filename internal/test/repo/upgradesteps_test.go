package repo

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestEveryDifferenceHasAnUpgradeStep checks the patches with which make compat accepts a difference
// from the last release.
func TestEveryDifferenceHasAnUpgradeStep(t *testing.T) {
	steps := findInFiles(t, "CHANGELOG.md", `(?s)\A.*?\n### What you must do\n(.*?)\n##`)[0][1]
	steps = strings.ReplaceAll(steps, "**", "")

	// A patch of a client or a program would hide the difference from the check.
	isExampleOrTest := regexp.MustCompile(`^(README\.md|httpapi/openapi\.yaml|(docs|examples|internal/test|sdk/\w+/tests?)/.*)$`)
	changedFile := regexp.MustCompile(`(?m)^\+\+\+ b/(\S+)`)

	patches, err := filepath.Glob(filepath.Join(root, "internal/test/compat/steps/*"))
	testkit.NoError(t, err)
	for _, patch := range patches {
		text, err := os.ReadFile(patch)
		testkit.NoError(t, err)

		firstLine, _, _ := strings.Cut(string(text), "\n")
		step, isCited := strings.CutPrefix(firstLine, "Upgrade step: ")
		if !isCited || step == "" || !strings.Contains(steps, "\n- "+step) {
			t.Errorf("%s must begin with \"Upgrade step: \" and the start of a step of the next release in CHANGELOG.md", patch)
		}

		for _, match := range changedFile.FindAllStringSubmatch(string(text), -1) {
			if !isExampleOrTest.MatchString(match[1]) {
				t.Errorf("%s changes %s, which is neither an example nor a test", patch, match[1])
			}
		}
	}
}
