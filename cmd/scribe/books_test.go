package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestBooksAndStatement(t *testing.T) {
	c, cli := newNodeCLI(t)
	cli.env[detailedExitEnv] = "1"
	cli.warns = true
	// write runs a command, and returns the time at which it has changed Ann's balance.
	write := func(command string) string {
		cli.mustRun(strings.Fields(command)...)
		v, err := c.Get(t.Context(), "s/a/ann", client.GetOptions{})
		testkit.NoError(t, err)
		return v.Time.Format(time.RFC3339Nano)
	}
	funded := write("pay s/t/1 s/a/bank s/a/ann 100")
	paid := write("pay s/t/2 s/a/ann s/a/shop 70")
	cli.mustRun("seal")
	cli.mustRun("pay", "=SUM(1)", "other/x", "other/y", "1")
	planted := write("add s/a/ann 1000")
	verifier := strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))
	admin, tenant := filepath.Join(t.TempDir(), "admin.key"), filepath.Join(t.TempDir(), "tenant.key")
	cli.mustRun("key", "add", "root", "--role", "admin", "--to", admin)
	cli.env[keyFromEnv] = admin
	cli.mustRun("key", "add", "worker", "--role", "writer", "--prefix", "s/", "--to", tenant)
	cli.env[keyFromEnv] = tenant
	cli.mustRun("add", "s/a/shop", "5")

	check := func(command string, status int, texts ...string) {
		t.Helper()
		code, out, stderr := cli.run(append(strings.Fields(command), "--verifier-key", verifier)...)
		all := strings.Join(strings.Fields(out+stderr), " ")
		for _, text := range texts {
			if code != status || !strings.Contains(all, text) {
				t.Errorf("%s: want status %d and %q, got %d and\n%s%s", command, status, text, code, out, stderr)
			}
		}
	}
	const books = "books --accounts s/a/ --records s/t/"
	for key, completeness := range map[string]string{admin: `"completeness":"proven"`, tenant: `"completeness":"signed"`} {
		cli.env[keyFromEnv] = key
		period := " --from-time " + paid + " --to-time " + planted
		check(books+period, exitOK, "100 -70 0 0 30 s/a/ann", "0 -70 70 0 0 total of 3 accounts and 1 transfer OK")
		check("books --accounts s/ --accounts s/a/ --records s/t/ --json --to-time "+planted, exitOK, `"transfers":2,"findings":0`, completeness)
		check(books, exitConflict, "s/a/ann: it changes by +1000", "writer worker", "0 -170 170 1005 1005 total", "2 findings")
		check(books+" --from-time 2999-01-01T00:00:00Z", exitOK, "1005 0 0 0 1005 total", "has not ended",
			"warning: the accounts open with a total of 1005")
		check(books+" --to-time 2999-01-01T00:00:00Z", exitConflict, "2 findings")
		check("books --accounts s/a/ann --records s/t/"+period, exitFailure, "unreadable s/a/shop", "incomplete")
		code, out, stderr := cli.run("watch", "s/a/", "--whole-batches", "--from", "0", "--limit", "1", "--json", "--verifier-key", verifier)
		if isSigned := strings.Contains(out, `"completeness":"signed"`); code != exitOK || isSigned != (key == tenant) {
			t.Errorf("watch --whole-batches: status %d\n%s%s", code, out, stderr)
		}
		check("books --accounts s/typo/ --records s/t/", exitNotFound, "check --accounts")
		check(books+" --from-time "+paid+" --to-time "+paid, exitUsage, "must be later")

		check("statement s/a/ann", exitOK, "opening - - 0", "100 100 s/t/1 s/a/bank posted", "-70 30 s/t/2 s/a/shop posted", "1000 1030 - - closing - - 1030")
		check("statement s/a/ann --entries", exitOK, "opening - - - 0", "100 100 - s/t/1 change", "-70 30 - s/t/2 change", "1000 1030 - - closing - - - 1030")
		check("statement s/a/ann --csv"+period, exitOK, "Z,,,100,, change", ",-70,30,s/t/2, closing", "Z,,,30,,")
		check("statement s/a/ann --json --from-time 2001-01-01T00:00:00Z --to-time "+funded, exitOK, `"balance":"0"} {"kind":"closing"`, completeness)
		check("statement s/a/ann --csv --from-time 2999-01-01T00:00:00Z", exitOK, ",1030,, closing,,,,1030")
		check("statement s/a/nobody", exitNotFound, "s/a/nobody")
	}
	cli.env[keyFromEnv] = tenant
	check(books+" --accounts other/ --to-time "+planted, exitFailure, "unreadable other/", "incomplete")
	check("books --accounts s/a/ --records other/", exitFailure, "unreadable other/", "incomplete")
	check(books+" --accounts s/typo/ --to-time "+planted, exitOK, "no account has the prefix s/typo/")
	cli.env[keyFromEnv] = admin
	check("statement other/x --csv", exitOK, ",-1,-1,'=SUM(1),")
}

