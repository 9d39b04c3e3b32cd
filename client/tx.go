package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

// ErrTxDone is the error of a Tx that is used after its function has returned.
var ErrTxDone = errors.New("the transaction has ended")

// A Tx is one attempt of a transaction; see [Client.Transact]. It reads from one state of the
// ledger, and buffers the last write of each key. Reads see the buffered writes, which have no Seq
// or Time yet.
//
// Once a call has failed, other than for a missing or erased value, all later calls and the transaction fail
// with that error. A Tx is not safe for concurrent use.
type Tx struct {
	ctx      context.Context
	snapshot txSnapshot
	err      error

	reads  map[string]*Value // the keys read from the snapshot; nil if absent
	ranges []*listedRange
	writes map[string]BatchOp
	puts   map[string]TxPutOptions // of the last put of each key, even if a delete follows

	adds      []*BatchOp // in the order of the calls; they follow writes
	addsByKey map[string][]*BatchOp
}

func newTx(ctx context.Context, c *Client) *Tx {
	return &Tx{ctx: ctx, snapshot: txSnapshot{c: c}, reads: map[string]*Value{}, writes: map[string]BatchOp{},
		addsByKey: map[string][]*BatchOp{}}
}

// Get reads a key. Like [Client.Get], it returns an *Error with CodeKeyNotFound if the key has no
// live version. The commit then checks that the key is still absent. Likewise, it returns CodeErased
// for an erased value.
func (tx *Tx) Get(key string) (*Value, error) {
	values, err := tx.GetMany(key)
	if err != nil {
		return nil, err
	}
	switch d := &tx.snapshot.c.dispatcher; {
	case values[0] == nil:
		return nil, &Error{Endpoint: d.describe(), Status: http.StatusNotFound,
			Code: CodeKeyNotFound, Detail: "the key has no live version in this transaction"}
	case values[0].Erased:
		return nil, d.erasedError(values[0])
	case values[0].KeyMissing:
		return nil, d.missingKeyError(values[0].Seq, values[0].SubjectID, values[0].Lost)
	}
	return values[0], nil
}

// GetMany reads several keys, in as few requests as [Client.GetMany] takes. The element of a key
// without a live version is nil. Check Value.Erased and Value.KeyMissing before you use Data.
func (tx *Tx) GetMany(keys ...string) ([]*Value, error) {
	unwritten := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return tx.writes[key].Op != "" })
	if err := tx.readKeys(unwritten); err != nil {
		return nil, err
	}
	values := make([]*Value, len(keys))
	for i, key := range keys {
		switch op, read := tx.writes[key], tx.reads[key]; {
		case op.Op == OpPut:
			values[i] = &Value{Data: bytes.Clone(op.Value), ContentType: cmp.Or(op.ContentType, anyBytes), Subject: op.Subject}
		case op.Op == "" && read != nil:
			values[i] = new(*read) // The caller may modify its copy.
			values[i].Data = bytes.Clone(read.Data)
		}
		values[i], tx.err = tx.applyAdds(key, values[i])
		if tx.err != nil {
			return nil, tx.err
		}
	}
	return values, nil
}

// readKeys adds keys to tx.reads. It modifies the slice.
func (tx *Tx) readKeys(keys []string) error {
	keys = slices.DeleteFunc(keys, func(key string) bool {
		_, isRead := tx.reads[key]
		return isRead
	})
	if tx.err != nil || len(keys) == 0 {
		return tx.err
	}
	var values []*Value
	values, tx.err = tx.snapshot.readKeys(tx.ctx, keys)
	if tx.err == nil {
		for i, key := range keys {
			tx.reads[key] = values[i]
		}
	}
	return tx.err
}

// Put buffers a new version of a key, replacing any buffered write of that key. It copies value.
func (tx *Tx) Put(key string, value []byte) error { return tx.PutTyped(key, value, "") }

// PutTyped is like Put, but also stores a content type.
func (tx *Tx) PutTyped(key string, value []byte, contentType string) error {
	return tx.PutWith(key, value, TxPutOptions{ContentType: contentType})
}

// TxPutOptions holds the optional parameters of [Tx.PutWith]. They are as in [PutOptions].
type TxPutOptions struct {
	ContentType string
	Subject     string
	NoSubject   bool
}

// PutWith is like Put, but takes options. A put that neither names a subject nor opts out repeats the
// choice of the transaction's previous put of the key.
func (tx *Tx) PutWith(key string, value []byte, o TxPutOptions) error {
	if o.Subject == "" && !o.NoSubject {
		o.Subject, o.NoSubject = tx.puts[key].Subject, tx.puts[key].NoSubject
	}
	o.ContentType = integer.WithoutCommitment(o.ContentType) // as later reads of the key return it
	if tx.puts == nil {
		tx.puts = map[string]TxPutOptions{}
	}
	tx.puts[key] = o
	return tx.buffer(BatchOp{Op: OpPut, Key: key, Value: append([]byte{}, value...), ContentType: o.ContentType, Subject: o.Subject,
		NoSubject: o.NoSubject})
}

// Delete buffers the removal of a key, replacing any buffered write of that key. If the key has no
// live version, the transaction appends nothing for it.
func (tx *Tx) Delete(key string) error { return tx.buffer(BatchOp{Op: OpDelete, Key: key}) }

func (tx *Tx) buffer(op BatchOp) error {
	if tx.discardAdds(op.Key) == nil {
		tx.writes[op.Key] = op
	}
	return tx.err
}

