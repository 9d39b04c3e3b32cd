package client

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// AddOptions holds the optional parameters of [Client.Add].
type AddOptions struct {
	Min, Max       *big.Int // inclusive bounds of the new balance; nil is unbounded
	If             Condition
	IdempotencyKey string // as in PutOptions
	Prove          bool   // as with BatchProven
}

// Add atomically adds amount, which may be negative, to the decimal integer that a key holds, and
// returns the new balance. A key without a live version counts as 0. All numbers must fit in a
// signed 128-bit integer. Concurrent adds do not conflict.
//
// The ledger rejects an add with CodeBoundViolated, CodeIntegerOverflow, CodeNotAnInteger or
// CodeAddToSubject. With Options.Verifiers, the first three are proven. Other errors are as for
// Put. To change several keys atomically, use [OpAdd] in a batch.
func (c *Client) Add(ctx context.Context, key string, amount *big.Int, o AddOptions) (*big.Int, BatchReceipt, error) {
	send := c.Batch
	if o.Prove {
		send = c.BatchProven
	}
	receipt, err := send(ctx, []BatchOp{{Op: OpAdd, Key: key, Amount: amount, Min: o.Min, Max: o.Max, If: o.If}}, o.IdempotencyKey)
	if err != nil {
		return nil, receipt, err
	}
	return receipt.Balances.Ints()[0], receipt, nil
}

// Balances holds the result of each add of a batch, in order, as decimal integers separated by
// spaces.
type Balances string

// Ints returns one integer per add.
func (b Balances) Ints() (ints []*big.Int) {
	for text := range strings.FieldsSeq(string(b)) {
		ints = append(ints, parseBalance(text))
	}
	return ints
}

// parseBalance returns nil unless text is an integer in range.
func parseBalance(text string) *big.Int {
	return parseOperand([]byte(text), false).balance
}

// joinBalances converts the balances of a response, and reports whether all are canonical.
func joinBalances(list []string) (_ Balances, ok bool) {
	for _, text := range list {
		if n, err := integer.Parse([]byte(text)); err != nil || n.String() != text {
			return "", false
		}
	}
	return Balances(strings.Join(list, " ")), true
}

// checkAdd returns an error if o is an invalid add, or another operation with the fields of one.
func (o *BatchOp) checkAdd() error {
	switch {
	case o.Op != OpAdd && cmp.Or(o.Amount, o.Min, o.Max) != nil:
		return fmt.Errorf("client: the %s of %q cannot have an amount or bounds", o.Op, o.Key)
	case o.Op != OpAdd:
	case o.Amount == nil || len(o.Value) > 0:
		return fmt.Errorf("client: the add to %q must have an amount and no value", o.Key)
	case isOutOfRange(o.Amount) || isOutOfRange(o.Min) || isOutOfRange(o.Max):
		return fmt.Errorf("client: the amount or a bound of the add to %q is %w", o.Key, integer.ErrRange)
	}
	return nil
}

// isOutOfRange reports whether n is set and does not fit in a signed 128-bit integer.
func isOutOfRange(n *big.Int) bool {
	return n != nil && n.BitLen() > 127 && (n.Sign() > 0 || new(big.Int).Not(n).BitLen() > 127)
}

func (o *BatchOp) isWithinBounds(n *big.Int) bool {
	return (o.Min == nil || n.Cmp(o.Min) >= 0) && (o.Max == nil || n.Cmp(o.Max) <= 0)
}

// An operand is the state of a key as an add sees it.
type operand struct {
	balance   *big.Int // nil if the key holds no integer in range
	rejection Code     // set if balance is nil, or if an add to balance has failed
}

func zeroOperand() operand { return operand{balance: new(big.Int)} }

// parseOperand returns the operand of a live version.
func parseOperand(value []byte, hasSubject bool) operand {
	switch n, err := integer.ParseValue(value); {
	case hasSubject:
		return operand{rejection: CodeAddToSubject}
	case err == integer.ErrRange:
		return operand{rejection: CodeIntegerOverflow}
	case err != nil:
		return operand{rejection: CodeNotAnInteger}
	default:
		return operand{balance: n.Big()}
	}
}

// apply returns the state of the key after op, as the ledger computes it.
func (x operand) apply(op *BatchOp) operand {
	switch {
	case op.Op == OpPut:
		return parseOperand(op.Value, op.Subject != "")
	case op.Op == OpDelete:
		return zeroOperand()
	case op.Op != OpAdd || x.rejection != "":
		return x
	}
	switch sum := new(big.Int).Add(x.balance, op.Amount); {
	case isOutOfRange(sum):
		x.rejection = CodeIntegerOverflow
	case !op.isWithinBounds(sum):
		x.rejection = CodeBoundViolated
	default:
		x.balance = sum
	}
	return x
}

// decimalOrEmpty formats an optional number.
func decimalOrEmpty(n *big.Int) string {
	if n == nil {
		return ""
	}
	return n.String()
}
