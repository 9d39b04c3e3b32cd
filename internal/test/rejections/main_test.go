package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestRun(t *testing.T) {
	for _, tt := range []struct {
		name, dir, branch string
		runs              int
		want              string
	}{
		{"tested", "client", `return invalidProof("leaf", "bad")`, 1, "0 unreachable, 0 without"},
		{"untested", "client", `return invalidProof("leaf", "bad")`, 0, "0 unreachable, 1 without"},
		{"typed verdict", "client", `return &ForkError{Size: 1}`, 0, "0 unreachable, 1 without"},
		{"excused", "client", "// Unreachable: parse has\n// rejected it.\nreturn invalidProof(1)", 0, "1 unreachable, 0 without"},
		{"other comment", "client", "// A forgery.\nreturn invalidProof(1)", 0, "0 unreachable, 1 without"},
		{"invalid option", "client", `return errors.New("no key")`, 0, "0 unreachable, 0 without"},
		{"new error", "tlog", `return errors.New("no key")`, 0, "0 unreachable, 1 without"},
		{"sentinel", "tlog", `return ErrRange`, 0, "0 unreachable, 1 without"},
		{"wrapped cause", "tlog", `return fmt.Errorf("read: %w", err)`, 0, "0 unreachable, 0 without"},
		{"problem", "internal/admin/audit", `return "it differs"`, 0, "0 unreachable, 1 without"},
		{"no problem", "internal/admin/audit", `return ""`, 0, "0 unreachable, 0 without"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			file := tt.dir + "/a.go"
			source := "package a\nfunc check() {\nreject(invalidProof())\nif x {\n" + tt.branch + "\n}\n}\n"
			end := 6 + strings.Count(tt.branch, "\n")
			profile := fmt.Sprintf("mode: set\n%[1]s:2.14,4.6 2 1\n%[1]s:4.6,%d.2 1 %d\n", module+file, end, tt.runs)
			testkit.NoError(t, os.MkdirAll(tt.dir, 0o700))
			testkit.NoError(t, os.WriteFile(file, []byte(source), 0o600))
			testkit.NoError(t, os.WriteFile("cover.out", []byte(profile), 0o600))

			var out strings.Builder
			untested, err := run([]string{"cover.out"}, &out)
			testkit.NoError(t, err)

			isListed := strings.HasPrefix(out.String(), file+":")
			if !strings.Contains(out.String(), tt.want) || isListed != (untested > 0) {
				t.Errorf("got %d and %q, want %q", untested, &out, tt.want)
			}
		})
	}
}

// TestMakefileCoversEveryVerifier keeps a package from escaping the check, which skips what the
// profile lacks.
func TestMakefileCoversEveryVerifier(t *testing.T) {
	makefile, err := os.ReadFile("../../../.ci/make/checks.mk")
	testkit.NoError(t, err)
	_, list, _ := strings.Cut(string(makefile), "\nVERIFIERS :=")
	list, _, _ = strings.Cut(list, "\n#")

	for dir := range rules {
		if !slices.Contains(strings.Fields(list), "./"+dir) {
			t.Errorf("VERIFIERS lacks ./%s", dir)
		}
	}
}
