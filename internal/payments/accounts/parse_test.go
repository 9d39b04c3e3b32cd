package accounts

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const wallets = `{"records":"transfers/","accounts":[
 {"prefix":"wallets/","suffix":"/eur","unit":"EUR"},
 {"prefix":"wallets/","suffix":"/usd","unit":"USD"},
 {"prefix":"wallets/","min":0},
 {"prefix":"wallets/bank/","min":"none"},
 {"prefix":"wallets/bank/","suffix":"/usd","min":"-500"},
 {"prefix":"wallets/child/","max":"100"}]}`

func mustParse(t testing.TB, text string) *Book {
	t.Helper()
	b, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// wantViolation checks that err breaks rule and mentions a text, or that it is nil if rule is empty.
func wantViolation(t *testing.T, name string, err error, rule Rule, mentions string) {
	t.Helper()
	v, isViolation := errors.AsType[*Violation](err)
	switch {
	case rule == "" && err != nil:
		t.Errorf("%s: %v", name, err)
	case rule != "" && (!isViolation || v.Rule != rule || !strings.Contains(v.Error(), mentions)):
		t.Errorf("%s: got %v, want the rule %s and %q", name, err, rule, mentions)
	}
}

func withLines(lines string) string { return `{"records":"t/","accounts":[` + lines + `]}` }

func TestMostSpecificLineDecides(t *testing.T) {
	b := mustParse(t, wallets)
	for key, want := range map[string]Account{
		"wallets/ann/eur":        {Unit: "EUR", Min: "0"},
		"wallets/bank/eur":       {Unit: "EUR", Min: Unbounded},
		"wallets/bank/x/usd":     {Unit: "USD", Min: "-500"},
		"wallets/child/eur":      {Unit: "EUR", Min: "0", Max: "100"},
		"wallets/child/eur+held": {Unit: "EUR", Min: "0"},
		"wallets/bank/eur+held":  {Unit: "EUR", Min: "0"},
		"wallets/ann/gbp":        {Min: "0"},
		"other/ann/eur":          {},
	} {
		if got := b.Account(key); got != want {
			t.Errorf("%s is %+v, want %+v", key, got, want)
		}
	}
}

func TestInvalidDocumentsNameTheirFault(t *testing.T) {
	const eur = `{"prefix":"a/","unit":"EUR"}`
	for text, mentions := range map[string]string{
		``:                           "not valid JSON",
		`[]`:                         "must be a JSON object",
		`{"accounts":[` + eur + `]}`: `"records"`,
		`{"records":"t/"}`:           `"accounts" must have`,
		`{"records":"a","accounts":[` + eur + `]}`: "overlap the records",

		withLines(`{"prefix":"a/","unit":"EUR","minimum":0}`):          "/accounts/0/minimum is unknown",
		withLines(`{"prefix":"a/","unit":"EUR","min":0,"min":"none"}`): "duplicate",
		withLines(`{"prefix":"a/","unit":"EUR","min":"0.50"}`):         "/accounts/0/min must be",
		withLines(`{"prefix":"a/","unit":"EUR","min":null}`):           "/accounts/0/min must be",
		withLines(`{"prefix":"a/","unit":7}`):                          "/accounts/0/unit has the wrong type",
		withLines(`{"prefix":"a/","unit":"EUR "}`):                     "a unit is a word",
		withLines(`{"prefix":"a/","unit":"EUR","min":2,"max":1}`):      "above its maximum",
		withLines(`{"prefix":"a/","suffix":"+held","unit":"EUR"}`):     "takes its rules from its account",
		withLines(`{"unit":"EUR"}`):                                    `needs a "prefix"`,
		withLines(eur + `,{"prefix":"a/b"}`):                           "line 2 of",
		withLines(eur + `,{"prefix":"a/","min":0}`):                    "join them",
		withLines(eur + `,{"prefix":"a/b","suffix":"x","unit":"USD"}`): "EUR and USD",
		withLines(eur + `,{"prefix":"b/","min":0}`):                    `line 2 a "unit"`,
		withLines(strings.Repeat(eur+",", MaxLines) + eur):             "1 to 512 lines",
		withLines(eur) + strings.Repeat(" ", MaxDocumentBytes):         "the limit is",
	} {
		_, err := Parse([]byte(text))
		wantViolation(t, text[:min(len(text), 100)], err, RuleDocument, mentions)
	}
}

func TestChangeKeepsAccountsAndUnits(t *testing.T) {
	old := mustParse(t, withLines(`{"prefix":"a/","suffix":"/eur","unit":"EUR","min":0},{"prefix":"b/","unit":"USD"}`))
	for lines, rule := range map[string]Rule{
		`{"prefix":"a/","suffix":"/eur","unit":"EUR","max":5},{"prefix":"b/","unit":"USD"}`:      "",
		`{"prefix":"a","unit":"EUR"},{"prefix":"b/","unit":"USD"},{"prefix":"c/","unit":"GBP"}`:  "",
		`{"prefix":"a/","suffix":"/eur","unit":"EUR"}`:                                           RuleChange,
		`{"prefix":"a/","suffix":"/eur","unit":"EUR"},{"prefix":"b/x","unit":"USD"}`:             RuleChange,
		`{"prefix":"a/","suffix":"/eur","unit":"USD"},{"prefix":"b/","unit":"USD"}`:              RuleChange,
		`{"prefix":"a/","suffix":"/eur","unit":"EUR"},{"prefix":"b/","suffix":"x","unit":"USD"}`: RuleChange,
	} {
		wantViolation(t, lines, old.CheckChange(mustParse(t, withLines(lines))), rule, "drop the book")
	}
}

func TestBooksDoNotOverlap(t *testing.T) {
	first := mustParse(t, wallets)
	table, _ := new(Table).With(first)
	for text, rule := range map[string]Rule{
		`{"records":"transfers2/","accounts":[{"prefix":"wallets2/","unit":"P"}]}`: "",
		wallets: "", // replaces the first
		`{"records":"transfers/x/","accounts":[{"prefix":"p/","unit":"P"}]}`: RuleOverlap,
		`{"records":"t2/","accounts":[{"prefix":"wallet","unit":"P"}]}`:      RuleOverlap,
		`{"records":"wallets/t/","accounts":[{"prefix":"p/","unit":"P"}]}`:   RuleOverlap,
	} {
		_, err := table.With(mustParse(t, text))
		wantViolation(t, text, err, rule, `"transfers/"`)
	}

	for key, want := range map[string]*Book{"transfers/": first, "wallets/bank/x": first, "wallets": nil, "u": nil, "a": nil, "z": nil} {
		if got := table.Find(key); got != want {
			t.Errorf("the book of %q is %v, want %v", key, got, want)
		}
	}
	if table.Without("transfers/").Find("wallets/ann") != nil {
		t.Error("a dropped book still has its accounts")
	}
}

func TestTableSurvivesItsManifest(t *testing.T) {
	table, err := (*Table)(nil).After("transfers/+rules", []byte(wallets))
	if err != nil {
		t.Fatal(err)
	}
	dropped, _ := table.After("transfers/+rules", nil)

	for revision, want := range []*Table{nil, table, dropped} {
		got, err := DecodeTable(want.Encode())
		if err != nil || got.Revision() != uint64(revision) || !reflect.DeepEqual(got.Find("wallets/ann"), want.Find("wallets/ann")) {
			t.Errorf("revision %d is decoded as %+v, %v", revision, got, err)
		}
		if isRemembered := len(got.Dropped()) == 1; isRemembered != (want == dropped) {
			t.Errorf("revision %d has the dropped books %q", revision, got.Dropped())
		}
	}
}

func TestTableFitsInAManifest(t *testing.T) {
	var table *Table
	for i := 0; ; i++ {
		lines := make([]string, 100)
		for j := range lines {
			lines[j] = fmt.Sprintf(`{"prefix":"%d/%0500d","unit":"P"}`, i, j)
		}

		next, err := table.With(mustParse(t, fmt.Sprintf(`{"records":"t%d/","accounts":[%s]}`, i, strings.Join(lines, ","))))
		if err != nil {
			wantViolation(t, "one book too many", err, RuleDocument, "all books together")
			break
		}
		table = next
	}

	if size := len(table.Encode()); size > maxTableBytes || size < maxTableBytes-MaxDocumentBytes {
		t.Errorf("the largest table has %d bytes", size)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(wallets))
	f.Add([]byte(withLines(`{"prefix":"<\u00e9>","unit":"€","min":"+007","max":"none"}`)))
	f.Fuzz(func(t *testing.T, text []byte) {
		b, err := Parse(text)
		if err != nil {
			wantViolation(t, "an invalid document", err, RuleDocument, "")
			return
		}
		if again := mustParse(t, string(b.Encode())); !reflect.DeepEqual(again, b) || b.CheckChange(again) != nil {
			t.Fatalf("%+v is stored as %+v", b, again)
		}
	})
}
