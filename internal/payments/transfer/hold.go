package transfer

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

const (
	// HeldSuffix follows an account's key in the key that sums its open holds.
	HeldSuffix = "+held"
	// CloseSuffix follows a reservation's key in the key of its capture or void.
	CloseSuffix = "+close"
	// MaxTimeout is the longest timeout of a hold in seconds, which is 100 years.
	MaxTimeout = 100 * 365 * 24 * 60 * 60
)

// The actions of a Hold.
const (
	Reserve = "reserve"
	Capture = "capture"
	Void    = "void"
)

// Expire is the action with which a request asks for an expiry. Its record has the action Void.
const Expire = "expire"

// Voided is the code of the decline that a void stores if it arrives before its reservation.
const Voided = "voided"

// ExpiryData is the data that marks a void as an expiry.
const ExpiryData = `{"expired":true}`

// ErrAboveHold indicates a capture of more than was reserved.
var ErrAboveHold = errors.New("the capture exceeds the amount of its hold")

// A Hold marks a record as a step of a hold.
type Hold struct {
	Action string `json:"action"`
	// Timeout is the number of seconds from a reservation's entry to its deadline. Other steps have none.
	Timeout string `json:"timeout,omitempty"`
}

func (r *Record) hasAction(action string) bool { return r.Hold != nil && r.Hold.Action == action }

// IsReservation reports whether r is an applied or a declined reservation.
func (r *Record) IsReservation() bool { return r.hasAction(Reserve) }

// OpensHold reports whether r is an applied reservation.
func (r *Record) OpensHold() bool { return r.IsReservation() && r.Outcome == Applied }

// IsClosing reports whether r is the capture or the void of a reservation.
func (r *Record) IsClosing() bool {
	return (r.hasAction(Capture) || r.hasAction(Void)) && r.Outcome == Applied
}

// IsExpiry reports whether r is a void whose data has the field of ExpiryData.
func (r *Record) IsExpiry() bool {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(r.Data, &fields) // Other data has no fields.
	return r.hasAction(Void) && string(fields["expired"]) == "true"
}

// IsEarlyVoid reports whether r declines a reservation that had not arrived when it was voided.
func (r *Record) IsEarlyVoid() bool { return r.Reason != nil && r.Reason.Code == Voided }

// Payer returns the account of a reservation.
func (r *Record) Payer() string { return r.Adds[0].Key }

// Reserved returns the amount of a reservation.
func (r *Record) Reserved() *big.Int { return r.Adds[1].Change() }

// TimeoutSeconds returns the timeout of a reservation.
func (r *Record) TimeoutSeconds() int64 {
	seconds, _ := strconv.ParseInt(r.Hold.Timeout, 10, 64) // An invalid timeout gives a number that checkReservation rejects.
	return seconds
}

// Payments returns the adds that the caller of a capture has given. A void has none.
func (r *Record) Payments() []Add { return r.Adds[2:] }

// ChosenAdds returns the range of r's adds that its caller has chosen. The others move the money of a hold,
// and are exempt from the rules and the terms of their accounts, which could otherwise strand that money.
func (r *Record) ChosenAdds() (first, end int) {
	switch {
	case r.IsReservation():
		return 0, 1
	case r.IsClosing():
		return 2, len(r.Adds)
	}
	return 0, len(r.Adds)
}

// NewEarlyVoid returns the record of an early void, without its salt.
func NewEarlyVoid() Record {
	return Record{Outcome: Declined, Hold: &Hold{Action: Void}, Reason: &Reason{Code: Voided}}
}

// ReservationAdds returns the adds that reserve the amount of a debit.
func ReservationAdds(debit Add) []Add {
	return []Add{debit, {Key: debit.Key + HeldSuffix, Amount: new(big.Int).Neg(debit.Change()).String()}}
}

// ClosingAdds returns the adds that release the reservation r, make the payments, and return the rest.
// Without payments, they void r. It returns ErrAboveHold if the payments sum to more than r holds.
func (r *Record) ClosingAdds(payments []Add) ([]Add, error) {
	paid := Sum(payments)
	if len(payments) > 0 && paid.Sign() <= 0 {
		return nil, fmt.Errorf("the adds of a capture must sum to a positive amount, but sum to %v", paid)
	}

	rest := new(big.Int).Sub(r.Reserved(), paid)
	if rest.Sign() < 0 {
		return nil, fmt.Errorf("%w: it takes %v of %v", ErrAboveHold, paid, r.Reserved())
	}

	release := Add{Key: r.Payer() + HeldSuffix, Amount: r.Adds[0].Amount, Min: "0"}
	// The payer gets an add even of 0, so that its statement shows the closing.
	refund := Add{Key: r.Payer(), Amount: rest.String()}
	return append([]Add{release, refund}, payments...), nil
}

// Sum returns the sum of the amounts of valid adds.
func Sum(adds []Add) *big.Int {
	sum := new(big.Int)
	for i := range adds {
		sum.Add(sum, adds[i].Change())
	}
	return sum
}

// checkHold returns an error unless r has the form that its action requires. The accessors of this file
// rely on that form.
func (r *Record) checkHold() error {
	switch {
	case r.IsEarlyVoid():
		return r.checkEarlyVoid()
	case r.Hold == nil:
		return nil
	case r.IsReservation():
		return r.checkReservation()
	case !r.IsClosing():
		// A declined closing would use up the only key under which the money can be released.
		return errors.New("its hold is neither a reservation nor an applied capture or void")
	case r.Hold.Timeout != "":
		return errors.New("only a reservation has a timeout")
	case len(r.Adds) < 2 || r.Adds[0].Key != r.Adds[1].Key+HeldSuffix:
		return errors.New("its first two adds do not release a hold")
	case r.hasAction(Void) != (len(r.Payments()) == 0):
		return errors.New("a capture must have payments, and a void must have none")
	}
	return nil
}

func (r *Record) checkEarlyVoid() error {
	if !r.hasAction(Void) || len(r.Adds) > 0 {
		return errors.New("only a void without adds can have the reason voided")
	}
	return nil
}

func (r *Record) checkReservation() error {
	if seconds := r.TimeoutSeconds(); seconds < 1 || seconds > MaxTimeout {
		return fmt.Errorf("its timeout is not between 1 and %d seconds", MaxTimeout)
	}

	startsWithDebit := len(r.Adds) > 0 && strings.HasPrefix(r.Adds[0].Amount, "-")
	if !startsWithDebit || !slices.Equal(r.Adds, ReservationAdds(r.Adds[0])) {
		return errors.New("its adds are not one debit, and the same amount for that account's " + HeldSuffix)
	}
	return nil
}
