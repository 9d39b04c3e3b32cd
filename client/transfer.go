package client

import (
	"context"
	"fmt"
	"math/big"

	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

// The node decides each transfer. The client sends it (transfer_post.go), and verifies the node's reply
// (transfer_verify.go). docs/reference/format/transfer.md specifies both.

// A Transfer moves amounts between balances, at most once for its Key.
type Transfer struct {
	// Key is the key of the transfer's record, such as "transfers/" followed by a payment's id. It
	// must not end in "/data".
	Key string
	// Adds are the debits and credits. There are at least two, and their amounts sum to 0, unless
	// the transfer is a step of a hold or a sweep.
	Adds []TransferAdd
	// Hold, if not nil, makes the transfer a step of the hold Key.
	Hold *HoldStep
	// Sweep, if not nil, lets the node choose the amount. The transfer then has neither Adds nor a Hold.
	Sweep *Sweep
	// Data, if not nil, is stored with the record, as encoded by json.Marshal. It is part of the
	// transfer's content, so it must be the same in every delivery of the transfer. Half of a surrogate
	// pair is stored as U+FFFD.
	Data any
	// Subject, if set, encrypts Data as in [PutOptions]. An erasure leaves the outcome and the amounts.
	Subject string
}

// A Sweep moves what the account From has to the account To. It leaves a positive minimum, and never overdraws.
// A sweep of an empty account is applied too, and uses up its key. A verifying client proves that the amount
// is within UpTo, but not that the account had no more.
type Sweep struct {
	From, To string
	UpTo     *big.Int // the positive cap, or nil for none
}

// A TransferAdd is a debit of a transfer if its amount is negative, and otherwise a credit.
type TransferAdd struct {
	Key    string // valid UTF-8
	Amount *big.Int
	// Min and Max are optional inclusive bounds of the new balance. They only tighten those of the account and
	// its book, and are not part of the transfer's content.
	Min, Max *big.Int
	IfExists bool // decline the transfer if the key has no live version, instead of counting it as 0
	// Force lets a debit ignore a freeze, and the minimum of the account and of its book. The access key must
	// be an admin's or in [AccountRules.ForceBy].
	Force bool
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
	Swept    *big.Int      // with TransferApplied or TransferAppliedBefore: the amount of a sweep
	Reason   DeclineReason // with TransferDeclined, and with the TransferConflict of a closed hold
	Existing *Value        // with TransferConflict: the value under the key, which may be erased
	Err      error         // with TransferUnknown

	// AmountsUnproven accompanies TransferAppliedBefore if a client with Options.Verifiers has proven the
	// record, but could not prove that the balances have moved by its amounts and within this call's bounds.
	AmountsUnproven bool
}

// A DeclineReason identifies the add for which a transfer was declined.
type DeclineReason struct {
	// Code is CodeBoundViolated, CodeAccountFrozen, CodeAccountClosed, CodeIntegerOverflow, CodeKeyNotFound
	// or CodeVoided. A conflict has only CodeHoldCaptured, CodeHoldVoided or CodeHoldExpired, and no other field.
	Code    Code
	Key     string   // of the add; empty with CodeVoided
	Balance *big.Int // before the add; nil if the key has none
	// Bound and Source accompany CodeBoundViolated, unless a client of 0.10.0 has written the record.
	Bound  *big.Int
	Source BoundSource
}

// A BoundSource says who has set the bound that declines a transfer.
type BoundSource string

// The sources of a bound.
const (
	BoundFromRequest BoundSource = terms.FromRequest // the Min or Max of the add
	BoundFromTerms   BoundSource = terms.FromTerms   // the account's [AccountTerms]
	BoundFromRules   BoundSource = terms.FromRules   // the book's [AccountRules]; only the audit proves this bound
)

// SubmitTransfer applies t or declines it, unless an earlier call has done either. The outcome lasts as
// long as the record under t.Key, for all clients and access keys. With Options.Verifiers, it is proven.
//
// A decline and a conflict are results, and not errors. After an error, the transfer has no known outcome:
// repeat the call, once the cause is fixed if the ledger has rejected the request. If the failed call
// did move the money, the repetition gets TransferAppliedBefore, and no call gets TransferApplied.
// Unless the error is an *OutcomeUnknownError, this call has certainly not made the transfer.
func (c *Client) SubmitTransfer(ctx context.Context, t Transfer) (TransferResult, error) {
	return c.submitAs(ctx, "transfer", t)
}

// submitAs implements SubmitTransfer. Its error calls an invalid t by the given noun.
func (c *Client) submitAs(ctx context.Context, noun string, t Transfer) (TransferResult, error) {
	call, err := t.newCall()
	if err != nil {
		err = fmt.Errorf("client: invalid %s: %w", noun, err)
		return TransferResult{Outcome: TransferUnknown, Err: err}, err
	}

	c.prepareTransfer(ctx, call)
	reply := c.shareTransfer(ctx, call)

	v := transferVerifier{c: c}
	result := v.acceptReplies(ctx, []*transferCall{call}, []*transferReply{reply})[0]
	return result, result.Err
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

// A TransferList is up to 10,000 transfers and steps of holds, which are decided in their order.
type TransferList struct {
	Transfers []Transfer
	// SkipRejected decides the later transfers as if one that the ledger rejects with a status below 500 were
	// not in the list. Set it only if the rejected transfers will not be repeated.
	SkipRejected bool
}

// SubmitTransfers is [Client.SubmitTransferList] for a list without options.
func (c *Client) SubmitTransfers(ctx context.Context, transfers []Transfer) ([]TransferResult, error) {
	return c.SubmitTransferList(ctx, TransferList{Transfers: transfers})
}

// SubmitTransferList is like [Client.SubmitTransfer] for a list, whose transfers share requests and proofs.
// Each has its own result and error. Later transfers may overtake one that has no outcome, but they get
// CodeEarlierUndecided if they have its key, or if one of its accounts would decline them.
// It returns an error only if a transfer is invalid, and has then sent nothing.
func (c *Client) SubmitTransferList(ctx context.Context, list TransferList) ([]TransferResult, error) {
	if len(list.Transfers) > maxTransfers {
		return nil, fmt.Errorf("client: %d transfers exceed the limit of %d for one call", len(list.Transfers), maxTransfers)
	}
	calls := make([]*transferCall, len(list.Transfers))
	for i := range list.Transfers {
		var err error
		calls[i], err = list.Transfers[i].newCall()
		if err != nil {
			return nil, &InvalidTransferError{Index: i, Err: err}
		}
	}

	s := listSender{transferVerifier: transferVerifier{c: c, lastsLong: CodeKeyStoreUnavailable},
		request: listRequest{skipRejected: list.SkipRejected}, isUndecided: make(map[string]bool)}
	return s.sendAll(ctx, calls), nil
}
