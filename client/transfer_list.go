package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// This file implements "Lists" of docs/reference/format/transfer.md: the rounds, the reads of records
// and the effects of failures. transfer_send.go has the steps that write. A single call is a list of one.

// A listedTransfer is a transfer with its progress.
type listedTransfer struct {
	*transferRequest
	result    TransferResult // its Outcome is empty while the transfer is open
	batch     *listedBatch   // the one to send next
	isTaken   bool           // another call has written the record
	rejection *DeclineReason // proven, but not recorded yet

	first *listedTransfer // the list's first transfer with this key, which may be this one
	// trailing has the repetitions, of any key, between this transfer and the next that is no repetition.
	trailing []*listedTransfer
}

func (t *listedTransfer) isOpen() bool    { return t.result.Outcome == "" }
func (t *listedTransfer) isUnknown() bool { return t.result.Outcome == TransferUnknown }
func (t *listedTransfer) isSettled() bool { return !t.isOpen() || t.isTaken || t.rejection != nil }
func (t *listedTransfer) fail(err error) {
	t.result = TransferResult{Outcome: TransferUnknown, Err: err}
}

func (t *listedTransfer) addsToAny(keys map[string]bool) bool {
	return slices.ContainsFunc(t.adds, func(add BatchOp) bool { return keys[add.Key] })
}

func (t *listedTransfer) markAccounts(accounts map[string]bool) {
	for _, add := range t.adds {
		accounts[add.Key] = true
	}
}

// markUncertain marks the accounts that t and its trailing repetitions may change when they are repeated.
func (t *listedTransfer) markUncertain(accounts map[string]bool) {
	if t.isUnknown() {
		t.markAccounts(accounts)
	}
	for _, repetition := range t.trailing {
		if repetition.first.isUnknown() {
			repetition.markAccounts(accounts)
		}
	}
}

// selectOpen returns the open transfers that satisfy keep.
func selectOpen(transfers []*listedTransfer, keep func(*listedTransfer) bool) (selected []*listedTransfer) {
	for _, t := range transfers {
		if t.isOpen() && keep(t) {
			selected = append(selected, t)
		}
	}
	return selected
}

// A transferList is the state of one call.
type transferList struct {
	c *Client
	// uncertain has the accounts of the unknown transfers of the earlier rounds.
	uncertain map[string]bool

	// The failures that later requests would only repeat.
	outage, keyStoreOutage error
	// lastsLong is the code of a failure on which the list has already spent its retries. Thousands of
	// transfers must not each wait for it.
	lastsLong Code
}

// decideTransfers returns one result for each request.
func (c *Client) decideTransfers(ctx context.Context, requests []*transferRequest) []TransferResult {
	l := &transferList{c: c, uncertain: make(map[string]bool)}
	all := make([]listedTransfer, len(requests))
	firstByKey := make(map[string]*listedTransfer)
	var firsts, repetitions []*listedTransfer
	for i, request := range requests {
		t := &all[i]
		t.transferRequest = request
		t.first = cmp.Or(firstByKey[t.key], t)
		if t.first != t {
			previous := firsts[len(firsts)-1]
			previous.trailing = append(previous.trailing, t)
			repetitions = append(repetitions, t)
			continue
		}
		firstByKey[t.key] = t
		firsts = append(firsts, t)
	}
	for len(firsts) > 0 {
		n := l.prepareRound(ctx, firsts)
		l.runRound(ctx, firsts[:n])
		firsts = firsts[n:]
	}
	for _, t := range repetitions {
		t.isTaken = true
		if t.first.isUnknown() {
			t.fail(unknownTransfer(t.first.result.Err))
		}
	}
	for part := range slices.Chunk(repetitions, listwire.MaxWrites) {
		l.readTaken(ctx, part)
	}
	results := make([]TransferResult, len(all))
	for i := range all {
		results[i] = all[i].result
	}
	return results
}

// prepareRound gives the leading transfers their batches, and returns how many form the next round.
func (l *transferList) prepareRound(ctx context.Context, transfers []*listedTransfer) int {
	var size listSize
	// A decline is recorded late, so an add to its key must wait for the next round.
	recordKeys := make(map[string]bool)
	for i, t := range transfers {
		t.batch = l.c.newListedBatch(ctx, t.applyingOps())
		if len(transfers) == 1 {
			break // It needs no encoding for a list.
		}
		if !size.add(t.batch) || t.addsToAny(recordKeys) {
			return i
		}
		for _, key := range t.recordKeys() {
			recordKeys[key] = true
		}
	}
	return len(transfers)
}

