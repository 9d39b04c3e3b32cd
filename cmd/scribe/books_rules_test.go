package main

import (
	"fmt"
	"math/big"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A marketplace is a ledger whose clock is a minute behind, with a book of euros and dollars.
type marketplace struct {
	t     *testing.T
	c     *client.Client
	cli   *testCLI
	rules client.AccountRules
	trust string // the flag with the verifier key
}

// newMarketplace starts with 1000 euros that were put into Ann's account before the rules.
func newMarketplace(t *testing.T) *marketplace {
	server := nodetest.Start(t, nodetest.ServerOptions{KeyStore: objstore.NewMem(objstore.MemOptions{}),
		EditOptions: func(o *node.Options, _ *httpapi.Options) {
			o.Signing.Unpaced = true
			o.Wall = func() time.Time { return time.Now().Add(-time.Minute) }
		}})
	testkit.NoError(t, server.Node.ConfirmUpgrade(t.Context()))
	_, cli := newTestCLI(t)
	cli.env[endpointEnv], cli.warns = server.URL, true

	cli.mustRun("put", "w/ann/eur", "1000")
	m := &marketplace{t: t, c: server.Client, cli: cli, rules: client.AccountRules{Records: "t/", Accounts: []client.AccountLine{
		{Prefix: "w/", Suffix: "/eur", Unit: "EUR"}, {Prefix: "w/", Suffix: "/usd", Unit: "USD"}}}}
	m.setRules()
	m.trust = " --verifier-key " + strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))
	return m
}

func (m *marketplace) setRules() {
	_, err := m.c.SetAccountRules(m.t.Context(), m.rules)
	testkit.NoError(m.t, err)
}

func (m *marketplace) reserve(key string, amount int64, timeout time.Duration) {
	_, err := m.c.Reserve(m.t.Context(), client.Reservation{Key: key, Timeout: timeout,
		Debit: client.TransferAdd{Key: "w/ann/eur", Amount: big.NewInt(-amount)}})
	testkit.NoError(m.t, err)
}

// capture pays the shop with a record that is too large for a proof.
func (m *marketplace) capture(key string, amount int64) {
	_, err := m.c.Capture(m.t.Context(), client.Transfer{Key: key, Data: strings.Repeat("x", 40<<10),
		Adds: []client.TransferAdd{{Key: "w/shop/eur", Amount: big.NewInt(amount)}}})
	testkit.NoError(m.t, err)
}

// now returns a time after all entries so far, and before all later ones.
func (m *marketplace) now() string {
	r, err := m.c.Put(m.t.Context(), "mark", nil, client.PutOptions{})
	testkit.NoError(m.t, err)
	return r.Time.Format(time.RFC3339Nano)
}

func (m *marketplace) check(command string, status int, texts ...string) (stderr string) {
	m.t.Helper()
	return checkReport(m.cli, command+m.trust, status, texts...)
}

func TestBooksReadTheRules(t *testing.T) {
	m := newMarketplace(t)
	const largest = "170141183460469231731687303715884105727"
	m.cli.mustRun("pay", "t/1", "w/bank/usd", "w/ann/usd", largest)
	m.cli.mustRun("pay", "t/2", "w/fed/usd", "w/bob/usd", largest)
	m.reserve("t/late", 50, time.Second)
	m.reserve("t/paid", 30, time.Second)
	m.reserve("t/fresh", 7, 24*time.Hour)
	from := " --from-time " + m.now()
	m.capture("t/paid", 20)

	// An account that a change adds has an opening balance too.
	m.cli.mustRun("put", "gold/ann", "3")
	m.rules.Accounts = append(m.rules.Accounts, client.AccountLine{Prefix: "gold/", Unit: "XAU"})
	m.setRules()

	const twice = "340282366920938463463374607431768211454"
	const overdue = "t/late: its hold of 50 on w/ann/eur is overdue"
	const earlier = "holds from before the period are still open on 1 account, such as 57 on w/ann/eur"
	for command, warning := range map[string]string{"books": overdue, "books --records t/": overdue, "books" + from: earlier} {
		stderr := m.check(command, exitOK, "1000 -20 0 0 980 923 57 EUR w/ann/eur", "1000 943 57 EUR total of 2 accounts",
			"3 0 0 0 3 3 0 XAU gold/ann", "OK: ", warning)
		if strings.Count(stderr, "warning") != 1 {
			t.Errorf("%s: only one hold is overdue:\n%s", command, stderr)
		}
	}
	m.check("books --csv", exitOK, "kind,key,unit,opening,debits,credits,other,closing,available,held,posted,posted_debits,posted_credits account,",
		"account,w/ann/eur,EUR,1000,-87,10,0,923,923,57,980", "total,,USD,0,-"+twice+","+twice+",0,0,0,0,0")
	m.check("books --json", exitOK, `{"kind":"unit","unit":"EUR","opening":"1000"`, `{"kind":"total","accounts":7,"transfers":6`)
	m.check("books --records other/", exitUsage, "no book has account rules")
	m.check("books --accounts w/", exitUsage, "requires --records")
	m.check("books -o books.json", exitUsage, ".csv")
}

