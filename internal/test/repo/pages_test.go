package repo

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// TestLayoutPageIsComplete checks that the page names the group of every production package, and the
// packages that the import rules single out.
func TestLayoutPageIsComplete(t *testing.T) {
	names := slices.Clone(awsAdapters)
	for _, kit := range testKits {
		names = append(names, path.Base(kit))
	}
	for _, layer := range layers {
		for pkg := range layer {
			parts := strings.Split(pkg, "/")
			switch parts[0] {
			case "cmd":
				names = append(names, parts[1])
			case "internal":
				names = append(names, "internal/"+parts[1]+"/")
			default:
				names = append(names, parts[0]+"/")
			}
		}
	}
	slices.Sort(names)
	wantNamesInPage(t, "docs/internals/layout.md", slices.Compact(names))
}

func TestThreatModelHasEveryRole(t *testing.T) {
	wantNamesInPage(t, "SECURITY.md", access.Roles())
}

func wantNamesInPage[Name ~string](t *testing.T, page string, names []Name) {
	t.Helper()
	text, err := os.ReadFile(path.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if !strings.Contains(string(text), "`"+string(name)+"`") {
			t.Errorf("%s does not mention `%s`", page, name)
		}
	}
}
