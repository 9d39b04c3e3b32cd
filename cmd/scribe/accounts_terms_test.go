package main

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestTermsCommands(t *testing.T) {
	c, cli := newNodeCLI(t)
	cli.env[detailedExitEnv] = "1"
	_, err := c.SetAccountRules(t.Context(), walletRules)
	testkit.NoError(t, err)

	for _, step := range []struct {
		args   string
		status int
		want   string // the start of the output
	}{
		{"accounts freeze w/ann", exitNotFound, ""},
		{"accounts limit w/ann --min -50", exitOK, "open  w/ann  balance 0  min -50\n"},
		{"pay t/1 w/ann w/shop 50", exitOK, "applied"},
		{"accounts freeze w/ann", exitOK, "frozen  w/ann  balance -50  min -50\n"},
		{"accounts limit w/ann --min rules --max none --json", exitOK, `{"key":"w/ann","balance":"-50","terms":{"max":"none","state":"frozen"}`},
		{"pay t/2 w/ann w/shop 1", exitConflict, "declined  t/2  account_frozen w/ann"},
		{"pay t/3 w/ann w/shop 1 --force", exitOK, "applied"},
		{"accounts close w/ann", exitConflict, ""},
		{"pay t/4 w/bank w/ann 51", exitOK, "applied"},
		{"accounts close w/ann", exitOK, "closed  w/ann"},
		{"accounts unfreeze w/ann", exitConflict, ""},
		{"accounts unfreeze w/ann --reopen", exitOK, "open  w/ann"},
		{"accounts limit w/ann", exitUsage, ""},
		{"accounts limit w/ann --min 1.50", exitUsage, ""},
	} {
		status, stdout, stderr := cli.run(strings.Fields(step.args)...)
		if status != step.status || !strings.HasPrefix(stdout, step.want) || (step.want == "" && stdout != "") {
			t.Errorf("%s: got %d, %q and %q, want %d and %q", step.args, status, stdout, stderr, step.status, step.want)
		}
	}
}

func TestShownRulesCannotUndoALaterChange(t *testing.T) {
	c, cli := newNodeCLI(t)
	_, err := c.SetAccountRules(t.Context(), walletRules)
	testkit.NoError(t, err)
	shown := cli.mustRun("accounts", "show", "--json")
	set := func(field string) (status int, stderr string) {
		cli.stdin = strings.Replace(shown, "{", "{"+field+",", 1)
		status, _, stderr = cli.run("accounts", "set", "-")
		return status, stderr
	}

	if status, stderr := set(`"terms_by":["risk"]`); status != exitOK {
		t.Fatal(stderr)
	}
	if status, stderr := set(`"force_by":["legal"]`); status != exitFailure || !strings.Contains(stderr, "have changed since") {
		t.Errorf("the outdated document: got %d and %q", status, stderr)
	}
}