func TestBooksFailAcrossADrop(t *testing.T) {
	m := newMarketplace(t)
	m.cli.mustRun("pay", "t/1", "w/ann/eur", "w/shop/eur", "5")
	before := m.now()
	testkit.NoError(t, m.c.DropAccountRules(t.Context(), "t/"))
	m.check("books", exitFailure, "dropped t/+rules")
	m.check("books --records t/", exitFailure, "dropped t/+rules")

	after := m.now()
	m.check("books --from-time "+after, exitUsage, "no book has account rules")
	m.cli.mustRun("add", "w/ann/eur", "1")
	m.setRules()
	m.check("books", exitFailure, "dropped t/+rules")
	m.check("books --to-time "+before, exitOK, "1000 -5 0 0 995 EUR w/ann/eur")
	m.check("books --from-time "+after, exitOK, "996 0 0 0 996 EUR w/ann/eur")
}

func TestNewRulesAfterADropDoNotJudgeEarlierTransfers(t *testing.T) {
	m := newMarketplace(t)
	m.cli.mustRun("pay", "t/1", "w/ann/eur", "w/shop/eur", "5")
	testkit.NoError(t, m.c.DropAccountRules(t.Context(), "t/"))
	m.rules.Accounts = []client.AccountLine{{Prefix: "w/ann/", Unit: "EUR"}}
	m.setRules()

	rules, err := m.c.Get(t.Context(), "t/+rules", client.GetOptions{})
	testkit.NoError(t, err)
	m.check(fmt.Sprint("books --accept ", rules.Seq-1), exitOK, "dropped t/+rules", "995 0 0 0 995 EUR w/ann/eur")
}

func TestAnAuditorNeedsNoPersonalData(t *testing.T) {
	m := newMarketplace(t)
	m.cli.mustRun("index", "add", "by-outcome", "--prefix", "t/", "--field", "outcome")
	for _, person := range []string{"ann", "bob"} {
		m.cli.mustRun("pay", "t/"+person, "w/ann/eur", "w/shop/eur", "70", "--data", `{"card":"4242"}`, "--subject", person)
		m.cli.mustRun("seal")
	}
	m.reserve("t/hold", 30, 24*time.Hour)

	dir := t.TempDir()
	audit := "audit --state " + filepath.Join(dir, "audit.state")
	m.check(audit, exitOK, "compared with the rules in t/+rules", "all holds")
	m.capture("t/hold", 20)
	m.cli.mustRun("erase", "bob", "--yes")
	m.cli.mustRun("compact")
	backup := filepath.Join(dir, "backup")
	m.cli.mustRun("backup", backup)

	admin, confirmer := filepath.Join(dir, "admin.key"), filepath.Join(dir, "confirmer.key")
	m.cli.mustRun("key", "add", "root", "--role", "admin", "--to", admin)
	m.cli.env[keyFromEnv] = admin
	m.cli.mustRun("key", "add", "auditor", "--role", "confirmer", "--to", confirmer)
	m.cli.env[keyFromEnv] = confirmer

	for _, source := range []string{"", " --bucket " + backup} {
		m.check("books"+source, exitOK, "840 840 0 EUR w/ann/eur", "4 transfers", "OK: ")
		m.check("audit"+source, exitOK, "compared with the rules in t/+rules")
	}
	m.check(audit, exitOK, "entries were audited", "compared with the rules in t/+rules")
	m.check("audit --no-values", exitOK, "account rules, which were not checked")
}

func TestStatementShowsHolds(t *testing.T) {
	m := newMarketplace(t)
	m.reserve("t/order", 50, time.Hour)
	from := " --from-time " + m.now()
	m.reserve("t/other", 7, time.Hour)
	m.capture("t/order", 20)
	_, err := m.c.Void(t.Context(), "t/other")
	testkit.NoError(t, err)

	m.check("statement w/ann/eur --entries"+from, exitOK, "AMOUNT AVAILABLE HELD POSTED", "- - 950 50 1000 - - change",
		"-7 943 57 1000 - t/other reserve", "30 973 7 980 - t/order+close capture to w/shop/eur", "7 980 0 980 - t/other+close void")
	m.check("statement w/ann/eur --csv", exitOK, "writer,held,posted,hold,payees opening,,,,0,,,0,0,,",
		",30,973,t/order+close,,7,980,capture,w/shop/eur")
	m.check("statement w/shop/eur --json", exitOK, `"amount":"20","balance":"20","transfer":"t/order+close","hold":"capture"}`)
}

