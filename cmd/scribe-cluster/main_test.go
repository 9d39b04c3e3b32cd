package main

import (
	"io"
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
