package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/tlog"
)

// A hold is two transfers: a reservation, and its closing, which is a capture or a void. This file turns
// the calls into requests, and hold_close.go decides the closings. docs/reference/format/transfer.md
// specifies both.

// The errors of the calls of a hold that the client makes. Such a call has written nothing.
var (
	// ErrHoldNotFound indicates that the reservation has not arrived. Repeat the call once it has.
	ErrHoldNotFound = errors.New("no hold has this key")
	// ErrHoldExceeded indicates a capture of more than was reserved. The hold stays open.
	ErrHoldExceeded = transfer.ErrAboveHold
	// ErrHoldNotDue indicates that [Client.ExpireHold] was called before the hold's deadline.
	ErrHoldNotDue = errors.New("the hold has not reached its deadline")
)

// CodeVoided is the reason of a reservation that is declined because its void has arrived first.
const CodeVoided Code = transfer.Voided

// maxHoldKeyBytes leaves space for the longest key that derives from a reservation's.
const maxHoldKeyBytes = tlog.MaxKeyBytes - len(transfer.CloseSuffix+transfer.DataSuffix)

// A Reservation sets an amount of an account aside, until it is captured or voided.
type Reservation struct {
	// Key identifies the hold, as in [Transfer]. It must be under the records prefix of a book, and must
	// not end in "+close".
	Key string
	// Debit has the payer's account, a negative amount, and the bounds that the book demands.
	Debit TransferAdd
	// Timeout is the time from the reservation to its deadline, rounded up to whole seconds. Nothing
	// happens at the deadline by itself; see [Client.ExpireHold].
	Timeout time.Duration
	Data    any    // as in Transfer
	Subject string // likewise
}

// Reserve moves an amount from an account to that account's key followed by "+held". It is a transfer,
// with the outcomes and errors of [Client.SubmitTransfer], and needs a book; see [AccountRules].
// TransferAppliedBefore does not mean that the hold is still open.
func (c *Client) Reserve(ctx context.Context, r Reservation) (TransferResult, error) {
	request, err := newReservationRequest(&r)
	if err != nil {
		return invalidTransfer("reservation", err)
	}

	result := c.decideTransfers(ctx, []*transferRequest{request})[0]
	return result, result.Err
}

// Capture closes the hold t.Key: it pays t.Adds, which sum to a positive amount, and returns the rest to
// the payer. It succeeds even after the deadline, unless the hold has been voided. The outcome is
// TransferConflict if the hold was declined, voided or captured with other content.
//
// A capture is never declined. With ErrHoldNotFound, ErrHoldExceeded or the *Error of a rejected add, it
// has changed nothing. Other errors are as in [Client.SubmitTransfer].
func (c *Client) Capture(ctx context.Context, t Transfer) (TransferResult, error) {
	closing, err := newCapture(&t)
	if err != nil {
		return invalidTransfer("capture", err)
	}
	return c.closeHold(ctx, closing)
}

// Void closes a hold, and returns its amount to the payer. The outcome is TransferConflict if the hold
// was captured. It is TransferDeclined if no money was held: if the reservation has not arrived yet, Void
// declines it permanently, with the reason CodeVoided. Errors are as in [Client.SubmitTransfer].
func (c *Client) Void(ctx context.Context, key string) (TransferResult, error) {
	closing, err := newVoid(key, json.RawMessage(jsonNull))
	if err != nil {
		return invalidTransfer("void", err)
	}
	return c.closeHold(ctx, closing)
}

// ExpireHold is like [Client.Void], and marks the record as an expiry. It fails with ErrHoldNotDue unless
// both this machine's clock and a node's have passed the deadline of an open hold, and with
// ErrHoldNotFound if there is no reservation. scribe holds expire calls it for every overdue hold.
//
// After a restore, a recovery or a failover, the node rejects it with CodeRuleViolated and the rule
// "expiry_paused", until [Client.MarkChecklist] has made the mark "holds".
func (c *Client) ExpireHold(ctx context.Context, key string) (TransferResult, error) {
	closing, err := newVoid(key, json.RawMessage(transfer.ExpiryData))
	if err != nil {
		return invalidTransfer("expiry", err)
	}

	closing.isExpiry = true
	return c.closeHold(ctx, closing)
}

