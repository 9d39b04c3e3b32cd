package accounts

import (
	"fmt"
	"strings"
	"testing"
)

func TestNewLineThatBoundsNothingIsRejected(t *testing.T) {
	const euros, anyKey = `{"prefix":"w/","suffix":"/eur","unit":"EUR"},`, `{"prefix":"w/","unit":"EUR"},`
	for lines, want := range map[string]string{
		euros + `{"prefix":"w/x/","suffix":"/eur","min":0}`:     `misses the account "w/x/eur"`,
		anyKey + `{"prefix":"w/x/","suffix":"/eur","max":5}`:    `write the suffix as "eur"`,
		anyKey + `{"prefix":"w/x::","suffix":"::eur","min":0}`:  `misses the account "w/x::eur"`,
		euros + `{"prefix":"w/x/eur","suffix":"/eur","min":0}`:  `misses the account "w/x/eur"`,
		euros + `{"prefix":"w/","suffix":"/eur ","unit":"EUR"}`: "no new account can end in a blank",

		euros + `{"prefix":"w/x/","suffix":"eur","min":0}`:                          "",
		euros + `{"prefix":"w/","min":0},{"prefix":"w/x/","suffix":"/eur","min":0}`: "", // w/x/eur has that bound anyway
		anyKey + `{"prefix":"w/","suffix":"/savings","min":0}`:                      "",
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
