package datafile

import (
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/currency"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// These patterns split an amount around the word that precedes or follows its digits.
var (
	leadingWord  = lazy.Regexp(`^([-+−(\s\pZ]*)(\pL+(?:/\.?|[$.])?)((?:[-+−(\s\pZ]+[.,]?)?\d.*)$`)
	trailingWord = lazy.Regexp(`^(.*\d[-)\s\pZ]*)(\pL+[$.]?)([-)\s\pZ]*)$`)
)

// localCurrencies lists the usual signs that have letters, in lower case and without a final point. It
// must have no word that changes an amount, such as DR, CR, k or M.
var localCurrencies = []string{
	"a$", "au$", "c$", "ca$", "hk$", "mx$", "nt$", "nz$", "r$", "s$", "us$", "s/",
	"din", "fr", "ft", "kč", "kn", "kr", "ksh", "lei", "r", "rm", "rp", "rs", "sfr", "tl", "zł", "грн", "лв", "руб", "円", "元", "원",
	"mru", "sle", "ved", "ves", "xcg", "zwg", // ISO 4217 codes that are newer than package currency
}

// cutCurrencyName removes a currency that is written with letters from trimmed text, such as EUR, R$ or
// kr. If there is none, or if the text has another currency too, name is "" and rest is text.
func cutCurrencyName(text string) (name, rest string) {
	for _, pattern := range []*regexp.Regexp{leadingWord(), trailingWord()} {
		match := pattern.FindStringSubmatch(text)
		if match == nil || !isCurrencyName(match[2]) {
			continue
		}
		rest = strings.TrimSpace(match[1] + match[3])
		if !strings.ContainsFunc(rest, isCurrency) {
			return match[2], rest
		}
	}
	return "", text
}

func isCurrencyName(word string) bool {
	_, err := currency.ParseISO(word)
	return err == nil || slices.Contains(localCurrencies, strings.TrimSuffix(strings.ToLower(word), "."))
}
