package books

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// An Account is one line of a trial balance. In a book, the key that sums an account's holds has its own line.
type Account = journal.Account

// A TrialBalance is the result of Check.
type TrialBalance struct {
	Accounts         []*Account // in key order
	Transfers        uint64     // those that count
	Findings         uint64     // the faults that are not accepted
	Accepted         uint64     // the other faults
	HasRules         bool       // the accounts are those of books, and have units
	IsComplete       bool       // nothing was Unreadable
	FirstSeq, EndSeq uint64     // the period has the entries [FirstSeq, EndSeq); a book starts at its rules
	IsSigned         bool       // see client.Proven.Signed
	End
}

// Funds are the closing amounts of an account or a unit.
type Funds struct{ Available, Held *big.Int }

// Posted returns the amount that includes the holds.
func (f Funds) Posted() *big.Int { return new(big.Int).Add(f.Available, f.Held) }

// isHeld reports whether a line sums the holds of another one.
func (b *TrialBalance) isHeld(a *Account) bool {
	return b.HasRules && strings.HasSuffix(a.Key, transfer.HeldSuffix)
}

// HasHolds reports whether an account has had a hold.
func (b *TrialBalance) HasHolds() bool { return slices.ContainsFunc(b.Accounts, b.isHeld) }

// FundsOf returns the funds of an account of a book, or nil for any other line.
func (b *TrialBalance) FundsOf(a *Account) *Funds {
	if !b.HasRules || b.isHeld(a) {
		return nil
	}

	funds := &Funds{Available: &a.Closing, Held: new(big.Int)}
	compareKey := func(other *Account, key string) int { return cmp.Compare(other.Key, key) }
	if i, isFound := slices.BinarySearchFunc(b.Accounts, a.Key+transfer.HeldSuffix, compareKey); isFound {
		funds.Held = &b.Accounts[i].Closing
	}
	return funds
}

// A Total has the sums of the lines with one unit.
type Total struct {
	Account
	Funds    Funds
	Accounts int // without the lines that sum holds
}

// Totals returns the total of each unit, in their order. Without rules, it returns one total without a unit.
func (b *TrialBalance) Totals() []*Total {
	newTotal := func(unit string) *Total {
		return &Total{Account: Account{Unit: unit}, Funds: Funds{new(big.Int), new(big.Int)}}
	}
	totals := make(map[string]*Total)
	if !b.HasRules {
		totals[""] = newTotal("")
	}

	for _, a := range b.Accounts {
		if totals[a.Unit] == nil {
			totals[a.Unit] = newTotal(a.Unit)
		}
		totals[a.Unit].add(a, b.isHeld(a))
	}
	return slices.SortedFunc(maps.Values(totals), func(a, b *Total) int { return cmp.Compare(a.Unit, b.Unit) })
}

func (t *Total) add(a *Account, isHeld bool) {
	t.Opening.Add(&t.Opening, &a.Opening)
	t.Debits.Add(&t.Debits, &a.Debits)
	t.Credits.Add(&t.Credits, &a.Credits)
	t.Other.Add(&t.Other, &a.Other)
	t.Closing.Add(&t.Closing, &a.Closing)

	if isHeld {
		t.Funds.Held.Add(t.Funds.Held, &a.Closing)
		return
	}
	t.Funds.Available.Add(t.Funds.Available, &a.Closing)
	t.Accounts++
}
