package main

import (
	"io"
	"strings"
	"testing"
)

func TestHelpFitsTerminal(t *testing.T) {
	var help strings.Builder
	run(t.Context(), []string{"--help"}, io.Discard, &help)
	if !strings.Contains(help.String(), "-cold") {
		t.Fatalf("the help lists no flags: %s", &help)
	}

	// Package flag indents a description with spaces and a tab, to column 8.
	expanded := strings.ReplaceAll(help.String(), "    \t", "        ")
	for line := range strings.SplitSeq(expanded, "\n") {
		if len(line) > 100 {
			t.Errorf("a line has more than 100 columns: %s", line)
		}
	}
}
