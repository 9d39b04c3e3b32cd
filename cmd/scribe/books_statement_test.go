package main

import (
	"archive/zip"
	"io/fs"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// newCardHolder gives euros a scale. Ann has paid for a coffee and a parcel, and has two open holds.
func newCardHolder(t *testing.T) *marketplace {
	m := newMarketplace(t)
	m.rules.Accounts[0].Scale = new(2)
	m.setRules()

	m.cli.mustRun("holds", "reserve", "t/coffee", "w/ann/eur", "200", "--for", "1h", "--data", `"Café Rosa"`)
	m.cli.mustRun("holds", "capture", "t/coffee", "w/shop/eur", "150")
	m.cli.mustRun("holds", "reserve", "t/order", "w/ann/eur", "300", "--for", "1h", "--data", `{"order": 7}`)
	m.post(`{"key":"t/order","hold":{"action":"increase","step":"tip","amount":25}}`)
	m.post(`{"key":"t/order","hold":{"action":"capture","step":"a"},"adds":[{"key":"w/shop/eur","amount":100}],"data":"\u001b[2J` +
		strings.Repeat("x", 40<<10) + `"}`)
	m.reserve("t/fuel", 5, time.Hour)
	return m
}

func (m *marketplace) post(transfer string) {
	response, err := http.Post(m.cli.env[endpointEnv]+"/v1/transfers", "application/json", strings.NewReader(transfer))
	testkit.NoError(m.t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		m.t.Fatalf("%.100s: %s", transfer, response.Status)
	}
}

func TestStatementShowsWhatWasPosted(t *testing.T) {
	m := newCardHolder(t)
	m.check("statement w/ann/eur", exitOK, "opening - - 0.00 EUR", "10.00 EUR 10.00 EUR - - posted",
		"-1.50 EUR 8.50 EUR t/coffee+close w/shop/eur Café Rosa", `-1.00 EUR 7.50 EUR t/order+step/a w/shop/eur "\x1b[2Jxx`,
		`xx…" closing - - 7.50 EUR pending`, `-2.25 EUR - t/order - {"order":7} pending`,
		"-0.05 EUR - t/fuel - held - -2.30 EUR - available - - 5.20 EUR")
	m.check("statement w/ann/eur --posted --json", exitOK,
		`"amount":"-150","balance":"850","transfer":"t/coffee+close","hold":"t/coffee","accounts":["w/shop/eur"],"data":"Café Rosa"}`,
		`{"kind":"closing","balance":"750","held":"230","available":"520","completeness":"proven"} {"kind":"pending"`,
		`"held":"225","hold":"t/order","deadline":"`, `"data":{"order":7}}`)
	m.check("statement w/ann/eur --posted --csv", exitOK, "kind,time,seq,amount,balance,transfer,writer,held,available,hold,deadline,accounts,data,",
		",-150,850,t/coffee+close,,,,t/coffee,,w/shop/eur,Café Rosa,", "closing,,,,750,,,230,520,")
	m.check("statement w/ann/eur --posted --entries", exitUsage, "either")

	m.check("statement w/ann/eur --entries", exitOK, "-0.25 EUR 5.25 EUR 3.25 EUR 8.50 EUR - t/order+step/tip increase",
		"0.00 EUR 5.25 EUR 2.25 EUR 7.50 EUR - t/order+step/a capture to w/shop/eur")
	m.check("statement w/ann/eur --json", exitOK, `"amount":"50","balance":"850","held":"0","posted":"850","transfer":"t/coffee+close"`)
	m.check("statement w/shop/eur --json", exitOK, `"amount":"100","balance":"250","transfer":"t/order+step/a","hold":"capture"}`)

	// A period that ends before a capture has its hold as pending.
	to := " --to-time " + m.now()
	m.cli.mustRun("holds", "capture", "t/fuel", "w/shop/eur", "5")
	m.check("statement w/ann/eur"+to, exitOK, "-0.05 EUR - t/fuel", "available - - 5.20 EUR")
	m.check("statement w/ann/eur --from-time"+strings.TrimPrefix(to, " --to-time"), exitOK, "- 7.50 EUR posted", "closing - - 7.45 EUR")
}

func TestStatementOfAKeyThatCannotReadRecords(t *testing.T) {
	m := newCardHolder(t)
	admin, narrow := filepath.Join(t.TempDir(), "admin.key"), filepath.Join(t.TempDir(), "ann.key")
	m.cli.mustRun("key", "add", "root", "--role", "admin", "--to", admin)
	m.cli.env[keyFromEnv] = admin
	m.cli.mustRun("key", "add", "ann", "--role", "reader", "--prefix", "w/ann/", "--to", narrow)
	m.cli.env[keyFromEnv] = narrow

	m.check("statement w/ann/eur", exitOK, "-1.50 EUR 8.50 EUR - - posted", "closing - - 7.50 EUR held - -2.30 EUR - available - - 5.20 EUR",
		"warning: the open holds cannot be listed")
	m.check("holds list w/ann/eur", exitFailure, "may read the book's records")
}

func TestStatementHasNumbersInAWorkbook(t *testing.T) {
	m := newCardHolder(t)
	name := filepath.Join(t.TempDir(), "statement.xlsx")
	for view, number := range map[string]string{"--posted": "<v>-1.5</v>", "--entries": "<v>0.5</v>"} {
		m.check("statement w/ann/eur -o "+name+" "+view, exitOK, "")
		workbook, err := zip.OpenReader(name)
		testkit.NoError(t, err)
		sheet, err := fs.ReadFile(workbook, "xl/worksheets/sheet1.xml")
		testkit.NoError(t, err)
		testkit.NoError(t, workbook.Close())
		if !strings.Contains(string(sheet), number) || !strings.Contains(string(sheet), ">EUR<") {
			t.Errorf("%s: the sheet lacks %s or its unit: %.3000s", view, number, sheet)
		}
	}
}

func TestDeepestDataDoesNotFailAStatement(t *testing.T) {
	m := newMarketplace(t)
	m.post(`{"key":"t/1","adds":[{"key":"w/bank/eur","amount":-1},{"key":"w/ann/eur","amount":1}],"data":` +
		strings.Repeat("[", 10_000) + strings.Repeat("]", 10_000) + "}")
	m.check("statement w/ann/eur --posted --json", exitOK, `"accounts":["w/bank/eur"],"data_unavailable":true}`)
}

func TestHoldsList(t *testing.T) {
	m := newCardHolder(t)
	m.check("holds list w/ann/eur", exitOK, "AMOUNT HOLD DATA", "Z 0.05 EUR t/fuel 2", `Z 2.25 EUR t/order {"order":7}`)
	m.check("holds list w/ann/eur --json", exitOK, `{"key":"t/fuel","amount":"5","seq":`, `"data":{"order":7},"completeness":"proven"}`)
	for _, account := range []string{"w/shop/eur", "w/nobody/eur"} {
		if out := m.cli.mustRun("holds", "list", account, "--json"); out != "" {
			t.Errorf("%s has the holds %s", account, out)
		}
	}
}
