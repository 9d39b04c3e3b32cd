package transfer

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// HeldSuffix follows an account's key in the key that sums its open holds.
	HeldSuffix = "+held"
	// CloseSuffix follows a reservation's key in the key of its capture or void.
	CloseSuffix = "+close"
	// StepInfix is between a reservation's key and an id, in the key of an increase or a partial capture.
	StepInfix = "+step/"
	// TallySuffix follows a reservation's key in the key that sums what those steps have added to the hold.
	TallySuffix = "+steps"
	// maxStepBytes limits the id of such a step.
	maxStepBytes = 256
	// MaxTimeout is the longest timeout of a hold in seconds, which is 100 years.
	MaxTimeout = 100 * 365 * 24 * 60 * 60
)

// The actions of a Hold.
const (
	Reserve  = "reserve"
	Increase = "increase"
	Capture  = "capture"
	Void     = "void"
)

// Expire is the action with which a request asks for an expiry. Its record has the action Void.
const Expire = "expire"

// Voided is the code of the decline that a void stores if it arrives before its reservation.
const Voided = "voided"

// ExpiryData is the data that marks a void as an expiry.
const ExpiryData = `{"expired":true}`

// The codes of a conflict with the closing of a hold.
const (
	HoldCaptured = "hold_captured"
	HoldVoided   = "hold_voided"
	HoldExpired  = "hold_expired"
)

// A Hold marks a record as a step of a hold.
type Hold struct {
	Action string `json:"action"`
	// Timeout is the number of seconds from a reservation's entry to its deadline. Other steps have none.
	Timeout string `json:"timeout,omitempty"`
	// Step is the id of an increase or a partial capture. Other steps have none.
	Step string `json:"step,omitempty"`
}

func (r *Record) hasAction(action string) bool { return r.Hold != nil && r.Hold.Action == action }

// IsReservation reports whether r is an applied or a declined reservation.
func (r *Record) IsReservation() bool { return r.hasAction(Reserve) }

// OpensHold reports whether r is an applied reservation.
func (r *Record) OpensHold() bool { return r.IsReservation() && r.Outcome == Applied }

// IsStep reports whether r is an increase or a partial capture.
func (r *Record) IsStep() bool { return r.Hold != nil && r.Hold.Step != "" }

// IsCapture reports whether r is a partial or a final capture.
func (r *Record) IsCapture() bool { return r.hasAction(Capture) }

// IsClosing reports whether r is the final capture or the void of a reservation.
func (r *Record) IsClosing() bool { return r.releasesMoney() && !r.IsStep() }

// releasesMoney reports whether r is a closing or a partial capture.
func (r *Record) releasesMoney() bool {
	return (r.IsCapture() || r.hasAction(Void)) && r.Outcome == Applied
}

// HasExcess reports whether r releases less than it pays, and debits the payer with the difference.
func (r *Record) HasExcess() bool { return r.releasesMoney() && isNegative(r.Adds[1].Amount) }

// HoldKey returns the key of the reservation that the record under key belongs to. It returns key itself for a
// reservation, for a transfer without a hold, and if key lacks the ending that r needs.
func (r *Record) HoldKey(key string) string {
	switch {
	case r.IsStep():
		return strings.TrimSuffix(key, StepInfix+r.Hold.Step)
	case r.IsClosing():
		return strings.TrimSuffix(key, CloseSuffix)
	}
	return key
}

// IsExpiry reports whether r is a void whose data has the field of ExpiryData.
func (r *Record) IsExpiry() bool {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(r.Data, &fields) // Other data has no fields.
	return r.hasAction(Void) && string(fields["expired"]) == "true"
}

// IsEarlyVoid reports whether r declines a reservation that had not arrived when it was voided.
func (r *Record) IsEarlyVoid() bool { return r.Reason != nil && r.Reason.Code == Voided }

// Payer returns the account of a hold, or "" if r is an early void or has no hold.
func (r *Record) Payer() string {
	switch {
	case r.Hold == nil || r.IsEarlyVoid():
		return ""
	case r.releasesMoney():
		return r.Adds[1].Key
	}
	return r.Adds[0].Key
}

// HeldChange returns the amount that r has added to its hold. That is 0 for a decline, and without a hold.
func (r *Record) HeldChange() *big.Int {
	switch {
	case r.Hold == nil || r.Outcome != Applied:
		return new(big.Int)
	case r.releasesMoney():
		return r.Adds[0].Change()
	}
	return r.Adds[1].Change()
}

// EntryAdds returns the adds whose entries follow the applied record under a key: its own, and then the tally of
// an increase or a partial capture.
func (r *Record) EntryAdds(key string) []Add {
	if !r.IsStep() {
		return r.Adds
	}
	tally := Add{Key: r.HoldKey(key) + TallySuffix, Amount: r.HeldChange().String()}
	return append(slices.Clip(r.Adds), tally)
}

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
	case r.IsReservation() || r.hasAction(Increase):
		return 0, 1
	case r.HasExcess():
		return 1, len(r.Adds)
	case r.releasesMoney():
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
	return []Add{debit, {Key: debit.Key + HeldSuffix, Amount: negate(debit.Change())}}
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
		return cmp.Or(r.Hold.checkStep(), r.checkReservation())
	case r.Hold.Timeout != "":
		return errors.New("only a reservation has a timeout")
	case r.hasAction(Increase):
		return cmp.Or(r.Hold.checkStep(), r.checkHeldDebit())
	case !r.releasesMoney():
		// A declined capture or void would use up the only key under which the money can move.
		return errors.New("its hold is neither a reservation, an increase, nor an applied capture or void")
	case len(r.Adds) < 2 || r.Adds[0].Key != r.Adds[1].Key+HeldSuffix:
		return errors.New("its first two adds do not release a hold")
	case r.hasAction(Void) != (len(r.Payments()) == 0):
		return errors.New("a capture must have payments, and a void must have none")
	}
	return r.Hold.checkStep()
}

// checkStep checks the id of a step, in a record or in a request.
func (h *Hold) checkStep() error {
	switch {
	case h.Step == "" && h.Action == Increase:
		return errors.New("an increase needs an id of its own, so that its repetition reserves nothing")
	case h.Step == "":
		return nil
	case h.Action != Increase && h.Action != Capture:
		return errors.New("only an increase and a partial capture have an id of their own")
	}

	// These rules keep the step's key from being that of a closing, a tally or a record's data.
	isUsable := len(h.Step) <= maxStepBytes && utf8.ValidString(h.Step) && !strings.ContainsAny(h.Step, "+/") && h.Step != "data"
	if !isUsable {
		return fmt.Errorf(`the id %.50q of its step must be UTF-8 of at most %d bytes without "+" or "/", and not "data"`, h.Step, maxStepBytes)
	}
	return nil
}

func (r *Record) checkEarlyVoid() error {
	if !r.hasAction(Void) || r.IsStep() || len(r.Adds) > 0 {
		return errors.New("only a void without adds can have the reason voided")
	}
	return nil
}

func (r *Record) checkReservation() error {
	if seconds := r.TimeoutSeconds(); seconds < 1 || seconds > MaxTimeout {
		return fmt.Errorf("its timeout is not between 1 and %d seconds", MaxTimeout)
	}
	return r.checkHeldDebit()
}

func (r *Record) checkHeldDebit() error {
	startsWithDebit := len(r.Adds) > 0 && isNegative(r.Adds[0].Amount)
	if !startsWithDebit || !slices.Equal(r.Adds, ReservationAdds(r.Adds[0])) {
		return errors.New("its adds are not one debit, and the same amount for that account's " + HeldSuffix)
	}
	return nil
}
