package main

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestHelpFitsTerminal(t *testing.T) {
	var help strings.Builder
	run(t.Context(), []string{"--help"}, io.Discard, &help)
	if !strings.Contains(help.String(), "-secure") {
		t.Fatalf("the help lists no flags: %s", &help)
	}

	testkit.CheckFitsTerminal(t, "scribe-cluster", help.String())
}

func TestEveryFlagRejectsAnEmptyValue(t *testing.T) {
	var help strings.Builder
	run(t.Context(), []string{"--help"}, io.Discard, &help)
	for _, flag := range regexp.MustCompile(`(?m)^  (-[a-z-]+)`).FindAllStringSubmatch(help.String(), -1) {
		if code := run(t.Context(), []string{flag[1] + "=", "--version"}, io.Discard, io.Discard); code != 2 {
			t.Errorf("%s: exit %d", flag[1], code)
		}
	}
}
