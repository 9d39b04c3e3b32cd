package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// This file turns the node's replies into results, as "What a client proves" of
// docs/reference/format/transfer.md specifies. transfer_proof.go proves the records that a call has written.

// A transferVerifier accepts the replies to one call or one list.
type transferVerifier struct {
	c *Client
	// outage is a failure that any further request would only repeat.
	outage error
	// lastsLong is the code of a failure that is not retried. Thousands of transfers must not each wait for it.
	lastsLong Code
}

// A repliedTransfer is a transfer with the node's claim about it.
type repliedTransfer struct {
	*transferCall
	reply  *transferReply
	result *TransferResult
}

func (t repliedTransfer) settle(result TransferResult, err error) {
	if err != nil {
		result = t.fail(err)
	}
	*t.result = result
}

// acceptReplies returns one result for each transfer.
func (v *transferVerifier) acceptReplies(ctx context.Context, transfers []*transferCall, replies []*transferReply) []TransferResult {
	results := make([]TransferResult, len(transfers))
	var written, stored []repliedTransfer
	for i, reply := range replies {
		t := repliedTransfer{transfers[i], reply, &results[i]}
		isVerified := t.mode != proveNothing
		switch {
		case reply.err != nil:
			*t.result = t.fail(reply.err)
		case isVerified && reply.Record != "":
			written = append(written, t)
		case isVerified || reply.Outcome == TransferConflict:
			stored = append(stored, t)
		default:
			t.settle(t.parseReply(reply))
		}
	}

	v.proveWritten(ctx, written)
	v.readStored(ctx, stored)
	return results
}

// parseReply returns the unproven result that a reply claims, unless that is a conflict.
func (t *transferCall) parseReply(r *transferReply) (TransferResult, error) {
	at, err := parseTime(r.Time)
	if err != nil || r.Seq == nil {
		return TransferResult{}, invalidTransferResponse("a result has no seq or no time")
	}

	result := TransferResult{Outcome: r.Outcome, Seq: *r.Seq}
	balances, areIntegers := joinBalances(r.Balances)
	switch {
	case r.Outcome == TransferApplied && areIntegers && len(r.Balances) == t.countAdds():
		count := uint64(t.countEntries())
		result.Receipt = BatchReceipt{FirstSeq: *r.Seq, LastSeq: *r.Seq + count - 1, Count: count, Time: at, Balances: balances}
	case r.Outcome == TransferDeclined && r.Reason != nil:
		result.Reason = newDeclineReason(r.Reason)
	case r.Outcome != TransferAppliedBefore:
		return TransferResult{}, invalidTransferResponse("a result does not match its transfer")
	}

	if t.Sweep != nil && r.Outcome != TransferDeclined {
		result.Swept = parseBalance(r.Swept)
		if result.Swept == nil {
			return TransferResult{}, invalidTransferResponse("the result of a sweep has no amount")
		}
	}
	return result, nil
}

func newDeclineReason(r *transfer.Reason) DeclineReason {
	return DeclineReason{Code: Code(sanitizeText(r.Code)), Key: r.Key, Balance: parseBalance(r.Balance), Bound: parseBalance(r.Bound),
		Source: BoundSource(sanitizeText(r.Source))}
}

// proveWritten settles the transfers whose replies claim that this call has written their records.
func (v *transferVerifier) proveWritten(ctx context.Context, transfers []repliedTransfer) {
	prove := func(_ context.Context, i int) error {
		t := transfers[i]
		result, err := v.c.writes.proveTransfer(ctx, t.transferCall, t.reply)
		t.settle(result, err)
		if err != nil && isOutage(err) {
			return err
		}
		return nil
	}

	var outage error
	if len(transfers) == 1 {
		outage = prove(ctx, 0) // It needs no goroutine.
	} else {
		// A record can need requests of its own, if the node has not attached its proof.
		outage = proveEach(ctx, len(transfers), prove)
	}

	v.outage = cmp.Or(v.outage, outage)
	for _, t := range transfers {
		if t.result.Outcome == "" {
			*t.result = t.fail(outage)
		}
	}
}

// readStored settles the transfers whose replies claim that another call has decided them.
func (v *transferVerifier) readStored(ctx context.Context, transfers []repliedTransfer) {
	if len(transfers) == 0 {
		return
	}
	values, err := v.getStored(ctx, transfers)
	if err == nil {
		v.deriveOutcomes(ctx, transfers, values)
		return
	}

	lacksSubject := func(t repliedTransfer) bool { return t.Subject == "" }
	allNeedKeyStore := IsCode(err, CodeKeyStoreUnavailable) && !slices.ContainsFunc(transfers, lacksSubject)
	// A second attempt would hide a lie.
	if len(transfers) == 1 || v.outage != nil || allNeedKeyStore || isVerdict(err) {
		for _, t := range transfers {
			*t.result = t.fail(err)
		}
		return
	}

	// One key, such as a forbidden one, must not fail the other transfers.
	half := len(transfers) / 2
	v.readStored(ctx, transfers[:half])
	v.readStored(ctx, transfers[half:])
}

// storedKeys returns the keys whose values give t its result.
func (t repliedTransfer) storedKeys() []string {
	if t.mode == proveNothing {
		// The client takes the node's word for the conflict, and needs only its value.
		if key := cmp.Or(string(t.reply.KeyB64), t.reply.Key); slices.Contains(t.OutcomeKeys(), key) {
			return []string{key}
		}
		return []string{t.RecordKey()}
	}

	keys := t.OutcomeKeys()
	if t.Subject != "" {
		keys = append(keys, t.DataKey())
	}
	return keys
}

