package main

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
)

func TestPayCommand(t *testing.T) {
	_, cli := newNodeCLI(t)
	cli.env[detailedExitEnv] = "1"
	cli.mustRun("put", "text", "x")
	const two = `{"key":"t/5","adds":[{"key":"bank","amount":-1},{"key":"bob","amount":"1"}]}
		{"key":"t/2","adds":[{"key":"shop","amount":70},{"key":"ann","amount":-70,"min":0}],"data":{ "order": 7.0 }}`
	for _, step := range []struct {
		args, stdin string
		status      int
		want        string // the start of the output
	}{
		{"t/1 bank ann 100", "", exitOK, "applied  t/1  balances -100 100\n"},
		{`t/2 ann shop 70 --min 0 --data {"order":7}`, "", exitOK, "applied  t/2  balances 30 70\n"},
		{"t/2 ann shop 70 --min 0", "", exitConflict, "conflict  t/2\n"},
		{"t/3 ann shop 70 --min 0", "", exitConflict, "declined  t/3  bound_violated ann  balance 30\n"},
		{"t/4 ann shoq 1 --if-exists --json", "", exitConflict,
			`{"key":"t/4","outcome":"declined","seq":8,"reason":{"code":"key_not_found","key":"shoq"}}`},
		{"-", two, exitOK, "applied  t/5  balances -101 1\napplied_before  t/2\n"},
		{"t/6 ann text 1", "", exitConflict, "rejected  t/6"},
		{"-", two + `{"key":"t/6","adds":[{"key":"ann","amount":-1},{"key":"text","amount":1}]}`, exitConflict,
			"applied_before  t/5\napplied_before  t/2\nrejected  t/6"},
		{"-", `{"key":"t/7","adds":[{"key":"ann","amount":-1,"minimum":0},{"key":"bob","amount":1}]}`, exitFailure, ""},
		{"-", `{"key":"t/7","adds":[{"key":"ann","amount":-1},{"key":"bob","amount":2}]}`, exitFailure, ""},
		{"-", `{"key":"t/7\ud800","adds":[{"key":"ann","amount":-1},{"key":"bob","amount":1}]}`, exitFailure, ""},
		{"-", `{"key":"t/\ud83d\ude00\\ud800","adds":[{"key":"bank","amount":-1},{"key":"bob","amount":1}]}`, exitOK, "applied"},
		{"-", `{"key":"t/6","adds":[{"key":"ann","amount":-1},{"key":"text","amount":1}]}
			{"key":"t/8","adds":[{"key":"ann","amount":-31,"min":0},{"key":"bob","amount":31}]}`, exitConflict, "rejected  t/6"},
		{"t/8 ann bob 31", "", exitConflict, "declined"}, // It was decided after the rejected transfer.
		{"- --min 0", two, exitUsage, ""},
		{"t/7 ann shop -1", "", exitUsage, ""},
		{"t/7 ann shop 1.50", "", exitUsage, ""},
		{"t/7 ann shop 1 --data note", "", exitUsage, ""},
		{"t/7 ann shop 1 --data 1 --subject=", "", exitUsage, ""},
	} {
		cli.stdin = step.stdin
		status, stdout, stderr := cli.run(strings.Fields("pay " + step.args)...)
		if status != step.status || !strings.HasPrefix(stdout, step.want) || (step.want == "" && stdout != "") {
			t.Errorf("%s: exit %d with %q and %q, want %d with %q", step.args, status, stdout, stderr, step.status, step.want)
		}
	}
	if balance := cli.mustRun("get", "ann"); balance != "30" {
		t.Errorf("the balance is %q, want 30", balance)
	}
}

func TestPayErrorsNameTheLine(t *testing.T) {
	_, cli := newNodeCLI(t)
	cli.mustRun("put", "text", "x")
	const adds = `"adds":[{"key":"a","amount":-1},{"key":"b","amount":1}]`
	// Four lines hold one transfer, and a row of scribe reconcile that has none.
	const start = "\ufeff\r\n" + `{"key":"t/1",` + "\r\n" + adds + "}\n" + `{"leaf_hash":"","state":"missing"}` + "\n"
	for rest, want := range map[string]string{
		`{"kee":1}`:             "line 5: unknown field",
		"\n[]":                  "line 6: unexpected JSON array",
		"{\n\n":                 "line 5: invalid JSON: the input ends before this value does",
		"{\n\n?}":               "on line 7;",
		"{\"key\n":              "line 5: invalid JSON: a closing quote is missing",
		"key,from,to\n":         `line 5: expected a JSON object, which starts with {, but found "key,from,to"`,
		",{}":                   "without a comma",
		`{"key":"t",}`:          "remove the comma before }",
		"{“key”:1}":             "use straight double quotes instead of “",
		`{"key":"t" "adds":[]}`: `check the quotes, commas and brackets before "\"adds\":[]}"`,
		"{\n\"\xff\":1}":        "line 6: the transfers are not valid UTF-8",
		"{" + adds + "}":        "line 5: invalid transfer: its key is empty",

		`{"key":"t/2","adds":[{"key":"a"}]}`:               "line 5: adds[0] has no amount",
		`{"key":"text",` + adds + "}":                      "the first is on line 5",
		`{"leaf_hash":"","state":"missing","transfer":{}}`: "line 5: invalid transfer",

		`{"key":"t/2","adds":[{"key":"a","amount":-1},{"key":"text","amount":1}]}`: "rejected: 1); the first is on line 5",
		`{"key":"t/2","adds":[` + strings.Repeat("{},", 10_000) + "{}]}":           "line 5: adds has more than 10000 elements",
	} {
		cli.stdin = start + rest
		status, _, stderr := cli.run("pay", "-")
		if status != exitFailure || !strings.Contains(stderr, want) {
			t.Errorf("%q: exit %d with %q, want %q", rest, status, stderr, want)
		}
	}
}

func TestPayFailsAfterSkippingAnAppliedTransfer(t *testing.T) {
	_, cli := newNodeCLI(t)
	cli.warns = true
	const row = `{"leaf_hash":"","state":"balance_conflict","transfer":{"adds":[{"key":"a","amount":-1},{"key":"b","amount":1}],`
	for withheld, want := range map[reconcile.TransferGroup]int{
		reconcile.GroupDeclined: exitOK, reconcile.GroupSubject: exitFailure, reconcile.GroupReview: exitFailure,
	} {
		cli.stdin = row + `"key":"t/1"}}` + "\n" + row + `"key":"t/2","withheld":"` + string(withheld) + `"}}`
		if status, out, stderr := cli.run("pay", "-"); status != want || !strings.HasPrefix(out, "applied") {
			t.Errorf("%s: exit %d with %q and %q", withheld, status, out, stderr)
		}
	}
}
