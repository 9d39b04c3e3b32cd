package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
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

		check("statement s/a/ann", exitOK, "opening - - - 0", "100 100 - s/t/1 change", "-70 30 - s/t/2 change", "1000 1030 - - closing - - - 1030")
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
	pay := func() { cli.mustRun("pay", "t/order-7", "a/ann", "a/till", "70") }
	pay()
	cli.mustRun("del", "t/order-7")
	pay()
	verifier := strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))
	end := time.Now().Format(time.RFC3339Nano)
	const books, replaced, idle = "books --accounts a/ --records t/", "t/order-7: its record in entry", "no proven entry follows"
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
	check(books, replaced)
	check(books+" --json --to-time "+end, replaced, idle)
	check("statement a/ann --to-time "+end, idle)
	cli.mustRun("put", "later", "1")
	check(books+" --to-time "+end, replaced)
	check("statement a/ann --to-time " + end)
}
