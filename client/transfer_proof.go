package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"math/big"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/tlog"
)

// proveTransfer proves a reply which claims that t has written its record. The entries of a transfer are those
// of a batch whose idempotency key is the salt, so the proof is that of the batch's receipt.
func (wc *writeChecker) proveTransfer(ctx context.Context, t *transferCall, reply *transferReply) (none TransferResult, _ error) {
	record, err := transfer.Parse([]byte(reply.Record))
	if err != nil {
		return none, invalidProof("record", "the record of %q is invalid: %w", t.Key, err)
	}
	key, isExact := t.matchRecord(record)
	if !isExact || record.IsRestored || record.Outcome != string(reply.Outcome) {
		return none, invalidProof("record", "the record of %q does not match the request or the outcome", t.Key)
	}

	claim := *reply
	claim.Reason, claim.Swept = record.Reason, "" // Only the record is proven.
	if record.Sweep != nil {
		claim.Swept = record.Swept().String()
	}
	result, err := t.parseReply(&claim)
	if err != nil {
		return none, err
	}

	ops := t.toBatch(key, reply.Record, record)
	receipt := result.Receipt
	if record.Outcome == transfer.Declined {
		at, _ := parseTime(reply.Time) // parseReply has checked it.
		receipt = BatchReceipt{FirstSeq: result.Seq, Count: uint64(len(ops)), Time: at}
	}
	receipt, err = wc.acceptCommitted(ctx, t.pending, newRequestedBatch(ops), receipt, reply.proofs)
	if err != nil {
		return none, err
	}

	result.Proven = receipt.Proven
	if record.Outcome == transfer.Applied {
		result.Receipt = receipt
		return result, nil
	}
	return result, wc.proveDecline(ctx, record, &result, reply.proofs)
}

// matchRecord reports whether t can have written exactly a valid record, and returns the key of that record.
func (t *transferCall) matchRecord(record *transfer.Record) (key string, isExact bool) {
	if t.Action() == transfer.Void && record.IsEarlyVoid() {
		return t.Key, hasSameRequest(record, t.NewEarlyVoid())
	}

	// Only the audit proves that the basis of a hold's step matches the real hold.
	basis, isSameKind := t.BasisOf(record)
	if !isSameKind {
		return "", false
	}

	want, err := t.NewRecord(basis)
	return t.RecordKey(), err == nil && hasSameRequest(record, want)
}

// hasSameRequest reports whether two records differ at most in what the node has decided.
func hasSameRequest(a, b *transfer.Record) bool {
	isSameHold := a.Hold == b.Hold || (a.Hold != nil && b.Hold != nil && *a.Hold == *b.Hold)
	return isSameHold && a.Salt == b.Salt && a.HasSubject == b.HasSubject && slices.Equal(a.Adds, b.Adds) && bytes.Equal(a.Data, b.Data)
}

// toBatch returns the operations whose entries the node has appended if it has stored text, which is record.
func (t *transferCall) toBatch(key, text string, record *transfer.Record) []BatchOp {
	ops := make([]BatchOp, 0, t.countEntries())
	ops = append(ops, BatchOp{Op: OpPut, Key: key, Value: []byte(text), ContentType: integer.TransferContentType,
		If: IfAbsent(), NoSubject: true})
	if t.Subject != "" {
		ops = append(ops, BatchOp{Op: OpPut, Key: t.DataKey(), Value: t.WrappedData(), ContentType: "application/json", Subject: t.Subject})
	}
	if record.Outcome == transfer.Declined {
		return ops
	}

	for _, add := range record.EntryAdds(key) {
		op := BatchOp{Op: OpAdd, Key: add.Key, Amount: add.Change(), Min: parseBalance(add.Min), Max: parseBalance(add.Max)}
		if add.IfExists {
			op.If = IfExists()
		}
		ops = append(ops, op)
	}
	return ops
}

// proveDecline proves that the version of the reason's key before the proven record explains that reason.
func (wc *writeChecker) proveDecline(ctx context.Context, record *transfer.Record, result *TransferResult, proofs *writeProofs) error {
	if record.IsEarlyVoid() || wc.planConditions().settlesForInclusion() {
		return nil
	}

	preceding, err := wc.provePreceding(ctx, record.Reason.Key, result.Seq, proofs)
	if err != nil {
		return proofRequestError("proving the decline", err)
	}
	result.Proven.Signed = result.Proven.Signed || preceding.proven.Signed

	version := preceding.record
	opening, err := wc.proveOperand(ctx, version, guessOpening(record, version))
	if err != nil {
		return proofRequestError("proving the decline", err)
	}

	account := openingBalance{balance: opening.balance, isLive: isLive(version)}
	if !isExplained(record, account, termsOfVersion(version)) {
		return invalidProof("value", "the state of %q before entry %d does not explain the decline %s",
			record.Reason.Key, result.Seq, record.Reason.Code)
	}
	return nil
}

// guessOpening returns the value of a version if it follows from the reason of a decline, and otherwise nil.
// That saves the request for the value.
func guessOpening(record *transfer.Record, version *tlog.Record) *big.Int {
	guess := parseBalance(record.Reason.Balance)
	if guess == nil || !isLive(version) {
		return nil
	}

	for _, add := range record.Adds {
		if add.Key != record.Reason.Key {
			continue
		}
		if sha256.Sum256(guess.Append(nil, 10)) == version.ValueHash {
			return guess
		}
		guess.Sub(guess, add.Change())
	}
	return nil
}

// isExplained reports whether the reason of a declined record follows from the state of that reason's key.
func isExplained(record *transfer.Record, account openingBalance, own terms.Terms) bool {
	reason := record.Reason
	if reason.Code == terms.KeyNotFound {
		isRequired := func(add transfer.Add) bool { return add.Key == reason.Key && add.IfExists }
		return !account.isLive && slices.ContainsFunc(record.Adds, isRequired)
	}

	balance, err := integer.Parse([]byte(decimalOrEmpty(account.balance)))
	if err != nil {
		return false // The node declines no add to a value that is no integer.
	}
	for _, add := range record.Adds {
		if add.Key != reason.Key {
			continue
		}
		limited, limitedOwn := isolateLimit(reason, add.Limited(), own)
		sum, refusal := limited.Decide(balance, limitedOwn)
		if refusal != nil && transfer.NewReason(add.Key, balance, refusal) == *reason {
			return true
		}
		if _, isInRange := balance.Add(limited.Amount); !isInRange {
			return false
		}
		balance = sum
	}
	return false
}

// isolateLimit removes every limit of an add except the one that reason names. The others could fail first,
// although they have no effect: terms count only in a book that the node decides, which the client cannot see.
func isolateLimit(reason *transfer.Reason, add terms.Add, own terms.Terms) (terms.Add, terms.Terms) {
	isolated := terms.Add{Amount: add.Amount, Limits: terms.Limits{IsForced: add.IsForced}}
	if reason.Code == terms.AccountFrozen || reason.Code == terms.AccountClosed {
		return isolated, terms.Terms{State: own.State}
	}

	switch reason.Source {
	case terms.FromRequest:
		isolated.Request = add.Request
		return isolated, terms.Terms{}
	case terms.FromRules:
		// Only the audit proves that the rules have this bound. It counts in the direction of the add.
		isolated.Rules = terms.ParseBounds(reason.Bound, reason.Bound)
	}
	return isolated, terms.Terms{Bounds: own.Bounds}
}
