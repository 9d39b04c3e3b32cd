package accounts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/keyprefix"
)

// CheckNewLines returns an error if a line of b probably matches other accounts than its author means: a
// *keyprefix.Error unless isConfirmed is set, or a *Violation. It accepts every mistake that the earlier
// version has too, so that the bounds of a stored book can always be changed. earlier may be nil.
//
// These checks are not part of Parse, which must accept every document that a ledger has stored.
func (b *Book) CheckNewLines(earlier *Book, isConfirmed bool) error {
	for i := range b.Lines {
		line := &b.Lines[i]
		isStored := earlier != nil && slices.ContainsFunc(earlier.Lines, line.hasSameKeys)

		// Another line can make an account of a key that a stored line has always missed.
		missed, isMissed := b.findMissedAccount(line)
		wasMissed := isStored && earlier.hasUnit(missed)
		if isMissed && !wasMissed {
			return Violate(RuleDocument, line.Prefix, `line %d of "accounts" misses the account %q, because its suffix begins as its `+
				"prefix ends; write the suffix as %q", i+1, missed, strings.TrimPrefix(missed, line.Prefix))
		}
		if isStored {
			continue
		}

		if keyprefix.HasInvisibleEnd(line.Suffix) {
			return Violate(RuleDocument, line.Prefix, `line %d of "accounts" has the suffix %q, which begins or ends with a blank `+
				"or a control character; remove it", i+1, line.Suffix)
		}
		if err := keyprefix.Check(line.Prefix, keyprefix.Selection, isConfirmed); err != nil {
			return fmt.Errorf(`line %d of "accounts": %w`, i+1, err)
		}
	}
	return nil
}

// findMissedAccount returns an account that line seems to name, but that has other bounds than line states.
// A line matches its suffix only after its prefix, so w/x/ with /eur misses w/x/eur.
func (b *Book) findMissedAccount(line *Line) (key string, isFound bool) {
	if line.Suffix == "" || !b.mayNameOwner(line) {
		return "", false
	}

	differs := func(stated, actual Bound) bool {
		return stated != "" && stated != actual && (stated.IsSet() || actual.IsSet())
	}

	for shared := len(line.Suffix); shared > 0; shared-- {
		if !strings.HasSuffix(line.Prefix, line.Suffix[:shared]) {
			continue
		}

		key = line.Prefix + line.Suffix[shared:]
		account := b.Account(key)
		if b.hasUnit(key) && (differs(line.Min, account.Min) || differs(line.Max, account.Max)) {
			return key, true
		}
	}
	return "", false
}

// mayNameOwner reports whether the prefix of line may end with an owner's name. A topmost prefix, as in
// wallets/ with /eur, leaves that name open, so nobody takes the line for the account wallets/eur.
func (b *Book) mayNameOwner(line *Line) bool {
	separator := line.Suffix[:1]
	isNested := strings.Contains(strings.TrimRight(line.Prefix, separator), separator)
	narrowsAnother := !slices.Contains(b.Prefixes(), line.Prefix)
	return isNested || narrowsAnother
}

// hasUnit reports whether key is an account that a transfer can change.
func (b *Book) hasUnit(key string) bool { return b.Account(key).Unit != "" }
