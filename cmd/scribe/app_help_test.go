package main

import (
	"strings"
	"testing"
)

func TestHelpOpensWithFirstSteps(t *testing.T) {
	_, c := newTestCLI(t)
	for _, args := range [][]string{{}, {"--help"}, {"help"}} {
		out := c.mustRun(args...)
		firstScreen := strings.Join(strings.Split(out, "\n")[:24], "\n")
		for _, want := range []string{"scribe-node", "scribe put", "scribe get", "scribe verify", "--endpoint", "seq"} {
			if !strings.Contains(firstScreen, want) {
				t.Errorf("scribe %q: the first screen lacks %q:\n%s", args, want, firstScreen)
			}
		}
		if !strings.HasSuffix(out, exitStatusHelp) {
			t.Errorf("scribe %q does not end with the exit statuses:\n%s", args, out)
		}
	}
	if out := c.mustRun("transfer", "--help"); !strings.Contains(out, "scribe pay") || strings.Contains(out, "Exit status") {
		t.Errorf("scribe transfer --help:\n%s", out)
	}
}
