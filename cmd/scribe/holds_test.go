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
		{"holds capture t/1 w/shop 51", exitConflict, "it takes 51, and 50 is left"},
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
		{"holds void t/1", "", exitConflict, "conflict  t/1  hold_captured\n"},
		{"holds reserve t/5 w/ann 10 --for 1h", "", exitOK, "applied"},
		{"holds increase t/5 5 --step a", "", exitOK, "applied  t/5  balances 55 15 5\n"},
		{"holds increase t/5 5", "", exitUsage, ""},
		{"holds increase t/5 56 --step b", "", exitConflict, "declined  t/5  bound_violated w/ann  balance 55\n"},
		{"holds capture t/5 w/inn 4 --step=", "", exitUsage, ""},
		{"holds capture t/5 w/inn 4 --step c", "", exitOK, "applied  t/5  balances 11 55 4 1\n"},
		{"holds capture", `{"key":"t/5","hold":{"action":"capture","step":"c"},"adds":[{"key":"w/inn","amount":4}]}`, exitOK, "applied_before"},
		{"holds capture", `{"key":"t/5","hold":{"action":"capture","step":null},"adds":[{"key":"w/inn","amount":4}]}`, exitFailure, ""},
		{"holds capture t/5 w/inn 12", "", exitConflict, "rejected  t/5"},
		{"holds capture t/5 w/inn 12 --exceed", "", exitOK, "applied  t/5  balances 0 54 16\n"},
		{"sweep t/6 w/inn w/ann --up-to 6", "", exitOK, "applied  t/6  swept 6  balances 10 60\n"},
		{"pay", `{"key":"t/6","sweep":{"from":"w/inn","to":"w/ann","up_to":6}}`, exitOK, "applied_before  t/6  swept 6\n"},
		{"sweep t/7 w/inn w/ann", "", exitOK, "applied  t/7  swept 10"},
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

func TestAmountWithDecimalsIsExplained(t *testing.T) {
	_, cli := newNodeCLI(t)
	for _, line := range []string{"pay t/1 a b 12.50", "pay t/1 a b 12,50", "holds reserve t/1 a 12.50 --for 1h", "sweep t/1 a b --up-to 12.50"} {
		status, _, stderr := cli.run(strings.Fields(line)...)
		if status == exitOK || !strings.Contains(stderr, "such as 1250 for 12.50 EUR") {
			t.Errorf("%s: got %d and %q", line, status, stderr)
		}
	}
}
