package accounts

import (
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A Hold is the state of an applied reservation.
type Hold struct {
	Payer    string
	Reserved *big.Int
	Tally    *big.Int // what its increases and partial captures have added
	// HasForeignTally indicates that the tally's key has a value that no step of this hold has written.
	HasForeignTally bool
	IsClosed        bool

	seq uint64 // of the reservation
}

// NewHold returns the state that the applied reservation in entry seq leaves, if its other keys have no value.
func NewHold(seq uint64, reservation *transfer.Record) *Hold {
	return &Hold{Payer: reservation.Payer(), Reserved: reservation.Reserved(), Tally: new(big.Int), seq: seq}
}

// Basis returns the payer of h, and the amount that it has left.
func (h *Hold) Basis() transfer.Basis {
	return transfer.Basis{Payer: h.Payer, Amount: new(big.Int).Add(h.Reserved, h.Tally)}
}

// Apply changes h as one of its later records does.
func (h *Hold) Apply(r *transfer.Record) {
	h.IsClosed = h.IsClosed || r.IsClosing()
	if r.IsStep() {
		h.Tally.Add(h.Tally, r.HeldChange())
	}
}

// A Version is a live value.
type Version struct {
	Seq         uint64
	ContentType string
	Value       []byte
}

// A Finder returns the live version of a key, or nil.
type Finder func(key string) (*Version, error)

// ReadHold returns the hold with a key, or nil if that key has no applied reservation.
func (find Finder) ReadHold(key string) (*Hold, error) {
	stored, err := find(key)
	if stored == nil {
		return nil, err
	}
	reservation := ParseHoldRecord(stored.ContentType, stored.Value)
	if reservation == nil || !reservation.OpensHold() {
		return nil, nil
	}

	closing, err := find(key + transfer.CloseSuffix)
	if err != nil {
		return nil, err
	}
	tally, err := find(key + transfer.TallySuffix)
	if err != nil {
		return nil, err
	}

	hold := NewHold(stored.Seq, reservation)
	hold.IsClosed = closing != nil
	if tally != nil {
		hold.setTally(tally)
	}
	return hold, nil
}

// setTally takes the live value under the key of h's tally.
func (h *Hold) setTally(v *Version) {
	// A balance from before the book could otherwise release the money of other holds.
	sum, err := integer.ParseValue(v.Value)
	h.HasForeignTally = err != nil || !integer.IsBalance(v.ContentType) || v.Seq < h.seq
	if !h.HasForeignTally {
		h.Tally = sum.Big()
	}
}

// ReservationKey returns the key of the reservation that a closing under key belongs to.
func ReservationKey(key string) (_ string, isClosingKey bool) {
	return strings.CutSuffix(key, transfer.CloseSuffix)
}

// FollowsReservation reports whether r needs the state of its hold.
func FollowsReservation(r *transfer.Record) bool { return r.IsStep() || r.IsClosing() }

// checkLaterStep checks an applied record that follows a reservation. hold may be nil.
func (b *Book) checkLaterStep(key string, r *transfer.Record, hold *Hold) *Violation {
	request := r.HoldRequest(key)
	switch {
	case (r.IsStep() || r.HasExcess()) && !b.IsDecidedByNode():
		return Violate(RuleDecidedBy, key, "%s", needsConversion("increases, partial captures and excesses"))
	case hold == nil || request.RecordKey() != key || !b.IsRecordKey(request.Key):
		return Violate(RuleHold, key, "no hold was reserved under this id")
	case r.IsStep() && hold.IsClosed:
		// The rule record_once rejects a second closing.
		return Violate(RuleHold, key, "the hold is closed")
	case r.IsStep() && hold.HasForeignTally:
		return Violate(RuleHold, key, "the key %q has another value, so this hold can only be captured once or voided",
			request.Key+transfer.TallySuffix)
	}

	basis := hold.Basis()
	want, err := request.NewRecord(basis)
	if err != nil {
		return Violate(RuleHold, key, "%v", err)
	}
	if !slices.Equal(r.Adds, want.Adds) {
		return Violate(RuleHold, key, "the record's adds do not match its hold, which has %v left of the account %q", basis.Amount, basis.Payer)
	}
	return nil
}
