package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

var walletRules = client.AccountRules{Records: "t/",
	Accounts: []client.AccountLine{{Prefix: "w/", Unit: "EUR", Min: "0"}, {Prefix: "w/bank", Min: "none"}}, PartialPrefix: true}

func TestRejectionByABookIsDefinite(t *testing.T) {
	c, cli := newNodeCLI(t)
	cli.env[detailedExitEnv] = "1"
	_, err := c.SetAccountRules(t.Context(), walletRules)
	testkit.NoError(t, err)
	if status, _, stderr := cli.run("holds", "reserve", "t/1", "w/bank", "50", "--for", "1h"); status != exitOK {
		t.Fatal(stderr)
	}

	for _, step := range []struct {
		args   string
		status int
		want   string // in the error
	}{
		{"pay t/2 w/ann other 5", exitConflict, `"other" breaks the account rule unit`},
		{"holds reserve t/2 other 5 --for 1h", exitConflict, `"other" breaks the account rule unit`},
		{"holds capture t/1 other 5", exitConflict, `"other" breaks the account rule unit`},
		{"holds capture t/1 w/shop 51", exitConflict, "it takes 51 of 50"},
		{"holds capture t/2 w/shop 5", exitNotFound, "no hold has this key"},
	} {
		status, stdout, stderr := cli.run(strings.Fields(step.args)...)
		isExplained := strings.Contains(stderr, step.want) && strings.HasSuffix(stderr, "; nothing was written\n")
		if status != step.status || !strings.HasPrefix(stdout, "rejected  t/") || !isExplained {
			t.Errorf("%s: got %d, %q and %q, want %d and %q", step.args, status, stdout, stderr, step.status, step.want)
		}
	}

	violation := &client.Error{Status: http.StatusConflict, Code: client.CodeRuleViolated}
	for cause, want := range map[error]bool{
		violation: true,
		&client.OutcomeUnknownError{Err: violation}:                                       false,
		&client.Error{Status: http.StatusConflict, Code: client.CodeEarlierUndecided}:     false,
		&client.Error{Status: http.StatusServiceUnavailable, Code: client.CodeOverloaded}: false,
		&client.Error{Status: http.StatusNotFound}:                                        false, // of a proxy
	} {
		if got := isRejected(&client.TransferResult{Err: cause}); got != want {
			t.Errorf("%v: got %v, want %v", cause, got, want)
		}
	}
}

func TestHoldsCommands(t *testing.T) {
	c, cli := newNodeCLI(t)
	cli.env[detailedExitEnv] = "1"
	_, err := c.SetAccountRules(t.Context(), walletRules)
	testkit.NoError(t, err)

	// The reservation needs the first transfer, and the last transfer needs the capture.
	const mixed = `{"key":"t/10","adds":[{"key":"w/bank","amount":-9},{"key":"w/bob","amount":9}]}
		{"key":"t/11","hold":{"action":"reserve","timeout":"60"},"adds":[{"key":"w/bob","amount":-9,"min":0}]}
		{"key":"t/11","hold":{"action":"capture"},"adds":[{"key":"w/cy","amount":4}]}
		{"key":"t/12","adds":[{"key":"w/cy","amount":-4,"min":0},{"key":"w/bank","amount":4}]}`
	const free = `{"key":"t/13","adds":[{"key":"w/bank","amount":-1},{"key":"w/dan","amount":1}]}`
	dir := t.TempDir()
	for _, step := range []struct {
		args, file string
		status     int
		want       string // the start of the output
	}{
		{"pay t/0 w/bank w/ann 100", "", exitOK, "applied"},
		{"holds reserve t/1 w/ann 50 --for 7d", "", exitOK, "applied  t/1  balances 50 50\n"},
		{"holds reserve t/2 w/ann 51 --for 1h", "", exitConflict, "declined  t/2  bound_violated w/ann  balance 50\n"},
		{"holds expire --state " + filepath.Join(dir, "state"), "", exitOK, ""},
		{"holds capture t/1 w/shop 30 --max 29", "", exitConflict, "rejected  t/1"},
		{"holds capture", `{"key":"t/1","adds":[{"key":"w/shop","amount":28},{"key":"w/fees","amount":2}]}`, exitOK, "applied  t/1  balances 0 70 28 2\n"},
		{"holds void t/1", "", exitConflict, "conflict  t/1\n"},
		{`holds void t/3 --data "late"`, "", exitOK, "declined  t/3  voided\n"},
		{"holds reserve t/3 w/ann 1 --for 1h --min 0", "", exitConflict, "declined  t/3  voided\n"},
		{"pay", mixed, exitOK, "applied  t/10  balances -109 9\napplied  t/11  balances 0 9\napplied  t/11  balances 0 5 4\napplied  t/12"},
		{"pay", free + `{"key":"t/14","hold":{"action":"release"}}`, exitFailure, ""},
		{"pay", free, exitOK, "applied  t/13"}, // The invalid file has not sent it.
		{"pay", `{"key":"t/14","hold":{"action":"capture"},"adds":[{"key":"w/cy","amount":4}]}` + free, exitConflict, "rejected  t/14"},
		{"holds capture", mixed, exitFailure, ""},
		{"holds reserve t/4 w/ann 1", "", exitUsage, ""},
		{"holds reserve t/4 w/ann 0 --for 1h", "", exitUsage, ""},
		{"holds expire", "", exitUsage, ""},
		{"holds expire other/ --follow 1m --state " + filepath.Join(dir, "state"), "", exitFailure, ""},
	} {
		args := strings.Fields(step.args)
		if step.file != "" {
			name := filepath.Join(dir, "input")
			testkit.NoError(t, os.WriteFile(name, []byte(step.file), 0o600))
			args = append(args, name)
		}

		status, stdout, stderr := cli.run(args...)
		if status != step.status || !strings.HasPrefix(stdout, step.want) || (step.want == "" && stdout != "") {
			t.Errorf("%s: got %d, %q and %q, want %d and %q", step.args, status, stdout, stderr, step.status, step.want)
		}
	}
}
