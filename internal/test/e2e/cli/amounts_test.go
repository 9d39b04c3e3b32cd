package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var shownChange = regexp.MustCompile(`  amount +(\S+)  balance +(\S+)\n`)

func TestHistoryAndEvidenceShowAmounts(t *testing.T) {
	t.Parallel()
	const largest, smallest = "170141183460469231731687303715884105727", "-170141183460469231731687303715884105728"
	const putBalance = " --content-type 'application/json;kind=balance'"
	d := e2e.NewWorkspace(t)
	d.WantOutput("scribe add a 100; scribe add b 1; scribe add a -30; scribe del a; scribe add a 5; scribe put a 8; scribe add a 1; " +
		"scribe put c text; scribe put c " + smallest + putBalance + "; scribe put c " + largest + putBalance + "; scribe checkpoint --verifier-key >key")
	// want compares the rows of a command that are balances, each as amount=balance.
	want := func(command, changes string) {
		t.Helper()
		out, err := d.Shell(fmt.Sprintf("set -e; PATH=%q:$PATH; cd %q; %s", e2e.BinDir(), d.WorkDir, command))
		var got []string
		for _, m := range shownChange.FindAllStringSubmatch(out, -1) {
			got = append(got, m[1]+"="+m[2])
		}
		if err != nil || strings.Join(got, " ") != changes {
			t.Errorf("%s: %v, want %q in\n%s", command, err, changes, out)
		}
	}
	for _, history := range []string{"scribe history ", "scribe history --verifier-key key "} {
		want(history+"a", "+1=9 +5=5 -30=70 +100=100")
		want(history+"a --limit 1", "+1=9")
		want(history+"a --op put --limit 4", "+1=9 +5=5 -30=70")
		want(history+"c", "+340282366920938463463374607431768211455="+largest+" ?="+smallest)
		d.WantOutput(history+"a --json", `"amount":"-30","balance":"70"}`)
	}
	want("scribe history a --limit 1 --verifier-key key --inclusion-only", "?=9")

	const evidence = "rm -f e.json; scribe evidence --end c -o e.json "
	const verify = "; scribe verify --proof e.json --verifier-key key"
	want(evidence+"--history"+verify, "+100=100 +1=1 -30=70 +5=5 +1=9")
	want(evidence+"--history --from-time 2020-01-01"+verify, "?=100 ?=1 -30=70 +5=5 +1=9")
	want(evidence+verify, "?=9 ?=1")
	want(evidence+"--history --no-values"+verify, "")

	k := e2e.Protect(t, d.Process)
	k.Add("audit", "--role", "auditor")
	for _, history := range []string{"scribe history ", "scribe history --verifier-key key "} {
		want(history+"a --access-key-file "+k.File("audit"), "")
	}
}

func TestImportDropsCommitments(t *testing.T) {
	t.Parallel()
	d := e2e.NewWorkspace(t)
	d.WantOutput("scribe checkpoint --verifier-key >key; scribe add a 5 --verifier-key key; scribe range --json | tee list.ndjson", "kind=balance;request=")
	d.WantOutput("scribe export --prefix a --partial-prefix", `"application/json;kind=balance"`)
	d.WantOutput("scribe import list.ndjson", "1 unchanged")
	d.WantOutput("scribe history a --json --values >history.ndjson; scribe import history.ndjson", "1 unchanged")
	d.WantOutput(`echo '{"seq":1,"key":"a","value":"1","amount":5}' >own.ndjson; scribe import own.ndjson || true`, `has the field "amount"`)
	d.WantOutput("scribe import list.ndjson --prefix copy/; scribe get copy/a --json", `"application/json;kind=balance"`)
}
