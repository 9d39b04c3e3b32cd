package client

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/tlog"
)

const jsonNull = "null"

// A transferRequest is a valid Transfer with its data encoded.
type transferRequest struct {
	key, subject string
	adds         []BatchOp
	data         json.RawMessage
	hold         *transfer.Hold // nil for an ordinary transfer
}

func (t *transferRequest) isVoid() bool { return t.hold != nil && t.hold.Action == transfer.Void }

// Validate returns the reason why [Client.SubmitTransfers] would reject t as invalid, or nil. It sends no
// request.
func (t *Transfer) Validate() error {
	_, err := newTransferRequest(t)
	return err
}

func newTransferRequest(t *Transfer) (*transferRequest, error) {
	request, err := newUnbalancedRequest(t)
	if err != nil {
		return nil, err
	}

	if len(request.adds) < 2 {
		return nil, errors.New("it needs at least two adds: a debit and a credit")
	}
	if sum := sumAmounts(request.adds); sum.Sign() != 0 {
		return nil, fmt.Errorf("its amounts sum to %v, and not to 0", sum)
	}
	return request, nil
}

func checkRecordKey(key string) error {
	if key == "" {
		return errors.New("its key is empty")
	}
	if strings.HasSuffix(key, transfer.DataSuffix) {
		return fmt.Errorf("its key %q ends in %s, which is reserved for the data of transfers", key, transfer.DataSuffix)
	}
	return nil
}

// newUnbalancedRequest is like newTransferRequest, but accepts adds of any number and sum.
func newUnbalancedRequest(t *Transfer) (*transferRequest, error) {
	if err := checkRecordKey(t.Key); err != nil {
		return nil, err
	}
	longestKey := t.Key
	if t.Subject != "" {
		longestKey += transfer.DataSuffix
	}
	if len(longestKey) > tlog.MaxKeyBytes {
		return nil, fmt.Errorf("the key %.50q has more than %d bytes", longestKey, tlog.MaxKeyBytes)
	}
	if err := checkSubject(t.Subject); err != nil {
		return nil, err
	}
	adds, err := toAddOps(t.Key, t.Adds)
	if err != nil {
		return nil, err
	}
	data, err := json.Marshal(t.Data)
	if err != nil {
		return nil, fmt.Errorf("its data is not JSON: %w", err)
	}
	if !utf8.Valid(data) {
		return nil, errors.New("its data is not valid UTF-8")
	}
	return &transferRequest{key: t.Key, subject: t.Subject, adds: adds, data: replaceLoneSurrogates(data)}, nil
}

// surrogateEscapes matches an escaped backslash, a surrogate pair or half of one, in that order of preference.
var surrogateEscapes = regexp.MustCompile(`(?i)\\(\\|ud[89ab]..\\ud[c-f]..|ud[89a-f]..)`)

// replaceLoneSurrogates replaces each half of a surrogate pair in a JSON text, which SQL engines reject.
func replaceLoneSurrogates(text []byte) []byte {
	const replacement = `\ufffd`
	return surrogateEscapes.ReplaceAllFunc(text, func(escape []byte) []byte {
		if len(escape) == len(replacement) {
			return []byte(replacement)
		}
		return escape
	})
}

// toAddOps validates the debits and credits of the record under key, and returns them as operations.
func toAddOps(key string, adds []TransferAdd) ([]BatchOp, error) {
	ops := make([]BatchOp, len(adds))
	for i, add := range adds {
		if add.Key == "" || !utf8.ValidString(add.Key) {
			return nil, fmt.Errorf("the key %q of an add is empty or not valid UTF-8", add.Key)
		}
		if len(add.Key) > tlog.MaxKeyBytes {
			return nil, fmt.Errorf("the key %.50q of an add has more than %d bytes", add.Key, tlog.MaxKeyBytes)
		}
		if add.Min != nil && add.Max != nil && add.Min.Cmp(add.Max) > 0 {
			return nil, fmt.Errorf("the minimum of %q exceeds its maximum", add.Key)
		}
		if add.Key == key {
			return nil, fmt.Errorf("%q is both its key and that of an add", add.Key)
		}
		ops[i] = add.toOp()
		if err := ops[i].checkAdd(); err != nil {
			return nil, err
		}
	}
	return ops, nil
}

