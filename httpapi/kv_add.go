package httpapi

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// explainAdd converts err, the result of cmd, if it is the rejection of an add.
func explainAdd(cmd *ledger.Command, err error) error {
	e, ok := errors.AsType[*ledger.AddError](err)
	if !ok {
		return err
	}
	op, balance := &cmd.Ops[e.OpIndex], e.Balance.Value.String()
	p := &problem{status: http.StatusConflict, cause: e, key: op.Key, hasSeq: e.Exists, seq: e.Seq}
	explainSum := func(code, result string) {
		p.code, p.balance, p.detail = code, balance, fmt.Sprintf("its balance is %s, and the sum would %s", balance, result)
	}
	switch e.Balance.Failure {
	case command.NotInteger:
		p.code, p.detail = codeNotInteger, "its value is not a decimal integer"
	case command.BalanceOutOfRange:
		p.code, p.detail = codeOverflow, "its value does not fit in a signed 128-bit integer"
	case command.HasSubject:
		p.code, p.hasSeq, p.detail = codeAddToSubject, false, "it has a subject, so its value is encrypted; keep the balance under a key without one"
	case command.SumOutOfRange:
		explainSum(codeOverflow, "not fit in a signed 128-bit integer")
	case command.BelowMin:
		explainSum(codeBoundViolated, "be below the minimum "+op.Add.Min.String())
	case command.AboveMax:
		explainSum(codeBoundViolated, "be above the maximum "+op.Add.Max.String())
	case command.BelowLimit:
		explainSum(codeBoundViolated, "be below the account's minimum")
	case command.AboveLimit:
		explainSum(codeBoundViolated, "be above the account's maximum")
	case command.Frozen:
		p.code, p.balance, p.detail = codeAccountFrozen, balance, "the account is frozen"
	default:
		p.code, p.balance, p.detail = codeAccountClosed, balance, "the account is closed"
	}
	p.detail = fmt.Sprintf("cannot add %v to %.200q: %s", op.Add.Amount, op.Key, p.detail)
	return p
}

// appendBalances adds the results of the adds of a committed command to an open JSON object. It reads
// them from the ledger, so a retry gets those of the first attempt.
func (c *call) appendBalances(dst []byte, cmd *ledger.Command, rc *ledger.Receipt) ([]byte, error) {
	if !command.HasAdd(cmd.Ops) {
		return dst, nil
	}
	dst = append(dst, `,"balances":[`...)
	for i := range cmd.Ops {
		if cmd.Ops[i].Add == nil {
			continue
		}
		e, err := c.peekCommitted(cmd.Ops[i].Key, ledger.Selector{Kind: ledger.BySeq, Seq: rc.FirstSeq + uint64(i)})
		if err != nil { // any other problem would state that nothing was written
			return dst, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
				Detail: "the batch was applied, but its balances cannot be read: " + classifyError(err, false).detail}
		}
		dst = append(jsonenc.AppendString(dst, e.Value), ',')
	}
	return append(dst[:len(dst)-1], ']'), nil
}

// peekCommitted reads the version that a seq in the result of a write selects.
func (c *call) peekCommitted(key []byte, sel ledger.Selector) (*ledger.Entry, error) {
	if sel.Seq >= c.backend.Reads.NextSeq() { // the leader's response can precede the entry
		if err := c.backend.Replica.Barrier(c.req.deadlineContext()); err != nil {
			return nil, err
		}
	}
	return c.backend.Reads.Peek(key, sel)
}
