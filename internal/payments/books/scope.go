package books

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
)

// ErrNoRules indicates that Check was given no accounts, and has found no book.
var ErrNoRules = errors.New("no book has account rules in the period")

// A prefixSet selects the keys that start with any of its prefixes.
type prefixSet []string

func (s prefixSet) covers(key string) bool {
	return slices.ContainsFunc(s, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// withoutOverlaps returns a set that covers the same keys, each with only one prefix.
func (s prefixSet) withoutOverlaps() (distinct prefixSet) {
	for _, prefix := range slices.Sorted(slices.Values(s)) {
		if !distinct.covers(prefix) {
			distinct = append(distinct, prefix)
		}
	}
	return distinct
}

// A scope is the keys of one book, or those that the user has named, from a seq on.
type scope struct {
	accountPrefixes, recordPrefixes prefixSet
	firstSeq                        uint64
	// versions has the rules that were in force in the period, newest first. It is empty for named keys.
	versions []ruleVersion
	// earlierDrop is an entry of the period that has dropped the book before those rules, or nil.
	earlierDrop *client.Entry
}

type ruleVersion struct {
	seq  uint64
	book *accounts.Book
}

func (s *scope) IsAccountKey(key string) bool { return s.accountPrefixes.covers(key) }

func (s *scope) IsRecordKey(key string) bool { return s.recordPrefixes.covers(key) }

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
		return []*scope{{accountPrefixes: o.Accounts, recordPrefixes: o.Records, firstSeq: first}}, nil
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
	s := &scope{recordPrefixes: prefixSet{records}}
	for e, err := range c.History(ctx, records+accounts.RulesSuffix, client.HistoryOptions{Before: &end, Values: true}) {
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
			book, err := accounts.Parse(e.Value)
			if err != nil {
				return nil, err
			}
			s.versions = append(s.versions, ruleVersion{e.Seq, book})
			s.accountPrefixes = append(s.accountPrefixes, book.Prefixes()...)
			s.firstSeq = max(e.Seq, first)
		}
		if e.Seq < first {
			break
		}
	}
	if len(s.versions) == 0 {
		return nil, nil
	}
	return s, nil
}