// run calls fn and returns the batch that commits the transaction, which is empty after an error or
// if there is nothing to write. tx.err remains the first error of a call, if there was one.
func (tx *Tx) run(fn func(*Tx) error) ([]BatchOp, error) {
	defer func() { tx.err = cmp.Or(tx.err, ErrTxDone) }()
	if err := fn(tx); err != nil {
		return nil, err
	}
	var deleted []string // A batch can delete only live keys.
	for _, key := range slices.Sorted(maps.Keys(tx.writes)) {
		if tx.writes[key].Op == OpDelete {
			deleted = append(deleted, key)
		}
	}
	if err := tx.readKeys(deleted); err != nil {
		return nil, err
	}
	return tx.buildBatch(), nil
}

// buildBatch returns the writes in key order, the adds, and a condition or check for everything that
// was read. Without writes it returns nil: the reads alone are consistent at the snapshot.
func (tx *Tx) buildBatch() (ops []BatchOp) {
	unchecked := maps.Clone(tx.reads)
	for _, key := range slices.Sorted(maps.Keys(tx.writes)) {
		op := tx.writes[key]
		read, isRead := tx.reads[key]
		if op.Op == OpDelete && read == nil {
			continue
		}
		if isRead {
			op.If = conditionFor(read)
			delete(unchecked, key)
		}
		ops = append(ops, op)
	}
	for _, op := range tx.adds {
		ops = append(ops, *op)
	}
	if len(ops) == 0 {
		return nil
	}
	return append(ops, tx.buildChecks(unchecked)...)
}

// buildChecks returns a check for each of reads, and for each range that was read.
func (tx *Tx) buildChecks(reads map[string]*Value) (checks []BatchOp) {
	for _, key := range slices.Sorted(maps.Keys(reads)) {
		checks = append(checks, CheckKey(key, conditionFor(reads[key])))
	}
	for _, r := range tx.ranges {
		checks = append(checks, CheckRange(r.start, r.end, tx.snapshot.state.AsOf))
	}
	return checks
}

// conditionFor returns the condition that a key is still as it was read.
func conditionFor(read *Value) Condition {
	if read == nil {
		return IfAbsent()
	}
	return IfSeq(read.Seq)
}

// TxAddOptions holds the optional parameters of [Tx.Add]. They are as in [AddOptions].
type TxAddOptions struct {
	Min, Max *big.Int
	IfExists bool // fail the transaction with CodePreconditionFailed unless the key is live
}

// Add buffers an add; see [Client.Add]. It reads nothing, so it causes no conflict. If the ledger
// rejects the add, the transaction fails without a retry. The receipt has the balances in the order
// of the calls.
//
// A later read, Put or Delete of the key reads its balance, and so can conflict. That call fails
// if an add would be rejected. A read includes the amounts; Put and Delete replace the adds.
func (tx *Tx) Add(key string, amount *big.Int, o TxAddOptions) error {
	op := &BatchOp{Op: OpAdd, Key: key, Amount: cloneInt(amount), Min: cloneInt(o.Min), Max: cloneInt(o.Max)}
	if tx.err == nil {
		tx.err = op.checkAdd()
	}
	read, isRead := tx.reads[key]
	switch written := tx.writes[key].Op; {
	case !o.IfExists || written == OpPut || len(tx.addsByKey[key]) > 0:
	case written == OpDelete || (isRead && read == nil):
		tx.err = cmp.Or(tx.err, tx.missingAccount(key))
	case !isRead:
		op.If = IfExists()
	}
	if tx.err == nil {
		tx.adds, tx.addsByKey[key] = append(tx.adds, op), append(tx.addsByKey[key], op)
	}
	return tx.err
}

func (tx *Tx) missingAccount(key string) error {
	return &Error{Endpoint: tx.snapshot.c.describe(), Status: http.StatusPreconditionFailed, Code: CodePreconditionFailed, Key: key,
		Detail: fmt.Sprintf("an add requires that %q exists in this transaction", key)}
}

func cloneInt(n *big.Int) *big.Int {
	if n == nil {
		return nil
	}
	return new(big.Int).Set(n)
}

// applyAdds returns v, a version of key or nil, after the buffered adds.
func (tx *Tx) applyAdds(key string, v *Value) (*Value, error) {
	if len(tx.addsByKey[key]) == 0 {
		return v, nil
	}
	if v == nil && tx.addsByKey[key][0].If == IfExists() {
		return nil, tx.missingAccount(key)
	}
	x, contentType := zeroOperand(), integer.ContentType
	if v != nil {
		x = parseOperand(v.Data, v.Subject != "" || v.SubjectID != "")
		contentType += terms.Of(v.ContentType).String()
	}
	for _, op := range tx.addsByKey[key] {
		x = x.apply(op)
	}
	if x.rejection != "" {
		return nil, &Error{Endpoint: tx.snapshot.c.describe(), Status: http.StatusConflict, Code: x.rejection, Key: key, Balance: x.balance,
			Detail: fmt.Sprintf("an add to %q fails in this transaction", key)}
	}
	return &Value{Data: x.balance.Append(nil, 10), ContentType: contentType}, nil
}

// discardAdds removes the buffered adds of key. It evaluates them first, because other writes of
// the transaction may rely on their bounds.
func (tx *Tx) discardAdds(key string) error {
	if len(tx.addsByKey[key]) == 0 {
		return tx.err
	}
	_, err := tx.GetMany(key)
	delete(tx.addsByKey, key)
	tx.adds = slices.DeleteFunc(tx.adds, func(op *BatchOp) bool { return op.Key == key })
	return err
}
