package terms

import "github.com/scribe-ledger/scribe/internal/payments/integer"

// The codes of a decline.
const (
	KeyNotFound   = "key_not_found"
	AccountClosed = "account_closed"
	AccountFrozen = "account_frozen"
	Overflow      = "integer_overflow"
	BoundViolated = "bound_violated"
)

// The sources of a violated bound.
const (
	FromRequest = "request"
	FromTerms   = "terms"
	FromRules   = "rules"
)

// Limits are what a book that the node decides says about one add.
type Limits struct {
	Rules    Bounds // of the book's lines
	IsForced bool   // a debit ignores the state Frozen, and the minimum of the terms and of the rules
	IsExempt bool   // the add moves the money of a hold, so only the request's bounds apply
}

// An Add is an amount with everything that limits it, except for its account's terms.
type Add struct {
	Amount  integer.Int
	Request Bounds
	Limits
}

// A Refusal is the reason why an add fails.
type Refusal struct {
	Code   string
	Source string // only with BoundViolated
	Bound  Bound  // likewise
}

// Decide returns the balance after the add, or the first reason why the add fails.
func (a *Add) Decide(balance integer.Int, own Terms) (integer.Int, *Refusal) {
	direction := a.Amount.Cmp(integer.Int{})
	isLimitedDebit := direction < 0 && !a.IsExempt && !a.IsForced
	isLimitedCredit := direction > 0 && !a.IsExempt
	sum, isInRange := balance.Add(a.Amount)
	stored := own.Bounds.Or(a.Rules)

	// The state comes first, so that a frozen account without money is still reported as frozen.
	switch {
	case own.State == Closed && direction != 0 && !a.IsExempt:
		return sum, &Refusal{Code: AccountClosed}
	case own.State == Frozen && isLimitedDebit:
		return sum, &Refusal{Code: AccountFrozen}
	case !isInRange:
		return sum, &Refusal{Code: Overflow}
	case a.Request.Min.isAbove(sum):
		return sum, &Refusal{BoundViolated, FromRequest, a.Request.Min}
	case a.Request.Max.isBelow(sum):
		return sum, &Refusal{BoundViolated, FromRequest, a.Request.Max}
	case isLimitedDebit && stored.Min.isAbove(sum):
		return sum, &Refusal{BoundViolated, sourceOf(own.Min), stored.Min}
	case isLimitedCredit && stored.Max.isBelow(sum):
		return sum, &Refusal{BoundViolated, sourceOf(own.Max), stored.Max}
	}
	return sum, nil
}

func sourceOf(own Bound) string {
	if own.isStated {
		return FromTerms
	}
	return FromRules
}
