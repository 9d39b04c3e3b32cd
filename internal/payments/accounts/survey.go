package accounts

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A Survey checks that the existing keys can come under a version of a book, and totals their balances.
// It must see the live keys of each prefix in key order.
type Survey struct {
	Book    *Book
	Earlier *Book // the version that Book replaces, whose keys already keep the rules; may be nil

	totals   map[string]*Total
	unclosed map[string]*Hold // those that have money left, as far as their keys have been seen
}

// A Total describes the accounts of one unit.
type Total struct {
	Unit     string
	Accounts uint64
	Sum      *big.Int // of their posted amounts
	// OutOfBounds counts the accounts that are below their minimum or above their maximum.
	OutOfBounds uint64
	WithTerms   uint64 // the accounts that have terms of their own
}

// Prefixes returns the prefixes whose keys the survey must see.
func (s *Survey) Prefixes() []string {
	if s.Earlier != nil {
		return s.Book.Prefixes()
	}
	return s.Book.AllPrefixes()
}

// Visit returns a *Violation if a live key cannot be the book's.
func (s *Survey) Visit(op *Op) error {
	if s.Book.IsRecordKey(op.Key) {
		return s.visitRecord(op)
	}

	balance, err := integer.ParseValue(op.Value)
	account := s.Book.Account(op.Key)
	isHeld := strings.HasSuffix(op.Key, transfer.HeldSuffix)
	own := terms.Of(op.ContentType)
	switch {
	case s.Earlier != nil && s.Earlier.IsAccountKey(op.Key):
		// Refusing the change would not help, because only a drop could remove the key.
	case err != nil || op.HasSubject:
		return Violate(RuleOpeningState, op.Key, "an account must hold an integer without a subject; move or delete this value")
	case account.Unit == "":
		return Violate(RuleOpeningState, op.Key, "no line gives this key a unit; add a line, or move or delete the key")
	case !own.IsZero() && !s.Book.IsDecidedByNode():
		return Violate(RuleOpeningState, op.Key, `this account has terms, which only a book with "decided_by":%q keeps`, DecidedByNode)
	case isHeld && balance != (integer.Int{}):
		return Violate(RuleOpeningState, op.Key, "keys that end in %s are for holds, and must start at 0; move this balance, "+
			"or end the holds before you export their accounts",
			transfer.HeldSuffix)
	}

	s.count(account, Balance{balance, own}, isHeld)
	return nil
}

func (s *Survey) count(account Account, balance Balance, isHeld bool) {
	if s.totals == nil {
		s.totals = make(map[string]*Total)
	}
	total := s.totals[account.Unit]
	if total == nil {
		total = &Total{Unit: account.Unit, Sum: new(big.Int)}
		s.totals[account.Unit] = total
	}

	total.Sum.Add(total.Sum, balance.Amount.Big())
	if isHeld {
		return
	}
	total.Accounts++

	if !balance.Terms.IsZero() {
		total.WithTerms++
	}
	if !balance.Terms.Or(account.Bounds()).Contain(balance.Amount) {
		total.OutOfBounds++
	}
}

// visitRecord accepts any value that cannot be taken for the rules or for half of a hold. A reservation
// without its closing could release the money of other holds, and a stray closing would strand a later one.
func (s *Survey) visitRecord(op *Op) error {
	record := ParseHoldRecord(op.ContentType, op.Value)
	reservationKey, isClosingKey := ReservationKey(op.Key)
	tallied, isTallyKey := strings.CutSuffix(op.Key, transfer.TallySuffix)
	switch {
	case op.Key == s.Book.RulesKey():
		return Violate(RuleOpeningState, op.Key, "the book's rules need this key; delete its value")
	case isClosingKey && s.unclosed[reservationKey] == nil:
		return Violate(RuleOpeningState, op.Key, "keys that end in %s are for holds; move this value", transfer.CloseSuffix)
	case isClosingKey:
		delete(s.unclosed, reservationKey)
	case record != nil && record.OpensHold():
		if s.unclosed == nil {
			s.unclosed = make(map[string]*Hold)
		}
		s.unclosed[op.Key] = NewHold(op.Seq, record)
	case isTallyKey && s.unclosed[tallied] != nil:
		// A hold that partial captures have used up does not prevent a drop, so it must not prevent the next book.
		hold := s.unclosed[tallied]
		hold.setTally(&Version{Seq: op.Seq, ContentType: op.ContentType, Value: op.Value})
		if hold.Basis().Amount.Sign() == 0 {
			delete(s.unclosed, tallied)
		}
	}
	return nil
}

// Finish returns the totals in the order of their units, or a *Violation.
func (s *Survey) Finish() ([]Total, error) {
	if len(s.unclosed) > 0 {
		return nil, Violate(RuleOpeningState, slices.Min(slices.Collect(maps.Keys(s.unclosed))),
			"this reservation has no capture or void, and a book cannot start with an open hold; delete the record")
	}

	var totals []Total
	for _, total := range s.totals {
		totals = append(totals, *total)
	}
	slices.SortFunc(totals, func(a, b Total) int { return cmp.Compare(a.Unit, b.Unit) })
	return totals, nil
}

// CheckNothingHeld returns a *Violation if a live account key shows that its book has an open hold.
func CheckNothingHeld(op *Op) error {
	if !strings.HasSuffix(op.Key, transfer.HeldSuffix) {
		return nil
	}
	if held, err := integer.ParseValue(op.Value); err == nil && held != (integer.Int{}) {
		return Violate(RuleOpenHolds, op.Key, "open holds of %v would be stranded; capture or void them first", held)
	}
	return nil
}
