package repo

import (
	"go/version"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestWorkflowsInstallGoForEveryModule requires the newest patch of a Go release. setup-go forbids the
// download of another toolchain, so a fixed patch would fail as soon as one module requires a later one.
func TestWorkflowsInstallGoForEveryModule(t *testing.T) {
	t.Chdir(root)
	workflows, err := filepath.Glob(".github/workflows/*")
	if err != nil {
		t.Fatal(err)
	}
	modules, err := exec.Command("git", "ls-files", "*go.mod").Output()
	if err != nil {
		t.Fatal(err)
	}

	newestPatch := regexp.MustCompile(`setup-go@\S+\s+with:\s+go-version: "(\d+\.\d+)"\s+check-latest: true\b`)
	goDirective := regexp.MustCompile(`(?m)^go (\S+)`)
	for _, workflow := range workflows {
		text := readText(t, workflow)
		steps := newestPatch.FindAllStringSubmatch(text, -1)
		if len(steps) == 0 || len(steps) != strings.Count(text, "setup-go@") {
			t.Errorf("%s: setup-go needs a go-version without a patch number, and check-latest", workflow)
			continue
		}

		for module := range strings.FieldsSeq(string(modules)) {
			needed := version.Lang("go" + goDirective.FindStringSubmatch(readText(t, module))[1])
			for _, step := range steps {
				if version.Compare("go"+step[1], needed) < 0 {
					t.Errorf("%s installs Go %s, but %s needs %s", workflow, step[1], module, needed)
				}
			}
		}
	}
}
