package books

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A Unit is what the amounts of a line count. Two books can give one name different scales. Their amounts
// then have no sum, so those are different units.
type Unit struct {
	Name     string // "" without rules
	Scale    int
	HasScale bool
}

// Format returns an amount with the unit's decimal places.
func (u Unit) Format(amount *big.Int) string { return integer.FormatScaled(amount, u.Scale) }

func (u Unit) compare(other Unit) int {
	scaleOf := func(u Unit) int {
		if !u.HasScale {
			return -1
		}
		return u.Scale
	}
	return cmp.Or(cmp.Compare(u.Name, other.Name), cmp.Compare(scaleOf(u), scaleOf(other)))
}

// A BalanceLine has the amounts of one key, or the sums of several. Opening, Debits, Credits and Other add up to Closing.
type BalanceLine struct {
	Key    string // empty in a subtotal or a total
	Prefix string // that of its subtotal; empty in a total
	Unit   Unit

	Opening, Debits, Credits, Other, Closing big.Int
	// PostedDebits and PostedCredits leave out the money that has only moved between an account and its holds.
	PostedDebits, PostedCredits big.Int
	Held                        big.Int // the part of Closing that is in keys that sum holds
	Accounts                    int     // its keys, without those that sum holds
}

func (l *BalanceLine) add(other *BalanceLine) {
	l.Opening.Add(&l.Opening, &other.Opening)
	l.Debits.Add(&l.Debits, &other.Debits)
	l.Credits.Add(&l.Credits, &other.Credits)
	l.Other.Add(&l.Other, &other.Other)
	l.Closing.Add(&l.Closing, &other.Closing)
	l.PostedDebits.Add(&l.PostedDebits, &other.PostedDebits)
	l.PostedCredits.Add(&l.PostedCredits, &other.PostedCredits)
	l.Held.Add(&l.Held, &other.Held)
	l.Accounts += other.Accounts
}

func (l *BalanceLine) sumsHolds() bool { return strings.HasSuffix(l.Key, transfer.HeldSuffix) }

// A TrialBalance is the result of Check.
type TrialBalance struct {
	Accounts         []*BalanceLine // in key order; the key that sums an account's holds has its own line
	Transfers        uint64         // those that count
	Findings         uint64         // the faults that are not accepted
	Accepted         uint64         // the other faults
	HasRules         bool           // the accounts are those of books, and have units
	HasHolds         bool           // an account has had a hold
	IsComplete       bool           // nothing was Unreadable
	FirstSeq, EndSeq uint64         // the period has the entries [FirstSeq, EndSeq); a book starts at its rules
	IsSigned         bool           // see client.Proven.Signed
	End
}

// Posted returns the trial balance of the posted amounts. Each account has one line, which includes its holds.
func (b *TrialBalance) Posted() *TrialBalance {
	posted := *b
	posted.Accounts = sumLines(b.Accounts, func(l *BalanceLine) lineName {
		return lineName{key: strings.TrimSuffix(l.Key, transfer.HeldSuffix), prefix: l.Prefix, unit: l.Unit}
	})
	for _, l := range posted.Accounts {
		l.Debits.Set(&l.PostedDebits)
		l.Credits.Set(&l.PostedCredits)
		l.Accounts = 1
	}
	return &posted
}

// Subtotals returns the sums of each prefix in a unit, in the order of the prefixes. Each account is in one of them.
func (b *TrialBalance) Subtotals() map[Unit][]*BalanceLine {
	byUnit := make(map[Unit][]*BalanceLine)
	for _, l := range sumLines(b.Accounts, func(l *BalanceLine) lineName { return lineName{prefix: l.Prefix, unit: l.Unit} }) {
		byUnit[l.Unit] = append(byUnit[l.Unit], l)
	}
	return byUnit
}

// Totals returns the total of each unit, in their order. Without rules, it returns one total without a unit.
func (b *TrialBalance) Totals() []*BalanceLine {
	if !b.HasRules && len(b.Accounts) == 0 {
		return []*BalanceLine{{}}
	}
	return sumLines(b.Accounts, func(l *BalanceLine) lineName { return lineName{unit: l.Unit} })
}

type lineName struct {
	key, prefix string
	unit        Unit
}

// sumLines returns the sums of the lines that get the same name, in the order of the names.
func sumLines(lines []*BalanceLine, nameOf func(*BalanceLine) lineName) []*BalanceLine {
	sums := make(map[lineName]*BalanceLine)
	for _, l := range lines {
		name := nameOf(l)
		if sums[name] == nil {
			sums[name] = &BalanceLine{Key: name.key, Prefix: name.prefix, Unit: name.unit}
		}
		sums[name].add(l)
	}
	return slices.SortedFunc(maps.Values(sums), compareLines)
}

func compareLines(a, b *BalanceLine) int {
	return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Prefix, b.Prefix), a.Unit.compare(b.Unit))
}

// Funds are the closing amounts of an account or a unit.
type Funds struct{ Available, Held *big.Int }

// Posted returns the amount that includes the holds.
func (f Funds) Posted() *big.Int { return new(big.Int).Add(f.Available, f.Held) }

// FundsOf returns the funds of a line, or nil without rules and for a key that sums holds.
func (b *TrialBalance) FundsOf(l *BalanceLine) *Funds {
	if !b.HasRules || l.sumsHolds() {
		return nil
	}

	funds := &Funds{Available: new(big.Int).Sub(&l.Closing, &l.Held), Held: &l.Held}
	compareKey := func(other *BalanceLine, key string) int { return cmp.Compare(other.Key, key) }
	if i, isFound := slices.BinarySearchFunc(b.Accounts, l.Key+transfer.HeldSuffix, compareKey); isFound && l.Key != "" {
		funds.Held = &b.Accounts[i].Closing
	}
	return funds
}
