package books

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/prefixset"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// ErrNoRules indicates that Check was given no accounts, and has found no book.
var ErrNoRules = errors.New("no book has account rules in the period")

// A scope is the keys of one book, or those that the user has named, from a seq on.
type scope struct {
	accountPrefixes, recordPrefixes prefixset.Set
	firstSeq                        uint64
	// versions has the rules that were in force in the period, newest first. It is empty for named keys.
	versions []ruleVersion
	// earlierDrop is an entry of the period that has dropped the book before those rules, or nil.
	earlierDrop *client.Entry
	// newest is the book's last version before any drop, even if it follows the period. Its scales and prefixes
	// shape the report. It is nil for named keys.
	newest *accounts.Book
	// subtotalPrefixes has the prefixes of the accounts as they were stated, so they can overlap.
	subtotalPrefixes []string
}

type ruleVersion struct {
	seq  uint64
	book *accounts.Book
}

func (s *scope) IsAccountKey(key string) bool {
	// Named accounts can include the records, where the tally of a hold is a balance without any money.
	isTally := strings.HasSuffix(key, transfer.TallySuffix) && s.IsRecordKey(key)
	return s.accountPrefixes.Covers(key) && !isTally
}

func (s *scope) IsRecordKey(key string) bool { return s.recordPrefixes.Covers(key) }

func (s *scope) allPrefixes() []string { return slices.Concat(s.accountPrefixes, s.recordPrefixes) }

// displayUnit returns the unit of an account with its scale.
func (s *scope) displayUnit(key string) Unit {
	unit := Unit{Name: s.UnitOf(key)}
	if s.newest != nil {
		unit.Scale, unit.HasScale = s.newest.ScaleOf(unit.Name)
	}
	return unit
}

// subtotalOf returns the longest stated prefix of an account.
func (s *scope) subtotalOf(key string) (longest string) {
	for _, prefix := range s.subtotalPrefixes {
		if len(prefix) > len(longest) && strings.HasPrefix(key, prefix) {
			longest = prefix
		}
	}
	return longest
}

// UnitOf uses the newest rules, because only a drop can change an account's unit.
func (s *scope) UnitOf(key string) string {
	if len(s.versions) == 0 {
		return ""
	}
	return s.versions[0].book.Account(key).Unit
}

// precedesRules reports whether an entry is that of an account which only later rules have added. Its
// balance then belongs to the opening state.
func (s *scope) precedesRules(key string, seq uint64) bool {
	i := slices.IndexFunc(s.versions, func(v ruleVersion) bool { return v.seq <= seq })
	return i >= 0 && s.IsAccountKey(key) && !s.versions[i].book.IsAccountKey(key)
}

// findScopes returns the scopes that o selects among the entries [first, end).
func findScopes(ctx context.Context, c *client.Client, o Options, first, end uint64) (scopes []*scope, _ error) {
	if len(o.Accounts) > 0 {
		return []*scope{{accountPrefixes: prefixset.Of(o.Accounts...), recordPrefixes: prefixset.Of(o.Records...),
			subtotalPrefixes: o.Accounts, firstSeq: first}}, nil
	}

	prefixes := slices.Clone(o.Records)
	if len(prefixes) == 0 {
		// The list is only the server's claim, but the rules of each book are proven.
		listed, err := c.Books(ctx)
		if err != nil {
			return nil, fmt.Errorf("list the books: %w", err)
		}
		prefixes = listed.Dropped
		for _, rules := range listed.Rules {
			prefixes = append(prefixes, rules.Records)
		}
	}

	slices.Sort(prefixes)
	for _, records := range slices.Compact(prefixes) {
		s, err := readScope(ctx, c, records, first, end)
		switch {
		case err != nil:
			return nil, fmt.Errorf("read the rules of %s: %w", humanize.Key(records), err)
		case s != nil:
			scopes = append(scopes, s)
		case len(o.Records) > 0:
			return nil, fmt.Errorf("%s: %w", humanize.Key(records), ErrNoRules)
		}
	}
	if len(scopes) == 0 {
		return nil, ErrNoRules
	}
	return scopes, nil
}

// readScope returns the scope of a book, or nil if the book has no rules among the entries [first, end). It
// starts no earlier than the rules, because the balances that they found are the opening state.
func readScope(ctx context.Context, c *client.Client, records string, first, end uint64) (*scope, error) {
	s := &scope{recordPrefixes: prefixset.Of(records)}
	for e, err := range c.History(ctx, records+accounts.RulesSuffix, client.HistoryOptions{Values: true}) {
		if client.IsCode(err, client.CodeKeyNotFound) {
			break
		}
		if err != nil {
			return nil, err
		}
		if e.Principal != accounts.Principal {
			continue // Any writer can use the key outside a book.
		}

		// The rules before a drop can have other accounts and units, so one replay cannot cover both.
		if e.Op != client.OpPut && len(s.versions) > 0 && e.Seq >= first {
			s.earlierDrop = e
			break
		}

		if e.Op == client.OpPut {
			if err := s.addVersion(e, first, end); err != nil {
				return nil, err
			}
		} else if len(s.versions) == 0 {
			s.newest = nil // It is that of a later book.
		}
		if e.Seq < first {
			break
		}
	}
	if len(s.versions) == 0 {
		return nil, nil
	}

	for _, line := range s.newest.Lines {
		s.subtotalPrefixes = append(s.subtotalPrefixes, line.Prefix)
	}
	return s, nil
}

// addVersion takes the next older rules of a book, for a period with the entries [first, end).
func (s *scope) addVersion(e *client.Entry, first, end uint64) error {
	book, err := accounts.Parse(e.Value)
	if err != nil {
		return err
	}
	s.newest = cmp.Or(s.newest, book)
	if e.Seq < end {
		s.versions = append(s.versions, ruleVersion{e.Seq, book})
		s.accountPrefixes = prefixset.Of(slices.Concat(s.accountPrefixes, book.Prefixes())...)
		s.firstSeq = max(e.Seq, first)
	}
	return nil
}
