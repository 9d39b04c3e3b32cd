package repo

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const thresholdsPage = "docs/internals/thresholds.md"

func readText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// findTests returns the names of the repository's Go tests, both alone and after the last element
// of their folder, as in "ledger.TestModel".
func findTests(t *testing.T) map[string]bool {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`)
	tests := make(map[string]bool)
	err := filepath.WalkDir(".", func(name string, entry os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isHidden := name != "." && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && (isHidden || entry.Name() == "node_modules") {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(name)
		for _, match := range declaration.FindAllStringSubmatch(string(text), -1) {
			tests[match[1]] = true
			tests[filepath.Base(filepath.Dir(name))+"."+match[1]] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tests
}

func TestThresholdsPageNamesExistingTests(t *testing.T) {
	t.Chdir(root)
	tests := findTests(t)
	named := regexp.MustCompile("`((?:\\w+\\.)?(?:Test|Fuzz)\\w+)`").FindAllStringSubmatch(readText(t, thresholdsPage), -1)
	if len(named) == 0 {
		t.Fatalf("%s names no test", thresholdsPage)
	}
	for _, match := range named {
		if !tests[match[1]] {
			t.Errorf("%s names the test %s, which does not exist", thresholdsPage, match[1])
		}
	}
}

func TestThresholdsPageListsWhatTestsCanLower(t *testing.T) {
	files := sourceFiles(t)
	page := readText(t, thresholdsPage)
	use := regexp.MustCompile(`\.(?:IsReached|IsExceeded|Value)\("\w+\.(\w+)"`)
	for _, f := range files {
		if f.isTest {
			continue
		}
		for _, match := range use.FindAllStringSubmatch(readText(t, f.name), -1) {
			if !strings.Contains(page, "`"+match[1]+"`") {
				t.Errorf("%s: the threshold %s has no row in %s", f.name, match[1], thresholdsPage)
			}
		}
	}
}