// getStored reads the storedKeys of the transfers in one state.
func (v *transferVerifier) getStored(ctx context.Context, transfers []repliedTransfer) (storedValues, error) {
	if v.outage != nil {
		return nil, v.outage
	}
	var keys []string
	for _, t := range transfers {
		keys = append(keys, t.storedKeys()...)
	}

	via := v.c.direct()
	via.lastsLong = v.lastsLong
	read, err := v.c.getManyVia(ctx, via, keys, GetOptions{})
	if err != nil {
		v.noteFailedRead(err)
		return nil, err
	}

	values := make(storedValues, len(keys))
	for i, key := range keys {
		values[key] = read.Values[i]
	}
	return values, nil
}

func (v *transferVerifier) noteFailedRead(err error) {
	switch {
	case IsCode(err, CodeKeyStoreUnavailable):
		v.lastsLong = CodeKeyStoreUnavailable
	case IsCode(err, CodeColdUnavailable):
		v.lastsLong = CodeColdUnavailable
	case isOutage(err):
		v.outage = err
	}
}

// isOutage reports whether the error of a request concerns the cluster or the client, and not its keys.
func isOutage(err error) bool {
	if errors.As(err, new(*ProofError)) || errors.Is(err, ErrUnprovable) {
		return false
	}
	response, isResponse := errors.AsType[*Error](err)
	if !isResponse || isVerdict(err) {
		return true
	}
	isGeneral := response.Status >= http.StatusBadGateway || response.Status == http.StatusUnauthorized ||
		response.Status == http.StatusTooManyRequests
	return isGeneral && !IsCode(err, CodeKeyStoreUnavailable, CodeColdUnavailable)
}

func (v *transferVerifier) deriveOutcomes(ctx context.Context, transfers []repliedTransfer, values storedValues) {
	var applied []repliedTransfer
	var checks []*amountCheck
	for _, t := range transfers {
		if t.mode == proveNothing {
			t.settle(t.resultFor(transfer.Finding{Outcome: transfer.Conflict, Key: t.storedKeys()[0]}, values))
			continue
		}

		found, err := t.findOutcome(values)
		if err != nil {
			*t.result = t.fail(err)
			continue
		}
		t.settle(t.resultFor(found, values))
		if found.Outcome == transfer.AppliedBefore {
			applied = append(applied, t)
			checks = append(checks, t.newAmountCheck(found, values[found.Key]))
		}
	}

	v.c.checkAmounts(ctx, checks)
	for i, t := range applied {
		t.result.AmountsUnproven = !checks[i].isProven
		if err := checks[i].err; err != nil {
			*t.result = t.fail(err)
		}
	}
}

// findOutcome returns the outcome that proven values give t, whose reply has claimed no record.
func (t *transferCall) findOutcome(values storedValues) (transfer.Finding, error) {
	found, err := t.FindOutcome(values)
	if err != nil || found.Record == nil || found.Record.Salt != t.Salt {
		return found, err
	}

	// The record stems from this call, as after a change of the access key. A relay must not escape the
	// checks of such a record by presenting it as another call's.
	if key, isExact := t.matchRecord(found.Record); !isExact || key != found.Key || found.Outcome == transfer.Conflict {
		return found, invalidProof("record", "the record %q has the salt of this call, but not its request", found.Key)
	}
	if found.Record.Outcome == transfer.Declined && !found.Record.IsRestored {
		return found, invalidProof("record", "the record %q declines this call, but the response does not prove its reason", found.Key)
	}
	return found, nil
}

func (t *transferCall) resultFor(found transfer.Finding, values storedValues) (TransferResult, error) {
	stored := values[found.Key]
	if found.Outcome == "" || stored == nil {
		return TransferResult{}, fmt.Errorf("the server has reported a record %q that does not exist; "+
			"it may have been deleted during the call", t.RecordKey())
	}

	result := TransferResult{Outcome: TransferOutcome(found.Outcome), Seq: stored.Seq, Proven: stored.Proven}
	switch found.Outcome {
	case transfer.Conflict:
		result.Existing = stored
		record, _, _ := values.ReadRecord(found.Key) // It reads only memory.
		if reason := t.ExplainConflict(found.Key, record); reason != nil {
			result.Reason = newDeclineReason(reason)
		}
	case transfer.AppliedBefore:
		if t.Sweep != nil {
			result.Swept = found.Record.Swept()
		}
	case transfer.Declined:
		result.Reason = newDeclineReason(found.Record.Reason)
	}
	return result, nil
}

// storedValues is a transfer.Reader. A key without a live version has nil.
type storedValues map[string]*Value

func (values storedValues) ReadRecord(key string) (_ *transfer.Record, isLive bool, _ error) {
	v := values[key]
	if v == nil || !transfer.HasRecordType(v.ContentType, v.SubjectID) {
		return nil, v != nil, nil
	}

	record, err := transfer.Parse(v.Data)
	if err != nil {
		return nil, true, nil // It is a foreign value.
	}
	return record, true, nil
}

func (values storedValues) ReadData(key string) (*transfer.StoredData, error) {
	switch v := values[key]; {
	case v == nil || v.Erased || v.Lost:
		return nil, nil
	case v.KeyMissing:
		// The key store may be restored, and the data may then turn out to differ.
		return nil, fmt.Errorf("client: cannot compare the data in %q, because the key store lacks its subject's key", key)
	default:
		return &transfer.StoredData{Subject: v.Subject, Value: v.Data}, nil
	}
}
