package accounts

import (
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// CheckRecord returns the first rule that a valid record under a key of b breaks, or nil. If the record
// follows a reservation, hold is the state under its transfer.Record.HoldKey, or nil if there is none.
//
// It checks neither that the record's adds follow it, nor that its key is new.
func (b *Book) CheckRecord(key string, r *transfer.Record, hold *Hold) *Violation {
	if v := b.checkRecordKey(key, r); v != nil {
		return v
	}
	if r.Outcome == transfer.Declined {
		return nil // It moves nothing.
	}

	if FollowsReservation(r) {
		if v := b.checkLaterStep(key, r, hold); v != nil {
			return v
		}
	}

	for _, add := range chosenAdds(r) {
		if v := b.checkAdd(&add); v != nil {
			return v
		}
	}
	return b.checkSums(key, r.Adds)
}

// chosenAdds returns the adds of r that its caller has chosen, if r is applied.
func chosenAdds(r *transfer.Record) []transfer.Add {
	if r.Outcome == transfer.Declined {
		return nil
	}
	first, end := r.ChosenAdds()
	return r.Adds[first:end]
}

// LimitsOf returns what b says about add i of a valid record. The node must decide b.
func (b *Book) LimitsOf(r *transfer.Record, i int) terms.Limits {
	first, end := r.ChosenAdds()
	if i < first || i >= end {
		return terms.Limits{IsExempt: true}
	}
	return terms.Limits{Rules: b.Account(r.Adds[i].Key).Bounds(), IsForced: r.Adds[i].Force}
}

// A Writer is the access key of a write.
type Writer struct {
	Name    string
	IsAdmin bool // it has the role admin, or the ledger is unprotected
}

// CheckForce returns a violation if r forces a debit, and w may not. The node must decide b.
func (b *Book) CheckForce(r *transfer.Record, w Writer) *Violation {
	i := slices.IndexFunc(r.Adds, func(add transfer.Add) bool { return add.Force })
	if i < 0 || w.IsAdmin || slices.Contains(b.ForceBy, w.Name) {
		return nil
	}
	return Violate(RuleForceBy, r.Adds[i].Key, "the access key %s may not force a debit; an admin can add it to force_by in the rules", w.Name)
}

// CheckTermsChange returns a violation unless w may change the terms of a key. b is its book, or nil.
func (b *Book) CheckTermsChange(key string, w Writer) *Violation {
	switch {
	case b == nil || b.IsRecordKey(key):
		return Violate(RuleDecidedBy, key, "only an account of a book has terms; see scribe accounts show")
	case !b.IsDecidedByNode():
		return Violate(RuleDecidedBy, key, "%s", needsConversion("terms"))
	case !w.IsAdmin && !slices.Contains(b.TermsBy, w.Name):
		return Violate(RuleTermsBy, key, "the access key %s may not change terms; an admin can add it to terms_by in the rules", w.Name)
	}
	return nil
}

func needsConversion(feature string) string {
	return `only a book that the node decides has ` + feature + `; an admin converts a book by adding "decided_by":"node" to its rules`
}

func (b *Book) checkRecordKey(key string, r *transfer.Record) *Violation {
	_, isClosingKey := ReservationKey(key)
	switch {
	case key == b.RulesKey() || strings.HasSuffix(key, transfer.DataSuffix):
		return Violate(RuleRecordFormat, key, "this key cannot hold a transfer's record; choose another id")
	case isClosingKey != r.IsClosing():
		// Any other record there would keep the hold from ever being closed.
		return Violate(RuleHold, key, "a key that ends in %s is for the capture or the void of a hold, and for nothing else",
			transfer.CloseSuffix)
	case r.IsReservation() && len(key+transfer.CloseSuffix+transfer.DataSuffix) > transfer.MaxKeyBytes:
		return Violate(RuleHold, key, "the key leaves no space for the suffix of its capture or void; choose a shorter id")
	}
	return nil
}

// checkAdd checks an add that the caller has chosen. Only the bound in the add's direction counts, so an
// account that is below its minimum can still be credited.
func (b *Book) checkAdd(add *transfer.Add) *Violation {
	if strings.HasSuffix(add.Key, transfer.HeldSuffix) {
		return Violate(RuleHold, add.Key, "only the steps of a hold change a held amount")
	}

	account := b.Account(add.Key)
	direction := compare(add.Amount, "0")
	switch {
	case account.Unit == "":
		return Violate(RuleUnit, add.Key, "the book of %q gives this key no unit, so it is not one of its accounts", b.Records)
	case b.IsDecidedByNode():
		// Applying the write enforces the bounds.
	case direction < 0 && account.Min.IsSet() && (add.Min == "" || compare(add.Min, string(account.Min)) < 0):
		return Violate(RuleMinimum, add.Key, "a debit of this account must state a minimum of at least %s", account.Min)
	case direction > 0 && account.Max.IsSet() && (add.Max == "" || compare(add.Max, string(account.Max)) > 0):
		return Violate(RuleMaximum, add.Key, "a credit of this account must state a maximum of at most %s", account.Max)
	}
	return nil
}

// checkSums uses integers of any size, because a sum that wrapped around could pass for 0.
func (b *Book) checkSums(key string, adds []transfer.Add) *Violation {
	sums := make(map[string]*big.Int, 1)
	for i := range adds {
		unit, amount := b.Account(adds[i].Key).Unit, adds[i].Change()
		if sum := sums[unit]; sum != nil {
			amount.Add(amount, sum)
		}
		sums[unit] = amount
	}

	maps.DeleteFunc(sums, func(_ string, sum *big.Int) bool { return sum.Sign() == 0 })
	if len(sums) == 0 {
		return nil
	}
	unit := slices.Min(slices.Collect(maps.Keys(sums)))
	return Violate(RuleBalanced, key, "its adds in %s sum to %v, but the adds in each unit must sum to 0", unit, sums[unit])
}
