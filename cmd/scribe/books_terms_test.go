package main

import (
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// freezeAnn gives Ann an overdraft, pays 30 euros, and freezes her account.
func (m *marketplace) freezeAnn() {
	_, err := m.c.LimitAccount(m.t.Context(), "w/ann/eur", client.AccountLimits{Min: "-50"})
	testkit.NoError(m.t, err)
	_, err = payFromAnn(m.t, m.c, "t/paid")
	testkit.NoError(m.t, err)
	_, err = m.c.FreezeAccount(m.t.Context(), "w/ann/eur")
	testkit.NoError(m.t, err)
}

func payFromAnn(t *testing.T, c *client.Client, key string) (client.TransferResult, error) {
	return c.SubmitTransfer(t.Context(), client.Transfer{Key: key, Adds: []client.TransferAdd{
		{Key: "w/ann/eur", Amount: big.NewInt(-30)}, {Key: "w/shop/eur", Amount: big.NewInt(30)}}})
}

func wantFrozen(t *testing.T, c *client.Client) {
	t.Helper()
	r, err := payFromAnn(t, c, "t/frozen")
	if err != nil || r.Reason.Code != client.CodeAccountFrozen {
		t.Errorf("a payment from the frozen account gives %+v, %v", r, err)
	}
}

func TestReportsAcceptTerms(t *testing.T) {
	m := newMarketplace(t)
	m.freezeAnn()
	wantFrozen(t, m.c)

	m.check("books", exitOK, "OK: ", "w/ann/eur")
	m.check("statement w/ann/eur", exitOK, "1000 1000", "-30 970 t/paid w/shop/eur", "closing - - 970")
	m.check("statement w/ann/eur --entries", exitOK, "0 1000", "-30 970 - t/paid", "0 970")
	m.check("audit --state "+filepath.Join(t.TempDir(), "state"), exitOK, "all holds")
}

func TestAuditNamesADrop(t *testing.T) {
	m := newMarketplace(t)
	audit := "audit --state " + filepath.Join(t.TempDir(), "state")
	testkit.NoError(t, m.c.DropAccountRules(t.Context(), "t/"))
	m.check(audit, exitOK, "unchecked since entry", "the book t/ was dropped")

	m.setRules()
	m.check(audit, exitOK, "unchecked entries", "the book t/ was dropped")
	m.check(audit+" --json", exitOK, `"unchecked":[{"kind":"dropped","records":"t/","first_seq":`, `"last_seq":`)
}

func TestExportAndImportKeepTerms(t *testing.T) {
	m, dir := newMarketplace(t), t.TempDir()
	m.freezeAnn()

	c, cli := newNodeCLI(t)
	cli.warns = true
	for _, name := range []string{"a.ndjson", "a.json", "a.csv", "a.tsv", "a.xlsx", "a.csv.gz"} {
		file := filepath.Join(dir, name)
		m.cli.mustRun("export", "w/", "-o", file)
		cli.mustRun("import", file, "--prefix", name+"/")
		v, err := c.Get(t.Context(), name+"/w/ann/eur", client.GetOptions{})
		testkit.NoError(t, err)
		if got := client.TermsOf(v.ContentType); string(v.Data) != "970" || got != (client.AccountTerms{Min: "-50", State: client.AccountFrozen}) {
			t.Errorf("%s has the balance %s with %+v", name, v.Data, got)
		}
	}

	// The other forms have no content type.
	checkReport(m.cli, "export w/ --dir "+filepath.Join(dir, "files"), exitFailure, "cannot hold the account's terms", "1 of 2 keys")
	checkReport(m.cli, "export w/ --key-column key -o "+filepath.Join(dir, "rows.csv"), exitFailure, "is not a JSON object")

	other := newMarketplace(t)
	testkit.NoError(t, other.c.DropAccountRules(t.Context(), "t/"))
	other.cli.mustRun("import", filepath.Join(dir, "a.csv"))
	bare := filepath.Join(dir, "bare.csv")
	testkit.NoError(t, os.WriteFile(bare, []byte("key,value\nw/ann/eur,5\n"), 0o600))
	checkReport(other.cli, "import "+bare, exitFailure, "nothing was written", "would remove the terms")

	other.setRules()
	wantFrozen(t, other.c)
	other.check("audit --state "+filepath.Join(dir, "state"), exitOK, "all holds")
}

func TestDoctorNotesABookWithoutDecidedBy(t *testing.T) {
	m := newMarketplace(t)
	const notice = "the book old/ has no decided_by"
	declare := func(fields string) {
		rules := `{"records":"old/",` + fields + `"accounts":[{"prefix":"v/","unit":"EUR"}]}`
		request, err := http.NewRequest(http.MethodPut, m.cli.env[endpointEnv]+"/v1/accounts", strings.NewReader(rules))
		testkit.NoError(t, err)
		response, err := http.DefaultClient.Do(request)
		testkit.NoError(t, err)
		testkit.NoError(t, response.Body.Close())
	}
	statusBefore, _, _ := m.cli.run("doctor")

	declare("")
	if status, out, _ := m.cli.run("doctor"); status != statusBefore || !strings.Contains(out, notice) || strings.Contains(out, "book t/") {
		t.Errorf("before the conversion, doctor exits with %d:\n%s", status, out)
	}
	declare(`"decided_by":"node",`)
	if _, out, _ := m.cli.run("doctor"); strings.Contains(out, notice) {
		t.Errorf("after the conversion, doctor prints:\n%s", out)
	}
}

func TestReconcileListsLostTerms(t *testing.T) {
	for status, want := range map[reconcile.TermsStatus]string{
		reconcile.TermsRestored:   ": restored",
		reconcile.TermsRepeated:   "because it was repeated",
		reconcile.TermsPending:    "--append restores it",
		reconcile.TermsNeedsRules: "repeat the lost rules",
		reconcile.TermsConflict:   "repeat it with: scribe accounts freeze 'w/a b' && scribe accounts limit 'w/a b' --min=-5 --max=rules",
	} {
		change := &reconcile.TermsChange{Status: status, Request: terms.Request{Min: "-5", Max: terms.Inherited, State: "frozen"}}
		rows := []*reconcile.Row{{Origin: reconcile.Origin{KeyText: "w/a b"}, Terms: change}}

		var out strings.Builder
		cmd := &reconcileCmd{choice: reconcile.Unchanged, skipped: reconcile.Counts{}, out: &printer{stdout: &out}}
		testkit.NoError(t, cmd.printTermsChanges(rows))
		cmd.countSkipped(nil, rows)
		isDone := status == reconcile.TermsRestored || status == reconcile.TermsRepeated
		if !strings.Contains(out.String(), want) || (cmd.skippedError() == nil) != isDone {
			t.Errorf("%s gives %v, and prints %s", status, cmd.skippedError(), &out)
		}
	}
}
