package main

import (
	"strings"
	"testing"
)

func TestExportAndDeleteCheckTheirPrefix(t *testing.T) {
	_, cli := newNodeCLI(t)
	cli.mustRun("put", "customers/4/order", "own")
	cli.mustRun("put", "customers/42/order", "other")

	for _, line := range []string{"export customers/4", "export --history --prefix customers/4", "del --yes --prefix customers/4"} {
		status, stdout, stderr := cli.run(strings.Fields(line)...)
		if status != exitUsage || stdout != "" || !strings.Contains(stderr, "--partial-prefix") {
			t.Errorf("%s: got %d, %q and %q", line, status, stdout, stderr)
		}
	}

	for line, want := range map[string]int{"export customers/4/": 1, "export customers/4 --partial-prefix": 2, "export": 2} {
		if got := strings.Count(cli.mustRun(strings.Fields(line)...), "/order"); got != want {
			t.Errorf("%s has %d keys, want %d", line, got, want)
		}
	}
	if out := cli.mustRun("del", "--yes", "--prefix", "customers/4", "--partial-prefix"); !strings.Contains(out, "2 keys deleted") {
		t.Errorf("a confirmed delete prints %q", out)
	}
}
