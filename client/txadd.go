package client

import (
	"fmt"
	"math/big"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/integer"
)

// TxAddOptions holds the optional parameters of [Tx.Add]. They are as in [AddOptions].
type TxAddOptions struct{ Min, Max *big.Int }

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
	if tx.err == nil {
		tx.adds, tx.addsByKey[key] = append(tx.adds, op), append(tx.addsByKey[key], op)
	}
	return tx.err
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
	x := zeroOperand()
	if v != nil {
		x = parseOperand(v.Data, v.Subject != "" || v.SubjectID != "")
	}
	for _, op := range tx.addsByKey[key] {
		x = x.apply(op)
	}
	if x.rejection != "" {
		return nil, &Error{Endpoint: tx.snapshot.c.describe(), Status: http.StatusConflict, Code: x.rejection, Key: key, Balance: x.balance,
			Detail: fmt.Sprintf("an add to %q fails in this transaction", key)}
	}
	return &Value{Data: x.balance.Append(nil, 10), ContentType: integer.ContentType}, nil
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
