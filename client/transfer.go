package client

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"sync"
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
	// transfer's content, so it must be the same in every delivery of the transfer.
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
}

// A DeclineReason identifies the add for which a transfer was declined.
type DeclineReason struct {
	Code    Code     // CodeBoundViolated, CodeIntegerOverflow or CodeKeyNotFound
	Key     string   // of the add
	Balance *big.Int // before the add; nil if the key has none
}

// SubmitTransfer applies t or declines it, unless an earlier call has done either. The outcome lasts as
// long as the record under t.Key, for all clients and access keys. With Options.Verifiers, it is proven.
//
// A decline and a conflict are results, and not errors. After an error, the outcome is not known:
// repeat the call, once the cause is fixed if the ledger has rejected the request. If the failed call
// did move the money, the repetition gets TransferAppliedBefore, and no call gets TransferApplied.
func (c *Client) SubmitTransfer(ctx context.Context, t Transfer) (TransferResult, error) {
	request, err := newTransferRequest(&t)
	if err != nil {
		err = fmt.Errorf("client: invalid transfer: %w", err)
		return TransferResult{Outcome: TransferUnknown, Err: err}, err
	}
	result := c.runTransfer(ctx, request)
	return result, result.Err
}

// maxTransfers limits the transfers of one call.
const maxTransfers = 10_000

// SubmitTransfers is like [Client.SubmitTransfer] for up to 10,000 independent transfers, which share
// requests and proofs. They are applied in any order, and each has its own result and error. It
// returns an error only if a transfer is invalid, and has then sent nothing.
func (c *Client) SubmitTransfers(ctx context.Context, transfers []Transfer) ([]TransferResult, error) {
	if len(transfers) > maxTransfers {
		return nil, fmt.Errorf("client: %d transfers exceed the limit of %d for one call", len(transfers), maxTransfers)
	}
	requests := make([]*transferRequest, len(transfers))
	for i := range transfers {
		var err error
		requests[i], err = newTransferRequest(&transfers[i])
		if err != nil {
			return nil, fmt.Errorf("client: invalid transfer %d: %w", i, err)
		}
	}

	results := make([]TransferResult, len(requests))
	for start := 0; start < len(requests); start += maxSharedCalls {
		end := min(start+maxSharedCalls, len(requests))
		var running sync.WaitGroup
		for i := start; i < end; i++ {
			// Concurrent batches share a list of writes.
			running.Go(func() { results[i] = c.runTransfer(ctx, requests[i]) })
		}
		running.Wait()
		if isOutage(results[start:end]) {
			// Each further group would spend all its retries too.
			notSent := fmt.Errorf("client: the transfer was not sent, because earlier ones failed: %w", results[start].Err)
			for i := end; i < len(results); i++ {
				results[i] = TransferResult{Outcome: TransferUnknown, Err: notSent}
			}
			break
		}
	}
	return results, nil
}

// isOutage reports whether all transfers have failed, and none of them because of its own request.
func isOutage(results []TransferResult) bool {
	for _, result := range results {
		response, isResponse := errors.AsType[*Error](result.Err)
		isOwnFault := isResponse && response.Status < http.StatusInternalServerError
		if result.Err == nil || isOwnFault {
			return false
		}
	}
	return true
}

// runTransfer is decideTransfer with the error as part of the result.
func (c *Client) runTransfer(ctx context.Context, t *transferRequest) TransferResult {
	result, err := c.decideTransfer(ctx, t)
	if err != nil {
		return TransferResult{Outcome: TransferUnknown, Err: err}
	}
	return result
}

func (c *Client) decideTransfer(ctx context.Context, t *transferRequest) (TransferResult, error) {
	if t.subject != "" {
		// A redelivery after an erasure must not send the data again, or create a new subject key.
		result, hasRecord, err := c.readTransfer(ctx, t)
		if err != nil || hasRecord {
			return result, err
		}
	}

	receipt, err := c.sendTransferBatch(ctx, t.applyingOps())
	switch {
	case err == nil && receipt.Repeated:
		// No earlier request has this record's salt, so the request has lost its commitments on the way.
		return TransferResult{}, unknownTransfer(invalidProof("record", "the adds of entry %d do not commit to the transfer", receipt.FirstSeq))
	case err == nil:
		return TransferResult{Outcome: TransferApplied, Seq: receipt.FirstSeq, Proven: receipt.Proven, Receipt: receipt}, nil
	case errors.As(err, new(*OutcomeUnknownError)), IsCode(err, CodeIdempotencyMismatch):
		// The idempotency key is new, so a mismatch means that an altered attempt was applied.
		return TransferResult{}, unknownTransfer(err)
	case isRecordTaken(err):
		return c.readDecidedTransfer(ctx, t)
	}
	reason, isDecline := t.declineReason(err)
	if !isDecline {
		return TransferResult{}, err
	}
	return c.declineTransfer(ctx, t, reason)
}

// declineTransfer records a decline. Until the record exists, another call can still apply the
// transfer, so a failure here must not look like a decline.
func (c *Client) declineTransfer(ctx context.Context, t *transferRequest, reason DeclineReason) (TransferResult, error) {
	receipt, err := c.sendTransferBatch(ctx, t.decliningOps(reason))
	if isRecordTaken(err) {
		return c.readDecidedTransfer(ctx, t)
	}
	if err != nil {
		return TransferResult{}, unknownTransfer(err)
	}
	return TransferResult{Outcome: TransferDeclined, Seq: receipt.FirstSeq, Proven: receipt.Proven, Reason: reason}, nil
}

// sendTransferBatch sends ops under a new idempotency key, so a receipt can only be this call's.
func (c *Client) sendTransferBatch(ctx context.Context, ops []BatchOp) (BatchReceipt, error) {
	return c.callBatch(ctx, ops, "", c.verifiesReads())
}

// isRecordTaken reports whether err rejects a transfer's batch because the record's key has a value.
func isRecordTaken(err error) bool {
	rejection, isRejection := errors.AsType[*Error](err)
	return isRejection && rejection.Code == CodePreconditionFailed && rejection.OpIndex == 0
}

// readDecidedTransfer returns the result of a transfer whose record another call has written.
func (c *Client) readDecidedTransfer(ctx context.Context, t *transferRequest) (TransferResult, error) {
	result, hasRecord, err := c.readTransfer(ctx, t)
	if err != nil {
		return TransferResult{}, unknownTransfer(err)
	}
	if !hasRecord {
		return TransferResult{}, unknownTransfer(fmt.Errorf("the record %q was deleted during the call", t.key))
	}
	return result, nil
}

// readTransfer returns the result that the value under the transfer's key implies, if there is one.
func (c *Client) readTransfer(ctx context.Context, t *transferRequest) (_ TransferResult, hasRecord bool, _ error) {
	keys := []string{t.key}
	if t.subject != "" {
		keys = append(keys, t.dataKey())
	}
	read, err := c.GetMany(ctx, keys, GetOptions{})
	if err != nil {
		return TransferResult{}, false, err
	}
	record := read.Values[0]
	if record == nil {
		return TransferResult{}, false, nil
	}
	var dataEntry *Value
	if t.subject != "" {
		dataEntry = read.Values[1]
	}
	result, err := t.resultOf(record, dataEntry)
	return result, true, err
}

// unknownTransfer reports err as an unknown outcome. It drops the idempotency key of a failed batch,
// because the caller repeats the transfer and not that batch.
func unknownTransfer(err error) error {
	if unknown, ok := errors.AsType[*OutcomeUnknownError](err); ok {
		err = unknown.Err
	}
	return &OutcomeUnknownError{Err: err}
}
