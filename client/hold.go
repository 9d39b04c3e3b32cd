package client

import (
	"cmp"
	"context"
	"errors"
	"math/big"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A hold is a reservation, any number of increases and partial captures, and a closing, which is the final
// capture or a void. docs/reference/format/transfer.md specifies them.

// These match the *Error with which the ledger rejects a step of a hold. The rejected attempt has written
// nothing, but the error is an *OutcomeUnknownError if an earlier attempt of the call may have arrived.
var (
	// ErrHoldNotFound indicates that the reservation has not arrived. Repeat the call once it has.
	ErrHoldNotFound = errors.New("no hold has this key")
	// ErrHoldExceeded indicates a capture of more than its hold has left. The hold stays open.
	ErrHoldExceeded = transfer.ErrAboveHold
	// ErrHoldNotDue indicates that [Client.ExpireHold] was called before the hold's deadline.
	ErrHoldNotDue = errors.New("the hold has not reached its deadline")
)

var holdErrors = map[Code]error{"hold_not_found": ErrHoldNotFound, "hold_exceeded": ErrHoldExceeded, "hold_not_due": ErrHoldNotDue}

// Is reports whether target is the ErrHoldNotFound, ErrHoldExceeded or ErrHoldNotDue that e's code stands for.
func (e *Error) Is(target error) bool { return target != nil && holdErrors[e.Code] == target }

// CodeVoided is the reason of a reservation that is declined because its void has arrived first.
const CodeVoided Code = transfer.Voided

// The reasons of a conflict with the closing of a hold.
const (
	CodeHoldCaptured Code = transfer.HoldCaptured
	CodeHoldVoided   Code = transfer.HoldVoided
	CodeHoldExpired  Code = transfer.HoldExpired
)

// A HoldAction is the kind of a [HoldStep].
type HoldAction string

// The actions of a hold. Each has a short form, which describes its outcomes.
const (
	HoldReserve  HoldAction = transfer.Reserve  // the only add is the debit; see [Client.Reserve]
	HoldIncrease HoldAction = transfer.Increase // without adds; see [Client.Increase]
	HoldCapture  HoldAction = transfer.Capture  // the adds are the payments; see [Client.Capture]
	HoldVoid     HoldAction = transfer.Void     // without adds or a subject; see [Client.Void]
	HoldExpire   HoldAction = transfer.Expire   // also without data; see [Client.ExpireHold]
)

// A HoldStep makes a [Transfer] a step of the hold that has the transfer's key.
type HoldStep struct {
	Action  HoldAction
	Timeout time.Duration // only for HoldReserve; as in Reservation
	// Step is the id of an increase or a partial capture, which has 1 to 256 bytes without "+" or "/". Each id of
	// a hold has one outcome. A capture without an id is the final one.
	Step   string
	Amount *big.Int // only for HoldIncrease; positive
	// Exceed lets the final capture take more than is left, if the payer's minimum and state allow that.
	Exceed bool
	// Force applies [TransferAdd.Force] to an increase, or to the excess of the final capture. It implies Exceed.
	Force bool
}

// A Reservation sets an amount of an account aside, until it is captured or voided.
type Reservation struct {
	// Key identifies the hold, as in [Transfer]. It must be under the records prefix of a book, and must
	// not end in "+close".
	Key string
	// Debit has the payer's account and a negative amount.
	Debit TransferAdd
	// Timeout is the time from the reservation to its deadline, rounded up to whole seconds. Nothing
	// happens at the deadline by itself; see [Client.ExpireHold].
	Timeout time.Duration
	Data    any    // as in Transfer
	Subject string // likewise
}

func (r *Reservation) toTransfer() Transfer {
	return Transfer{Key: r.Key, Adds: []TransferAdd{r.Debit}, Hold: &HoldStep{Action: HoldReserve, Timeout: r.Timeout},
		Data: r.Data, Subject: r.Subject}
}

// Reserve moves an amount from an account to that account's key followed by "+held". It is a transfer,
// with the outcomes and errors of [Client.SubmitTransfer], and needs a book; see [AccountRules].
// TransferAppliedBefore does not mean that the hold is still open.
func (c *Client) Reserve(ctx context.Context, r Reservation) (TransferResult, error) {
	return c.submitAs(ctx, "reservation", r.toTransfer())
}

// Increase adds a positive amount to the hold key, once for the id step. It can be declined like a reservation,
// which leaves the hold as it was. The deadline does not move. The outcome is TransferConflict if the hold was
// declined or is closed. It fails with ErrHoldNotFound before the reservation, and otherwise like
// [Client.SubmitTransfer].
//
// To force the increase or to store data with it, submit a [Transfer] with HoldIncrease.
func (c *Client) Increase(ctx context.Context, key, step string, amount *big.Int) (TransferResult, error) {
	return c.submitAs(ctx, "increase", Transfer{Key: key, Hold: &HoldStep{Action: HoldIncrease, Step: step, Amount: amount}})
}

// Capture pays t.Adds, which sum to a positive amount, from the hold t.Key. It closes the hold and returns the
// rest to the payer, unless t.Hold has a Step. It succeeds even after the deadline, unless the hold has been
// voided. The outcome is TransferConflict if the hold was declined or is closed in another way, or if the step has
// other content. t.Hold may be nil, and its Action is ignored.
//
// A capture is never declined. With ErrHoldNotFound, ErrHoldExceeded or the *Error of a rejected add, the
// hold is unchanged. Other errors are as in [Client.SubmitTransfer].
func (c *Client) Capture(ctx context.Context, t Transfer) (TransferResult, error) {
	return c.submitAs(ctx, "capture", t.asCapture())
}

func (t Transfer) asCapture() Transfer {
	step := *cmp.Or(t.Hold, new(HoldStep))
	step.Action = HoldCapture
	t.Hold = &step
	return t
}

// Void closes a hold, and returns what it has left to the payer. The outcome is TransferConflict if the hold
// has its final capture. It is TransferDeclined if no money was held: if the reservation has not arrived yet, Void
// declines it permanently, with the reason CodeVoided. Errors are as in [Client.SubmitTransfer].
//
// To store data with a void, submit a [Transfer] with HoldVoid.
func (c *Client) Void(ctx context.Context, key string) (TransferResult, error) {
	return c.submitAs(ctx, "void", Transfer{Key: key, Hold: &HoldStep{Action: HoldVoid}})
}

// ExpireHold is like [Client.Void], and marks the record as an expiry. It fails with ErrHoldNotDue unless
// both this machine's clock and a node's have passed the deadline of an open hold, and with
// ErrHoldNotFound if there is no reservation. scribe holds expire calls it for every overdue hold.
//
// After a restore, a recovery or a failover, the node rejects it with CodeRuleViolated and the rule
// "expiry_paused", until [Client.MarkChecklist] has made the mark "holds".
func (c *Client) ExpireHold(ctx context.Context, key string) (TransferResult, error) {
	return c.submitAs(ctx, "expiry", Transfer{Key: key, Hold: &HoldStep{Action: HoldExpire}})
}

// Validate returns the reason why [Client.Reserve] would reject r as invalid, or nil. It sends no request.
func (r *Reservation) Validate() error {
	t := r.toTransfer()
	return t.Validate()
}

// ValidateCapture is like [Transfer.Validate], for [Client.Capture].
func (t *Transfer) ValidateCapture() error {
	capture := t.asCapture()
	return capture.Validate()
}

// ValidateHoldKey returns the reason why no hold can have key, or nil.
func ValidateHoldKey(key string) error {
	return (&Transfer{Key: key, Hold: &HoldStep{Action: HoldVoid}}).Validate()
}
