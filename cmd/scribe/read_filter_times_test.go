package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestCommandsWarnOfUnreadableTimes(t *testing.T) {
	_, cli := newNodeCLI(t)
	cli.warns = true
	for i, at := range []string{"2026-04-13T10:00:07Z", "2026-04-14T12:00+0200", "2026-04-15T10:00:07", "soon"} {
		cli.mustRun("put", fmt.Sprint("payments/", i), fmt.Sprintf(`{"at":%q,"code":"7"}`, at))
	}
	// The quoted number causes a hint, which must not displace the warning.
	const filter = `at >= date("2026-04-01") and code > "1"`
	for _, command := range []string{"range", "export"} {
		code, stdout, stderr := cli.run(command, "payments/", "--filter", filter, "--allow-incomplete")
		hasWarning := strings.Contains(stderr, "scribe: warning: the filter could not read the time in 2 values;")
		if code != 0 || strings.Count(stdout, "payments/") != 2 || strings.Contains(stdout, "could not") || !hasWarning {
			t.Errorf("%s: got status %d, output %q and errors %q", command, code, stdout, stderr)
		}
	}

	cli.mustRun("index", "add", "by-time", "--prefix", "payments/", "--field", "at:time")
	code, stdout, stderr := cli.run("index", "query", "by-time", "--from", "2026-04-01", "--allow-incomplete")
	hasAdvice := strings.Contains(stderr, "does not cover 3 documents") && strings.Contains(stderr, "--filter and date()")
	if code != 0 || strings.Count(stdout, "payments/") != 1 || !hasAdvice {
		t.Errorf("got status %d, output %q and errors %q", code, stdout, stderr)
	}
}
