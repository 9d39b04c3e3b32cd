package reconcile

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// An operator submits the transfers with a subject after the others. A transfer must not overtake one of
// them if that can break a bound of either, because a decline is permanent.

// deferredAccounts describes, by account, the adds of the transfers that are submitted later.
type deferredAccounts map[string]*deferredAdds

type deferredAdds struct {
	hasDebit, hasCredit bool
	mayCreate           bool            // the first add does not require that the account exists
	mins, maxes         map[string]bool // the bounds that occur
}

func isDebit(a transfer.Add) bool { return strings.HasPrefix(a.Amount, "-") }

// withStoredBounds returns the adds of a valid record, with the bounds that the node applies to them in book.
// following is the rest of the record's write, which has the terms of the accounts.
func withStoredBounds(book *accounts.Book, r *transfer.Record, following []*Row) []transfer.Add {
	if !book.IsDecidedByNode() || !hasMovedMoney(r, following) {
		return r.Adds
	}

	adds := slices.Clone(r.Adds)
	balances := following[r.FirstAddSeq(0)-1:]
	for i := range adds {
		add, limits := &adds[i], book.LimitsOf(r, i)
		stored := terms.Of(balances[i].ContentType).Or(limits.Rules)
		switch {
		case limits.IsExempt || limits.IsForced:
			// Only the request's bounds apply.
		case isDebit(*add):
			add.Min = tighterBound(add.Min, stored.Min.String(), +1)
		default:
			add.Max = tighterBound(add.Max, stored.Max.String(), -1)
		}
	}
	return adds
}

// tighterBound returns stored if it is a number that compares to own as order says, and otherwise own.
func tighterBound(own, stored string, order int) string {
	ownNumber, storedNumber := parseInteger([]byte(own)), parseInteger([]byte(stored))
	if storedNumber != nil && (ownNumber == nil || storedNumber.Cmp(ownNumber) == order) {
		return stored
	}
	return own
}

// place returns the final group of the next transfer, given the group of its record alone.
func (d deferredAccounts) place(adds []transfer.Add, group TransferGroup) TransferGroup {
	if group == GroupPay && slices.ContainsFunc(adds, d.mustWait) {
		group = GroupAfterSubject
	}
	if group == GroupSubject || group == GroupAfterSubject {
		for _, add := range adds {
			d.record(add)
		}
	}
	return group
}

func (d deferredAccounts) record(add transfer.Add) {
	earlier := d[add.Key]
	if earlier == nil {
		earlier = &deferredAdds{mayCreate: !add.IfExists, mins: map[string]bool{}, maxes: map[string]bool{}}
		d[add.Key] = earlier
	}
	earlier.hasDebit = earlier.hasDebit || isDebit(add)
	earlier.hasCredit = earlier.hasCredit || !isDebit(add)
	if add.Min != "" {
		earlier.mins[add.Min] = true
	}
	if add.Max != "" {
		earlier.maxes[add.Max] = true
	}
}

// mustWait reports whether add cannot safely overtake the deferred adds of its account.
func (d deferredAccounts) mustWait(add transfer.Add) bool {
	earlier := d[add.Key]
	if earlier == nil {
		return false
	}
	needsEarlier := (add.Min != "" && earlier.hasCredit) || (add.Max != "" && earlier.hasDebit) || (add.IfExists && earlier.mayCreate)
	bounds, own := earlier.maxes, add.Max
	if isDebit(add) {
		bounds, own = earlier.mins, add.Min
	}
	// If add has kept the same bound after the earlier adds, they keep it in the other order too.
	keepsTheirBounds := len(bounds) == 0 || (len(bounds) == 1 && bounds[own])
	return needsEarlier || !keepsTheirBounds
}
