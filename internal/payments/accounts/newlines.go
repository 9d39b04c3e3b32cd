package accounts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/keyprefix"
)

// CheckNewLines returns an error if a line of b probably matches other accounts than its author means: a
// *keyprefix.Error unless isConfirmed is set, or a *Violation. It skips the lines whose prefix and suffix are
// in the earlier version, which may be nil, so that the bounds of a stored book can always be changed.
//
// These checks are not part of Parse, which must accept every document that a ledger has stored.
func (b *Book) CheckNewLines(earlier *Book, isConfirmed bool) error {
	for i := range b.Lines {
		line := &b.Lines[i]
		if earlier != nil && slices.ContainsFunc(earlier.Lines, line.hasSameKeys) {
			continue
		}

		if v := b.checkSuffix(i); v != nil {
			return v
		}
		if err := keyprefix.Check(line.Prefix, keyprefix.Selection, isConfirmed); err != nil {
			return fmt.Errorf(`line %d of "accounts": %w`, i+1, err)
		}
	}
	return nil
}

// checkSuffix rejects the line with index i if its suffix keeps it from the accounts that it seems to name.
func (b *Book) checkSuffix(i int) *Violation {
	line := &b.Lines[i]
	if keyprefix.EndsInvisibly(line.Suffix) {
		return Violate(RuleDocument, line.Prefix, `line %d of "accounts" has the suffix %q, but no new account can end in a blank `+
			"or a control character; remove it", i+1, line.Suffix)
	}

	// A line matches its suffix only after its prefix, so w/x/ with /eur misses w/x/eur.
	for shared := len(line.Suffix); shared > 0; shared-- {
		if !strings.HasSuffix(line.Prefix, line.Suffix[:shared]) {
			continue
		}

		rest := line.Suffix[shared:]
		if missed := line.Prefix + rest; b.escapes(missed, line) {
			return Violate(RuleDocument, line.Prefix, `line %d of "accounts" misses the account %q, because its prefix and its suffix `+
				"both have %q; write the suffix as %q", i+1, missed, line.Suffix[:shared], rest)
		}
	}
	return nil
}

// escapes reports whether key, which line does not match, is an account with other bounds than line states.
// Only an account of a line with a shorter prefix counts. With the same prefix, as in wallets/ with /eur, the
// suffix follows a name that the prefix leaves open.
func (b *Book) escapes(key string, line *Line) bool {
	isAccount := slices.ContainsFunc(b.Lines, func(wider Line) bool {
		return wider.Unit != "" && len(wider.Prefix) < len(line.Prefix) && wider.matches(key)
	})

	account := b.Account(key)
	differs := func(stated, actual Bound) bool {
		return stated != "" && stated != actual && (stated.IsSet() || actual.IsSet())
	}
	return isAccount && (differs(line.Min, account.Min) || differs(line.Max, account.Max))
}