// Validate returns the reason why [Client.Reserve] would reject r as invalid, or nil. It sends no request.
func (r *Reservation) Validate() error {
	_, err := newReservationRequest(r)
	return err
}

// ValidateCapture is like [Transfer.Validate], for [Client.Capture].
func (t *Transfer) ValidateCapture() error {
	_, err := newCapture(t)
	return err
}

// ValidateHoldKey returns the reason why no hold can have key, or nil.
func ValidateHoldKey(key string) error {
	switch {
	case strings.HasSuffix(key, transfer.CloseSuffix):
		return fmt.Errorf("its key %q ends in %s; give the key of the reservation", key, transfer.CloseSuffix)
	case len(key) > maxHoldKeyBytes:
		return fmt.Errorf("the key %.50q has more than %d bytes", key, maxHoldKeyBytes)
	}
	return checkRecordKey(key)
}

// checkHoldCall checks the key and the adds that the caller of a hold gives, and returns the adds' sum.
func checkHoldCall(key string, adds ...TransferAdd) (*big.Int, error) {
	if err := ValidateHoldKey(key); err != nil {
		return nil, err
	}

	for _, add := range adds {
		if strings.HasSuffix(add.Key, transfer.HeldSuffix) {
			return nil, fmt.Errorf("the key %q of an add ends in %s; give the key of the account", add.Key, transfer.HeldSuffix)
		}
	}
	ops, err := toAddOps(key, adds)
	return sumAmounts(ops), err
}

func newReservationRequest(r *Reservation) (*transferRequest, error) {
	amount, err := checkHoldCall(r.Key, r.Debit)
	switch {
	case err != nil:
		return nil, err
	case amount.Sign() >= 0:
		return nil, fmt.Errorf("the amount of its debit is %v, but must be negative", amount)
	case r.Timeout <= 0 || r.Timeout > transfer.MaxTimeout*time.Second:
		return nil, fmt.Errorf("its timeout is %v, but must be positive and at most 100 years", r.Timeout)
	}

	held := TransferAdd{Key: r.Debit.Key + transfer.HeldSuffix, Amount: amount.Neg(amount)}
	request, err := newTransferRequest(&Transfer{Key: r.Key, Adds: []TransferAdd{r.Debit, held}, Data: r.Data, Subject: r.Subject})
	if err != nil {
		return nil, err
	}

	seconds := (r.Timeout + time.Second - 1) / time.Second
	request.hold = &transfer.Hold{Action: transfer.Reserve, Timeout: strconv.FormatInt(int64(seconds), 10)}
	return request, nil
}

func newCapture(t *Transfer) (*holdClosing, error) {
	paid, err := checkHoldCall(t.Key, t.Adds...)
	if err != nil {
		return nil, err
	}
	if paid.Sign() <= 0 {
		return nil, fmt.Errorf("its amounts sum to %v, but must sum to the positive amount that it takes from the hold", paid)
	}

	request, err := newUnbalancedRequest(&Transfer{Key: t.Key + transfer.CloseSuffix, Adds: t.Adds, Data: t.Data, Subject: t.Subject})
	if err != nil {
		return nil, err
	}

	request.hold = &transfer.Hold{Action: transfer.Capture}
	return &holdClosing{holdKey: t.Key, partial: request}, nil
}

func newVoid(key string, data json.RawMessage) (*holdClosing, error) {
	if err := ValidateHoldKey(key); err != nil {
		return nil, err
	}

	request := &transferRequest{key: key + transfer.CloseSuffix, data: data, hold: &transfer.Hold{Action: transfer.Void}}
	return &holdClosing{holdKey: key, partial: request}, nil
}
