package repo

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestNoExampleRedirectsTheListOfErasures keeps examples to --output. A shell empties the file before the
// command can fail, and replaces the only record of an erasure with the list of a restored ledger.
func TestNoExampleRedirectsTheListOfErasures(t *testing.T) {
	t.Chdir(root)
	redirection := regexp.MustCompile("(subject (list|ls)|/v1/admin/subjects[?\"' ])([^\n`;|]|\\\\\n)* >")

	for _, top := range []string{"README.md", "SECURITY.md", "docs", "deploy", "examples", "sdk", "cmd", "client", "embedded", "httpapi", "internal"} {
		err := filepath.WalkDir(top, func(name string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			isForeign := strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules" || d.Name() == "dist"
			if d.IsDir() && (isForeign || filepath.ToSlash(name) == "internal/test") {
				return filepath.SkipDir
			}
			if !d.Type().IsRegular() || strings.HasSuffix(name, "_test.go") {
				return nil
			}

			text, err := os.ReadFile(name)
			if found := redirection.Find(text); found != nil {
				t.Errorf("%s has %q; save the list with --output", name, found)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