func TestReportsWarnOnStandardError(t *testing.T) {
	_, cli := newNodeCLI(t)
	cli.warns = true
	cli.mustRun("pay", "t/order-7", "a/ann", "a/till", "70")
	verifier := strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))
	end := time.Now().Format(time.RFC3339Nano)
	const books, idle = "books --accounts a/ --records t/", "no proven entry follows"
	check := func(command string, wantWarnings ...string) {
		t.Helper()
		code, out, stderr := cli.run(append(strings.Fields(command), "--verifier-key", verifier)...)
		if code != exitOK || strings.Contains(out, "warning") || strings.Count(stderr, "warning: ") != len(wantWarnings) {
			t.Errorf("%s: got status %d and\n%s%s", command, code, out, stderr)
		}
		for _, text := range wantWarnings {
			if !strings.Contains(stderr, text) {
				t.Errorf("%s: %q is not in %s", command, text, stderr)
			}
		}
	}
	check(books)
	check(books+" --json --to-time "+end, idle)
	check("statement a/ann --to-time "+end, idle)
	cli.mustRun("put", "later", "1")
	check(books + " --to-time " + end)
	check("statement a/ann --to-time " + end)
}

// checkReport runs a command, and returns its standard error. Its output must contain all texts.
func checkReport(cli *testCLI, command string, status int, texts ...string) string {
	cli.t.Helper()
	code, out, stderr := cli.run(strings.Fields(command)...)
	all := strings.Join(strings.Fields(out+stderr), " ")
	for _, text := range texts {
		if code != status || !strings.Contains(all, text) {
			cli.t.Errorf("%s: want status %d and %q, got %d and\n%s%s", command, status, text, code, out, stderr)
		}
	}
	return stderr
}

func TestBooksFailUntilEachFindingIsAccepted(t *testing.T) {
	_, cli := newNodeCLI(t)
	cli.warns = true
	books := "books --accounts a/ --records t/"
	acceptNext := func(finding string) {
		t.Helper()
		stderr := checkReport(cli, books, exitFailure, finding, "total of", "1 finding;")
		books += regexp.MustCompile(` --accept \d+`).FindString(stderr)
		checkReport(cli, books, exitOK, "accepted "+finding, "OK: ", "apart from")
	}

	cli.mustRun("pay", "t/7", "a/ann", "a/till", "70")
	checkReport(cli, books, exitOK, "OK: ")
	cli.mustRun("del", "t/7")
	acceptNext("replaced t/7")
	cli.mustRun("pay", "t/7", "a/ann", "a/till", "70")
	acceptNext("repeated t/7")
	cli.mustRun("put", "t/7", "{}")
	acceptNext("replaced t/7")
	cli.mustRun("add", "a/ann", "70")
	acceptNext("change a/ann")

	checkReport(cli, books+" --json", exitOK, `"accepted":true`, `"findings":0,"accepted":4`)
	checkReport(cli, books+" --accept all", exitUsage, "seqs")
}

func TestReportsAfterAClockWasAhead(t *testing.T) {
	var lead atomic.Int64
	server := nodetest.Start(t, nodetest.ServerOptions{EditOptions: func(o *node.Options, _ *httpapi.Options) {
		o.Wall = func() time.Time { return time.Now().Add(time.Duration(lead.Load())) }
	}})
	_, cli := newTestCLI(t)
	cli.env[endpointEnv] = server.URL
	cli.warns = true
	const books, statement = "books --accounts a/ --records t/", "statement a/ann"
	until := func(ahead time.Duration) string {
		return " --to-time " + time.Now().Add(ahead).Format(time.RFC3339Nano)
	}

	cli.mustRun("pay", "t/1", "a/bank", "a/ann", "100")
	closed := until(0)
	cli.mustRun("put", "note", "1")
	lead.Store(int64(48 * time.Hour))
	cli.mustRun("put", "note", "2")
	for _, report := range []string{books, statement} {
		checkReport(cli, report+until(time.Hour), exitOK, " 100 ", "are the current ones")
	}

	cli.mustRun("pay", "t/2", "a/bank", "a/ann", "25")
	for _, report := range []string{books, statement} {
		stderr := checkReport(cli, report+until(time.Hour), exitFailure, " 100 ", "omit --to-time")
		if strings.Contains(stderr, "are the current ones") {
			t.Errorf("%s calls the balance current: %s", report, stderr)
		}
		checkReport(cli, report, exitOK, " 125 ")
		checkReport(cli, report+until(0), exitOK, " 100 ", "times in the future")
		if stderr := checkReport(cli, report+closed, exitOK, " 100 "); strings.Contains(stderr, "future") {
			t.Errorf("%s doubts a period that ended before the fault: %s", report, stderr)
		}
	}
}