func (add TransferAdd) toOp() BatchOp {
	op := BatchOp{Op: OpAdd, Key: add.Key, Amount: add.Amount, Min: add.Min, Max: add.Max}
	if add.IfExists {
		op.If = IfExists()
	}
	return op
}

func parseRecordedAdd(add transfer.Add) TransferAdd {
	return TransferAdd{Key: add.Key, Amount: add.Change(), Min: parseBalance(add.Min), Max: parseBalance(add.Max), IfExists: add.IfExists}
}

func opsOfRecordedAdds(adds []transfer.Add) []BatchOp {
	ops := make([]BatchOp, len(adds))
	for i, add := range adds {
		ops[i] = parseRecordedAdd(add).toOp()
	}
	return ops
}

func sumAmounts(adds []BatchOp) *big.Int {
	sum := new(big.Int)
	for _, add := range adds {
		sum.Add(sum, add.Amount)
	}
	return sum
}

func (t *transferRequest) dataKey() string { return t.key + transfer.DataSuffix }

// recordKeys returns the key of the record, and that of the data if the transfer has a subject.
func (t *transferRequest) recordKeys() []string {
	if t.subject == "" {
		return []string{t.key}
	}
	return []string{t.key, t.dataKey()}
}

// wrappedData returns the value under dataKey. The wrapper keeps a field of the data from being taken
// for a field of a record, such as its outcome.
func (t *transferRequest) wrappedData() []byte { return fmt.Appendf(nil, `{"data":%s}`, t.data) }

// applyingOps returns the batch that moves the money. The adds are its last operations.
func (t *transferRequest) applyingOps() []BatchOp {
	return append(t.recordOps(transfer.Record{Outcome: transfer.Applied}), t.adds...)
}

// decliningOps returns the batch that records a decline.
func (t *transferRequest) decliningOps(reason DeclineReason) []BatchOp {
	recorded := &transfer.Reason{Code: string(reason.Code), Key: reason.Key, Balance: decimalOrEmpty(reason.Balance)}
	return t.recordOps(transfer.Record{Outcome: transfer.Declined, Reason: recorded})
}

// recordOps completes record with the transfer's content. It returns the record's put, followed by
// that of the data if the transfer has a subject.
func (t *transferRequest) recordOps(record transfer.Record) []BatchOp {
	record.Hold = t.hold
	record.Adds = t.recordedAdds()
	record.HasSubject = t.subject != ""
	var salt [transfer.SaltBytes]byte
	rand.Read(salt[:]) // never fails (crypto/rand)
	record.Salt = hex.EncodeToString(salt[:])
	if !record.HasSubject && string(t.data) != jsonNull {
		record.Data = t.data
	}
	ops := []BatchOp{{Op: OpPut, Key: t.key, Value: record.Encode(), ContentType: integer.TransferContentType, If: IfAbsent(), NoSubject: true}}
	if record.HasSubject {
		ops = append(ops, BatchOp{Op: OpPut, Key: t.dataKey(), Value: t.wrappedData(), ContentType: "application/json", If: IfAbsent(), Subject: t.subject})
	}
	return ops
}

func (t *transferRequest) recordedAdds() []transfer.Add {
	adds := make([]transfer.Add, len(t.adds))
	for i, op := range t.adds {
		adds[i] = transfer.Add{Key: op.Key, Amount: op.Amount.String(), Min: decimalOrEmpty(op.Min), Max: decimalOrEmpty(op.Max),
			IfExists: op.If == IfExists()}
	}
	return adds
}

// declineReason returns the reason if err, the rejection of applyingOps, declines the transfer.
func (t *transferRequest) declineReason(err error) (_ DeclineReason, isDecline bool) {
	rejection, isRejection := errors.AsType[*Error](err)
	if !isRejection {
		return DeclineReason{}, false
	}
	index := rejection.OpIndex - 1 // The record precedes the adds, and so does the data of a subject.
	if t.subject != "" {
		index--
	}
	if index < 0 || index >= len(t.adds) {
		return DeclineReason{}, false
	}
	key := t.adds[index].Key
	switch rejection.Code {
	case CodePreconditionFailed:
		return DeclineReason{Code: CodeKeyNotFound, Key: key}, true
	case CodeBoundViolated, CodeIntegerOverflow:
		return DeclineReason{Code: rejection.Code, Key: key, Balance: rejection.Balance}, true
	default:
		return DeclineReason{}, false
	}
}