func (l *transferList) runRound(ctx context.Context, round []*listedTransfer) {
	// A redelivery after an erasure must not send the data again, or create a new subject key.
	l.readRecords(ctx, selectOpen(round, func(t *listedTransfer) bool { return t.subject != "" }))
	l.apply(ctx, round)
	l.readTaken(ctx, round)
	l.recordDeclines(ctx, round)
	l.readTaken(ctx, round)
	for _, t := range round {
		t.batch = nil
		t.markUncertain(l.uncertain)
	}
}

// readTaken decides the transfers whose record another call has written.
func (l *transferList) readTaken(ctx context.Context, transfers []*listedTransfer) {
	taken := selectOpen(transfers, func(t *listedTransfer) bool { return t.isTaken })
	l.readRecords(ctx, taken)
	for _, t := range taken {
		if t.isOpen() {
			t.fail(fmt.Errorf("the server has reported a record %q that does not exist; it may have been deleted during the call", t.key))
		}
		if t.isUnknown() {
			t.fail(unknownTransfer(t.result.Err))
		}
	}
}

// readRecords decides those of the transfers that have a record.
func (l *transferList) readRecords(ctx context.Context, transfers []*listedTransfer) {
	if len(transfers) == 0 {
		return
	}
	values, err := l.getRecords(ctx, transfers)
	if err == nil {
		l.compareRecords(ctx, transfers, values)
		return
	}
	lacksSubject := func(t *listedTransfer) bool { return t.subject == "" }
	allNeedKeyStore := IsCode(err, CodeKeyStoreUnavailable) && !slices.ContainsFunc(transfers, lacksSubject)
	// A second attempt would hide a lie.
	if len(transfers) == 1 || l.outage != nil || allNeedKeyStore || isVerdict(err) {
		for _, t := range transfers {
			t.fail(err)
		}
		return
	}
	// One key, such as a forbidden one, must not fail the other transfers.
	half := len(transfers) / 2
	l.readRecords(ctx, transfers[:half])
	l.readRecords(ctx, transfers[half:])
}

// getRecords returns the values of the transfers' recordKeys.
func (l *transferList) getRecords(ctx context.Context, transfers []*listedTransfer) (map[string]*Value, error) {
	var keys []string
	for _, t := range transfers {
		keys = append(keys, t.recordKeys()...)
	}
	return l.getValues(ctx, keys)
}

// getValues returns the values of keys in one state.
func (l *transferList) getValues(ctx context.Context, keys []string) (map[string]*Value, error) {
	if l.outage != nil {
		return nil, stoppedError(l.outage)
	}
	via := l.c.direct()
	via.lastsLong = l.lastsLong
	read, err := l.c.getManyVia(ctx, via, keys, GetOptions{})
	if err != nil {
		l.noteFailure(err)
		return nil, err
	}
	values := make(map[string]*Value, len(keys))
	for i, key := range keys {
		values[key] = read.Values[i]
	}
	return values, nil
}

func (l *transferList) compareRecords(ctx context.Context, transfers []*listedTransfer, values map[string]*Value) {
	var applied []*listedTransfer
	var checks []*amountCheck
	for _, t := range transfers {
		record := values[t.key]
		if record == nil {
			continue
		}
		result, err := t.resultOf(record, values[t.dataKey()])
		if err != nil {
			t.fail(err)
			continue
		}
		t.result = result
		if result.Outcome == TransferAppliedBefore && l.c.verifiesReads() {
			applied = append(applied, t)
			checks = append(checks, newAmountCheck(record))
		}
	}
	l.c.checkAmounts(ctx, checks)
	for i, t := range applied {
		t.result.AmountsUnproven = !checks[i].isProven
		if err := checks[i].err; err != nil {
			t.fail(unknownTransfer(err))
		}
	}
}

// noteFailure remembers what the error of a request means for the rest of the list.
func (l *transferList) noteFailure(err error) {
	switch {
	case IsCode(err, CodeKeyStoreUnavailable):
		l.keyStoreOutage = cmp.Or(l.keyStoreOutage, err)
		l.lastsLong = CodeKeyStoreUnavailable
	case IsCode(err, CodeColdUnavailable):
		l.lastsLong = CodeColdUnavailable
	case isOutage(err):
		l.outage = cmp.Or(l.outage, err)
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

// stoppedError is the error of a transfer whose next request would only repeat a failure.
func stoppedError(cause error) error {
	return fmt.Errorf("client: the transfer was not sent, because earlier ones failed: %w", withoutIdempotencyKey(cause))
}

// unknownTransfer reports err as an unknown outcome.
func unknownTransfer(err error) error { return &OutcomeUnknownError{Err: withoutIdempotencyKey(err)} }

// withoutIdempotencyKey returns the cause of a batch's unknown outcome, because the caller repeats the
// transfer and not that batch.
func withoutIdempotencyKey(err error) error {
	if unknown, ok := errors.AsType[*OutcomeUnknownError](err); ok {
		return unknown.Err
	}
	return err
}
