package transfer

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
)

// ErrAboveHold indicates a capture of more than its hold has left.
var ErrAboveHold = errors.New("the capture exceeds the amount of its hold")

// A Basis is what the node reads from the ledger to turn a request into its record. An ordinary transfer and a
// reservation need none.
type Basis struct {
	Payer  string   // of a hold
	Amount *big.Int // that a hold has left, or that a sweep moves
	Floor  string   // of a sweep
}

// BasisOf returns the basis on which r would have given a valid record. It reports false if that record is of
// another kind than r, or has another id, timeout, cap or direction.
func (r *Request) BasisOf(stored *Record) (_ Basis, isSameKind bool) {
	switch {
	case stored.IsEarlyVoid() || !isSame(stored.Hold, r.recordedHold()) || !isSame(stored.Sweep, r.recordedSweep()):
		return Basis{}, false
	case r.Sweep != nil:
		// The amounts of an empty sweep do not show its direction.
		return Basis{Amount: stored.Swept(), Floor: stored.Adds[0].Min}, stored.Adds[0].Key == r.Sweep.From
	case r.FollowsReservation():
		return Basis{Payer: stored.Payer(), Amount: new(big.Int).Neg(stored.HeldChange())}, true
	}
	return Basis{}, true
}

func isSame[T comparable](a, b *T) bool { return a == b || (a != nil && b != nil && *a == *b) }

func (r *Request) recordedHold() *Hold {
	if r.Action() == Expire {
		return &Hold{Action: Void}
	}
	return r.Hold
}

func (r *Request) recordedSweep() *Sweep {
	if r.Sweep == nil {
		return nil
	}
	return &r.Sweep.Sweep
}

// NewRecord returns the record that applies r. A capture can fail with ErrAboveHold.
func (r *Request) NewRecord(b Basis) (*Record, error) {
	adds, err := r.newAdds(b)
	if err != nil {
		return nil, err
	}

	record := &Record{Outcome: Applied, Hold: r.recordedHold(), Sweep: r.recordedSweep(), Adds: adds, HasSubject: r.Subject != "", Salt: r.Salt}
	if !record.HasSubject {
		record.Data = r.Data
	}
	if r.Action() == Expire {
		record.Data = json.RawMessage(ExpiryData)
	}
	return record, nil
}

// NewEarlyVoid returns the record of a void whose reservation has not arrived.
func (r *Request) NewEarlyVoid() *Record {
	record := NewEarlyVoid()
	record.Data, record.Salt = r.Data, r.Salt
	return &record
}

func (r *Request) newAdds(b Basis) ([]Add, error) {
	switch {
	case r.Sweep != nil:
		return r.Sweep.newAdds(b)
	case r.Action() == Reserve:
		return ReservationAdds(r.Adds[0]), nil
	case r.Action() == Increase:
		return ReservationAdds(Add{Key: b.Payer, Amount: "-" + r.Amount, Force: r.Forces}), nil
	case r.FollowsReservation():
		return r.newReleaseAdds(b)
	}
	return r.Adds, nil
}

// newReleaseAdds returns the adds of a capture or a void: they release held money, return what is not paid, and
// make the payments.
func (r *Request) newReleaseAdds(b Basis) ([]Add, error) {
	paid := Sum(r.Adds)
	switch {
	case b.Amount.Sign() < 0:
		return nil, fmt.Errorf("a hold cannot have %v left", b.Amount)
	case r.Action() == Capture && paid.Sign() <= 0:
		return nil, fmt.Errorf("the adds of a capture must sum to a positive amount, but sum to %v", paid)
	case paid.Cmp(b.Amount) > 0 && !r.Exceeds && !r.Forces:
		return nil, fmt.Errorf("%w: it takes %v, and %v is left", ErrAboveHold, paid, b.Amount)
	}

	released := b.Amount
	if r.IsStep() {
		released = paid
	}
	rest := new(big.Int).Sub(released, paid)

	release := Add{Key: b.Payer + HeldSuffix, Amount: negate(released), Min: "0"}
	// The payer gets an add even of 0, so that its history has every step.
	refund := Add{Key: b.Payer, Amount: rest.String(), Force: r.Forces && rest.Sign() < 0}
	return append([]Add{release, refund}, r.Adds...), nil
}

// HoldRequest reverses NewRecord for the valid record of a hold under a key, without its data, its subject and its salt.
func (r *Record) HoldRequest(key string) *Request {
	request := &Request{Key: r.HoldKey(key), Hold: r.Hold, Adds: r.Adds}
	switch {
	case r.IsReservation():
		request.Adds = r.Adds[:1]
	case r.hasAction(Increase):
		request.Adds, request.Amount, request.Forces = nil, r.Adds[1].Amount, r.Adds[0].Force
	case r.releasesMoney():
		request.Adds = r.Payments()
		request.Exceeds = r.HasExcess()
		request.Forces = r.Adds[1].Force
	}
	return request
}
