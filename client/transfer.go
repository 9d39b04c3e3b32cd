package client

import (
	"context"
	"fmt"
	"math/big"
)

// A transfer is decided by whichever call first creates its record, which is a put if absent. That
// call either moves the money in the same batch, or records a decline. Every other call reads the
// record. docs/reference/format/transfer.md specifies the steps, which all clients share.

// A Transfer moves amounts between balances, at most once for its Key.
type Transfer struct {
	// Key is the key of the transfer's record, such as "transfers/" followed by a payment's id. It
	// must not end in "/data".
	Key string
	// Adds are the debits and credits. There are at least two, and their amounts sum to 0.
	Adds []TransferAdd
	// Data, if not nil, is stored with the record, as encoded by json.Marshal. It is part of the
	// transfer's content, so it must be the same in every delivery of the transfer. Half of a surrogate
	// pair is stored as U+FFFD.
	Data any
	// Subject, if set, encrypts Data as in [PutOptions]. An erasure leaves the outcome and the amounts.
	Subject string
}

// A TransferAdd is a debit of a transfer if its amount is negative, and otherwise a credit.
type TransferAdd struct {
	Key      string // valid UTF-8
	Amount   *big.Int
	Min, Max *big.Int // inclusive bounds of the new balance; nil is unbounded
	IfExists bool     // decline the transfer if the key has no live version, instead of counting it as 0
}

// A TransferOutcome is the result of one call for a transfer.
type TransferOutcome string

const (
	// TransferApplied indicates that this call moved the money. At most one call gets this outcome.
	TransferApplied TransferOutcome = "applied"
	// TransferAppliedBefore indicates that an earlier call with the same content moved the money.
	TransferAppliedBefore TransferOutcome = "applied_before"
	// TransferDeclined indicates that no money has moved under the key, and that none will.
	TransferDeclined TransferOutcome = "declined"
	// TransferConflict indicates that the key belongs to a transfer with other content, or has a value
	// that is not a transfer's record. This call has changed nothing.
	TransferConflict TransferOutcome = "conflict"
	// TransferUnknown accompanies an error. Repeat the transfer to learn its outcome.
	TransferUnknown TransferOutcome = "unknown"
)

// A TransferResult is the outcome of a transfer, with its details.
type TransferResult struct {
	Outcome TransferOutcome
	Seq     uint64 // of the value under the transfer's key
	Proven  Proven // set by a client with Options.Verifiers

	Receipt  BatchReceipt  // with TransferApplied; it has the new balances
	Reason   DeclineReason // with TransferDeclined
	Existing *Value        // with TransferConflict: the value under the key, which may be erased
	Err      error         // with TransferUnknown

	// AmountsUnproven accompanies TransferAppliedBefore if a client with Options.Verifiers has proven the
	// record, but could not prove that the balances have moved by its amounts and within its bounds.
	AmountsUnproven bool
}

// A DeclineReason identifies the add for which a transfer was declined.
type DeclineReason struct {
	Code    Code     // CodeBoundViolated, CodeIntegerOverflow, CodeKeyNotFound or CodeVoided
	Key     string   // of the add; empty with CodeVoided
	Balance *big.Int // before the add; nil if the key has none
}

// SubmitTransfer applies t or declines it, unless an earlier call has done either. The outcome lasts as
// long as the record under t.Key, for all clients and access keys. With Options.Verifiers, it is proven.
//
// A decline and a conflict are results, and not errors. After an error, the outcome is not known:
// repeat the call, once the cause is fixed if the ledger has rejected the request. If the failed call
// did move the money, the repetition gets TransferAppliedBefore, and no call gets TransferApplied.
// An *Error with CodeRuleViolated is definite: the call has written nothing, and t.Key is still free.
func (c *Client) SubmitTransfer(ctx context.Context, t Transfer) (TransferResult, error) {
	request, err := newTransferRequest(&t)
	if err != nil {
		return invalidTransfer("transfer", err)
	}
	result := c.decideTransfers(ctx, []*transferRequest{request})[0]
	return result, result.Err
}

func invalidTransfer(kind string, cause error) (TransferResult, error) {
	err := fmt.Errorf("client: invalid %s: %w", kind, cause)
	return TransferResult{Outcome: TransferUnknown, Err: err}, err
}

// An InvalidTransferError identifies the transfer for which [Client.SubmitTransfers] rejected its list.
type InvalidTransferError struct {
	Index int // in the list, from 0
	Err   error
}

func (e *InvalidTransferError) Error() string {
	return fmt.Sprintf("client: invalid transfer %d: %v", e.Index, e.Err)
}

func (e *InvalidTransferError) Unwrap() error { return e.Err }

// maxTransfers limits the transfers of one call.
const maxTransfers = 10_000

// SubmitTransfers is like [Client.SubmitTransfer] for up to 10,000 transfers, which share requests and
// proofs. They are decided in their order, and each has its own result and error. Later transfers may
// overtake one whose outcome is unknown, but none is declined for an account to which that one adds.
// It returns an error only if a transfer is invalid, and has then sent nothing.
func (c *Client) SubmitTransfers(ctx context.Context, transfers []Transfer) ([]TransferResult, error) {
	if len(transfers) > maxTransfers {
		return nil, fmt.Errorf("client: %d transfers exceed the limit of %d for one call", len(transfers), maxTransfers)
	}
	requests := make([]*transferRequest, len(transfers))
	for i := range transfers {
		var err error
		requests[i], err = newTransferRequest(&transfers[i])
		if err != nil {
			return nil, &InvalidTransferError{Index: i, Err: err}
		}
	}
	return c.decideTransfers(ctx, requests), nil
}
