package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestResultThatMayOmitDocumentsFails(t *testing.T) {
	_, cli := newNodeCLI(t)
	cli.warns = true
	cli.mustRun("put", "p/1", `{"at":"2026-03-05T10:00:00Z"}`)
	cli.mustRun("index", "add", "i", "--prefix", "p/", "--field", "at:time")
	key := "--verifier-key=" + strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))
	const filter = `--filter=at >= date("2026-03-01")`
	file := filepath.Join(t.TempDir(), "evidence.json")
	commands := []struct {
		args   []string
		prints string
	}{
		{[]string{"range", "p/", filter, key}, "p/1"},
		{[]string{"entries", "--prefix=p/", filter, key}, "p/1"},
		{[]string{"history", "p/2", filter, key}, "p/2"},
		{[]string{"history", "p/2", "--reverse", filter, key}, "p/2"},
		{[]string{"export", "p/", filter, key}, "p/1"},
		{[]string{"index", "query", "i", key}, "p/1"},
		{[]string{"range", "p/", filter}, "p/1"},
		{[]string{"entries", "--prefix=p/", filter}, "p/1"},
		{[]string{"history", "p/2", filter}, "p/2"},
		{[]string{"history", "p/2", "--reverse", filter}, "p/2"},
		{[]string{"export", "p/", filter}, "p/1"},
		{[]string{"index", "query", "i"}, "p/1"},
		{[]string{"evidence", "--index=i", "-o", file, key}, "wrote"},
		{[]string{"verify", "--proof", file, key}, "p/1"},
	}

	cli.mustRun("put", "p/2", `{"at":"2026-03-06T10:00:00Z"}`)
	for _, c := range commands {
		cli.mustRun(c.args...)
	}

	cli.mustRun("put", "p/2", `{"at":"2026-03-06 10:00:00"}`)
	for _, c := range commands {
		if out := cli.expect(exitFailure, "--allow-incomplete", c.args...); !strings.Contains(out, c.prints) {
			t.Errorf("%v does not print what is known: %q", c.args, out)
		}
		cli.mustRun(append(c.args, "--allow-incomplete")...)
	}

	// A running watch only warns.
	cli.mustRun("put", "p/3", `{"at":"2026-03-07T10:00:00Z"}`)
	cli.expect(exitOK, "could not read the time", "watch", "--prefix=p/", "--from=0", "--limit=3", filter, key)

	// An incomplete export does not replace an earlier one.
	export := filepath.Join(t.TempDir(), "payments.ndjson")
	testkit.NoError(t, os.WriteFile(export, []byte("earlier"), 0o600))
	cli.expect(exitFailure, export+".incomplete", "export", "p/", "-o", export, filter, key)
	cli.expect(exitFailure, export+".incomplete", "export", "p/", "-o", export, filter)
	if kept, _ := os.ReadFile(export); string(kept) != "earlier" {
		t.Errorf("the export was replaced by %q", kept)
	}
}