// resultOf returns the result of the transfer if stored is the value under its key. dataEntry is the
// value under its dataKey, which may be nil.
func (t *transferRequest) resultOf(stored, dataEntry *Value) (TransferResult, error) {
	record, isRecord := parseTransferRecord(stored)
	if !isRecord {
		return conflictWith(stored), nil
	}
	if record.IsEarlyVoid() && t.hold != nil {
		return declinedBy(stored, record), nil // The void could not know the content of its reservation.
	}

	isSame, err := t.isSameContent(record, dataEntry)
	switch {
	case err != nil:
		return TransferResult{}, err
	case !isSame:
		return conflictWith(stored), nil
	case record.Outcome == transfer.Applied:
		return TransferResult{Outcome: TransferAppliedBefore, Seq: stored.Seq, Proven: stored.Proven}, nil
	}
	return declinedBy(stored, record), nil
}

func conflictWith(stored *Value) TransferResult {
	return TransferResult{Outcome: TransferConflict, Seq: stored.Seq, Proven: stored.Proven, Existing: stored}
}

// declinedBy returns the result that the declined record in stored gives.
func declinedBy(stored *Value, record *transfer.Record) TransferResult {
	reason := DeclineReason{Code: Code(record.Reason.Code), Key: record.Reason.Key, Balance: parseBalance(record.Reason.Balance)}
	return TransferResult{Outcome: TransferDeclined, Seq: stored.Seq, Proven: stored.Proven, Reason: reason}
}

func (t *transferRequest) isSameContent(record *transfer.Record, dataEntry *Value) (bool, error) {
	switch {
	case !isSameHold(record.Hold, t.hold) || !isSameAdds(record.Adds, t.recordedAdds()):
		return false, nil
	case t.isVoid():
		return true, nil // Its data only tells an expiry from another void.
	case record.HasSubject != (t.subject != ""):
		return false, nil
	}
	return t.isSameData(record, dataEntry)
}

func isSameHold(a, b *transfer.Hold) bool { return a == b || (a != nil && b != nil && *a == *b) }

// parseTransferRecord returns the record in v, and reports false for a foreign value.
func parseTransferRecord(v *Value) (_ *transfer.Record, isRecord bool) {
	if !transfer.HasRecordType(v.ContentType, v.SubjectID) {
		return nil, false
	}
	record, err := transfer.Parse(v.Data)
	return record, err == nil
}

// isSameAdds reports whether two lists differ at most in the order of adds to different keys. It sorts both.
func isSameAdds(a, b []transfer.Add) bool {
	byKey := func(x, y transfer.Add) int { return strings.Compare(x.Key, y.Key) }
	slices.SortStableFunc(a, byKey)
	slices.SortStableFunc(b, byKey)
	return slices.Equal(a, b)
}

// isSameData reports whether the stored data is that of the transfer, as far as it can still be read.
func (t *transferRequest) isSameData(record *transfer.Record, dataEntry *Value) (bool, error) {
	switch {
	case !record.HasSubject && record.Data == nil:
		return string(t.data) == jsonNull, nil
	case !record.HasSubject:
		return jsonfilter.IsSameDocument(record.Data, t.data), nil
	case dataEntry == nil || dataEntry.Erased || dataEntry.Lost:
		// The data is gone permanently, and the outcome must outlast it.
		return true, nil
	case dataEntry.KeyMissing:
		// The key store may be restored, and the data may then turn out to differ.
		return false, fmt.Errorf("client: cannot compare the data in %q, because the key store lacks its subject's key", t.dataKey())
	default:
		data, isWrapped := transfer.UnwrapData(dataEntry.Data)
		return dataEntry.Subject == t.subject && isWrapped && jsonfilter.IsSameDocument(data, t.data), nil
	}
}