func TestStatementAsEvidence(t *testing.T) {
	m := newMarketplace(t)
	m.cli.mustRun("pay", "t/1", "w/ann/eur", "w/shop/eur", "1")
	m.cli.mustRun("pay", "t/2", "w/ann/eur", "w/shop/eur", "2")
	from := " --from-time " + m.now()
	m.cli.mustRun("pay", "t/3", "w/ann/eur", "w/shop/eur", "137")

	file := filepath.Join(t.TempDir(), "statement.html")
	m.check("statement w/ann/eur -o "+file+from, exitOK, "wrote 2 records")
	m.check("verify --proof "+file, exitOK, "balance 997", "amount -137 balance 860", "verified")

	m.reserve("t/4", 50, time.Hour)
	m.check("statement w/ann/eur -o "+file+from, exitOK, "wrote 4 records")
	m.check("verify --proof "+file, exitOK, "amount -137 balance 860", "amount -50 balance 810", "w/ann/eur+held amount ? balance 50")

	// A later period goes back to the hold only while that is open.
	m.cli.mustRun("pay", "t/busy-1", "w/ann/eur", "w/shop/eur", "1")
	m.check("statement w/ann/eur -o "+file+" --from-time "+m.now(), exitOK, "wrote 3 records")
	m.cli.mustRun("holds", "void", "t/4")
	m.cli.mustRun("pay", "t/busy-2", "w/ann/eur", "w/shop/eur", "1")
	m.check("statement w/ann/eur -o "+file+" --from-time "+m.now(), exitOK, "wrote 1 record")

	// Another account sorts between the account and its held amount.
	m.cli.mustRun("pay", "t/5", "w/ann/eur", "w/ann/eur smith/eur", "1")
	for _, name := range []string{file, filepath.Join(filepath.Dir(file), "statement.json")} {
		held := strings.Replace(name, "statement.", "statement-held.", 1)
		m.check("statement w/ann/eur -o "+name+from, exitOK, "that amount is in "+held, "wrote 7 records", "wrote 2 records")
		m.check("verify --proof "+name, exitOK, "amount -1 balance 857", "verified")
		m.check("verify --proof "+held, exitOK, "amount -50 balance 0", "verified")
		for _, written := range []string{name, held} {
			if out := m.cli.mustRun(strings.Fields("verify --proof " + written + m.trust)...); strings.Contains(out, "smith") {
				t.Errorf("%s reveals the other account: %s", written, out)
			}
		}
	}
	for _, period := range []string{"", from} {
		out := m.cli.mustRun(strings.Fields("statement w/ann/eur -o " + file + period + m.trust)...)
		if periods := regexp.MustCompile(`(?m)^period .*`).FindAllString(out, -1); len(periods) != 2 || periods[0] != periods[1] {
			t.Errorf("the two files have the periods %q", periods)
		}
	}
	m.check("statement w/ann/eur -o -"+from, exitFailure, "needs two files")
	m.check("statement w/ann/eur --posted -o "+file, exitUsage, "omit --posted")
}

func TestStatementHasFormsForExcel(t *testing.T) {
	m := newMarketplace(t)
	m.cli.mustRun("pay", "t/März", "w/ann/eur", "w/shop/eur", "400")
	m.check("statement w/ann/eur --csv --bom --separator ;", exitOK, "\ufeffkind;time;", ";-400;600;t/März;")

	workbook := filepath.Join(t.TempDir(), "statement.xlsx")
	m.cli.mustRun("statement", "w/ann/eur", "-o", workbook)
	m.cli.mustRun("import", workbook, "--key", "rows/{kind}/{balance}")
	if row := m.cli.mustRun("get", "rows/change/600"); !strings.Contains(row, "t/März") {
		t.Errorf("the workbook has the row %s", row)
	}

	m.check("statement w/ann/eur --bom -o "+workbook, exitUsage, "require --csv")
	m.check("statement w/ann/eur --csv -o "+workbook, exitUsage, "another format")
	m.check("statement w/ann/eur --csv -o statement.html", exitUsage, "another format")
	m.check("statement w/ann/eur --csv --json", exitUsage, "either")
	m.check("statement w/ann/eur --auditor auditor.pub", exitUsage, "requires evidence")
	m.check("statement w/ann/eur -o statement.pdf", exitUsage, "name the output")
}
