package accounts

import (
	"fmt"
	"strings"
	"testing"
)

func TestNewLineThatBoundsNothingIsRejected(t *testing.T) {
	const euros, anyKey = `{"prefix":"w/","suffix":"/eur","unit":"EUR"},`, `{"prefix":"w/","unit":"EUR"},`
	for lines, want := range map[string]string{
		euros + `{"prefix":"w/x/","suffix":"/eur","min":0}`:                        `misses the account "w/x/eur"`,
		anyKey + `{"prefix":"w/x/","suffix":"/eur","max":5}`:                       `write the suffix as "eur"`,
		anyKey + `{"prefix":"w/x::","suffix":"::eur","min":0}`:                     `misses the account "w/x::eur"`,
		euros + `{"prefix":"w/x/eur","suffix":"/eur","min":0}`:                     `misses the account "w/x/eur"`,
		euros + `{"prefix":"w/","suffix":"/eur ","unit":"EUR"}`:                    "begins or ends with a blank",
		anyKey + `{"prefix":"w/","suffix":" eur","min":0}`:                         "begins or ends with a blank",
		`{"prefix":"w/x/","unit":"EUR"},{"prefix":"w/x/","suffix":"/eur","min":0}`: `misses the account "w/x/eur"`,
		`{"prefix":"w-","unit":"EUR"},{"prefix":"w-x/","suffix":"/eur","min":0}`:   `misses the account "w-x/eur"`,

		euros + `{"prefix":"w/x/","suffix":"eur","min":0}`:                          "",
		euros + `{"prefix":"w/","min":0},{"prefix":"w/x/","suffix":"/eur","min":0}`: "", // w/x/eur has that bound anyway
		`{"prefix":"w/","suffix":"/eur","unit":"EUR","min":0}`:                      "", // w/eur is no account
		anyKey + `{"prefix":"w/","suffix":"/savings","min":0}`:                      "", // the prefix names no owner
		anyKey + `{"prefix":"v/x/","suffix":"/usd","unit":"USD","min":0}`:           "", // v/x/usd is no account
	} {
		book := mustParse(t, withLines(lines))
		err := book.CheckNewLines(nil, true)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", lines, err, want)
		}
		if err := book.CheckNewLines(book, false); err != nil {
			t.Errorf("%s cannot be set again: %v", lines, err)
		}
	}
}

func TestLaterLineCannotUnboundAnAccount(t *testing.T) {
	const stored = `{"prefix":"w/x/","suffix":"/usd","unit":"USD","min":0}`
	earlier := mustParse(t, withLines(stored))

	wider := mustParse(t, withLines(stored+`,{"prefix":"w/","suffix":"/usd","unit":"USD"}`))
	if err := wider.CheckNewLines(earlier, true); !strings.Contains(fmt.Sprint(err), `misses the account "w/x/usd"`) {
		t.Errorf("a line that makes w/x/usd an account: %v", err)
	}

	other := mustParse(t, withLines(stored+`,{"prefix":"w/","suffix":"/eur","unit":"EUR"}`))
	if err := other.CheckNewLines(earlier, false); err != nil {
		t.Errorf("a line for another currency: %v", err)
	}
}
