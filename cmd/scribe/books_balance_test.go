package main

import (
	"encoding/json"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// newCardBook returns a marketplace in which 130 were posted: a top-up of 100, and captures of 10 and 20. A hold
// of 80 was voided, and the overdue hold t/fuel has 15 left.
func newCardBook(t *testing.T) *marketplace {
	m := newMarketplace(t)
	m.rules.Accounts = append(m.rules.Accounts, client.AccountLine{Prefix: "w/bank/", Min: "none"})
	m.setRules()
	m.cli.mustRun("pay", "t/top-up", "w/bank/eur", "w/ann/eur", "100")

	m.reserve("t/void", 80, time.Second)
	m.cli.mustRun("holds", "void", "t/void")
	m.reserve("t/hotel", 50, time.Second)
	m.capture("t/hotel", 20)

	m.reserve("t/fuel", 20, time.Second)
	_, err := m.c.Increase(t.Context(), "t/fuel", "more", big.NewInt(5))
	testkit.NoError(t, err)
	m.capturePart("t/fuel", "first", 10)
	return m
}

func (m *marketplace) capturePart(key, step string, amount int64) {
	_, err := m.c.Capture(m.t.Context(), client.Transfer{Key: key, Hold: &client.HoldStep{Step: step},
		Adds: []client.TransferAdd{{Key: "w/shop/eur", Amount: big.NewInt(amount)}}})
	testkit.NoError(m.t, err)
}

func TestTrialBalanceCountsPostedTurnover(t *testing.T) {
	m := newCardBook(t)
	m.check("books", exitOK, "CLOSING AVAILABLE HELD UNIT ACCOUNT 1000 -30 100 0 1070 1055 15 EUR w/ann/eur 0 -100 0",
		"1000 -30 130 0 1100 1085 15 EUR subtotal of 2 accounts under w/ 0 -100 0 0 -100 -100 0 EUR subtotal of 1 account under w/bank/",
		"1000 -130 130 0 1000 985 15 EUR total of 3 accounts", "t/fuel: its hold of 15 on w/ann/eur is overdue")
	m.check("books --csv --posted", exitOK, "closing,available,held account,w/ann/eur,EUR,1000,-30,100,0,1070,1055,15 account,w/bank/eur",
		"subtotal,w/bank/,EUR,0,-100,0,0,-100,-100,0 total,,EUR,1000,-130,130,0,1000,985,15")
	m.check("books --csv", exitOK, "account,w/ann/eur,EUR,1000,-155,210,0,1055,1055,15,1070,-30,100 account,w/ann/eur+held,EUR,0,-140,155,")
	m.check("books --json", exitOK, `"posted":"1000","posted_debits":"-130","posted_credits":"130","accounts":3}`)

	// The tally of t/fuel is a balance among the records.
	m.check("books --accounts w/ --accounts t/ --records t/", exitFailure, "w/ann/eur: it changes by +1000", "1 finding;",
		"0 -130 130 1000 1000 total of 3 accounts")

	m.capturePart("t/fuel", "rest", 15)
	if stderr := m.check("books", exitOK, "OK: "); strings.Contains(stderr, "overdue") {
		t.Errorf("a hold without money is overdue: %s", stderr)
	}
}

func TestLinesOfATrialBalanceAddUp(t *testing.T) {
	m := newCardBook(t)
	for flags, wantSubtotals := range map[string]int{"--json": 0, "--json --posted": 2} {
		sums, counts := make(map[string][5]int64), make(map[string]int)
		for line := range strings.Lines(m.cli.mustRun(strings.Fields("books " + flags + m.trust)...)) {
			var l struct {
				Kind                                     string
				Opening, Debits, Credits, Other, Closing int64 `json:",string"`
			}
			testkit.NoError(t, json.Unmarshal([]byte(line), &l))
			if l.Opening+l.Debits+l.Credits+l.Other != l.Closing {
				t.Errorf("%s: the line does not add up: %s", flags, line)
			}
			s := sums[l.Kind]
			sums[l.Kind] = [5]int64{s[0] + l.Opening, s[1] + l.Debits, s[2] + l.Credits, s[3] + l.Other, s[4] + l.Closing}
			counts[l.Kind]++
		}

		subtotalsAgree := counts["subtotal"] == wantSubtotals && (wantSubtotals == 0 || sums["subtotal"] == sums["unit"])
		if sums["account"] != sums["unit"] || !subtotalsAgree {
			t.Errorf("%s: the lines %v have the sums %v", flags, counts, sums)
		}
	}
}

func TestTrialBalanceKeepsScalesApart(t *testing.T) {
	m := newCardBook(t)
	past := " --to-time " + m.now()
	m.rules.Accounts[0].Scale = new(2)
	m.setRules()
	m.check("books"+past, exitOK, "10.00 -0.30 1.00 0.00 10.70 10.55 0.15 EUR w/ann/eur")
	m.check("books", exitOK, "its hold of 0.15 EUR on")

	m.rules = client.AccountRules{Records: "fx/t/", Accounts: []client.AccountLine{{Prefix: "fx/a/", Unit: "EUR", Scale: new(4)}}}
	m.setRules()
	m.cli.mustRun("pay", "fx/t/1", "fx/a/bank", "fx/a/ann", "12500")
	m.check("books", exitOK, "-1.30 1.30 0.00 10.00 9.85 0.15 EUR total of 3 accounts 0.0000 -1.2500 1.2500")
	m.check("books --csv --posted", exitOK, "held,scale account", "total,,EUR,1000,-130,130,0,1000,985,15,2", "total,,EUR,0,-12500,12500,0,0,0,0,4")
	m.check("books --json", exitOK, `{"kind":"unit","unit":"EUR","scale":2,"opening":"1000"`, `{"kind":"unit","unit":"EUR","scale":4,`)

	workbook := filepath.Join(t.TempDir(), "books.xlsx")
	m.check("books -o "+workbook, exitOK, "OK: ")
	m.cli.mustRun("import", workbook, "--key", "rows/{kind}/{closing}/{debits}", "--numbers", "stored")
	m.cli.mustRun("get", "rows/account/10.7/-0.3")
	m.cli.mustRun("get", "rows/subtotal/0/-1.25")
}

// Many books share one list, which also has entries that the reader must not need.
func TestManyBooksAmongOtherEntries(t *testing.T) {
	m := newMarketplace(t)
	m.cli.mustRun("index", "add", "by-name", "--prefix", "docs/", "--field", "name")
	m.cli.mustRun("put", "docs/1", `{"name":"ann"}`)
	m.cli.mustRun("put", "people/bob", "secret", "--subject", "bob")
	m.cli.mustRun("erase", "bob", "--yes")

	dir := t.TempDir()
	for _, role := range []string{"admin", "confirmer", "writer"} {
		m.cli.mustRun("key", "add", role, "--role", role, "--to", filepath.Join(dir, role))
		m.cli.env[keyFromEnv] = filepath.Join(dir, "admin")
	}
	for _, name := range strings.Fields("a b c d e") {
		rules := fmt.Sprintf(`{"records":"%s/t/","accounts":[{"prefix":"%[1]s/w/","unit":"EUR"}]}`, name)
		file := filepath.Join(dir, "rules.json")
		testkit.NoError(t, os.WriteFile(file, []byte(rules), 0o600))
		m.cli.mustRun("accounts", "set", file)
		m.cli.mustRun("pay", name+"/t/1", name+"/w/bank", name+"/w/ann", "5")
		m.cli.mustRun("seal")
	}

	m.cli.env[keyFromEnv] = filepath.Join(dir, "confirmer")
	m.check("books", exitOK, "1000 -25 25 0 1000 EUR total of 11 accounts and 5 transfers", "OK: ")
	m.cli.env[keyFromEnv] = filepath.Join(dir, "writer")
	m.cli.mustRun(strings.Fields("holds expire --state " + filepath.Join(dir, "state") + m.trust)...)
}
