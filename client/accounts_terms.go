package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/tlog"
)

const termsPath = "/v1/terms/"

// An AccountState says which adds an account accepts.
type AccountState string

// The states of an account.
const (
	AccountOpen   AccountState = "open"
	AccountFrozen AccountState = "frozen" // a debit is declined, unless it is forced
	AccountClosed AccountState = "closed" // a debit or a credit is declined
)

// AccountTerms are an account's own bounds and its state. They apply in a book that the node decides.
type AccountTerms struct {
	// Min and Max are decimal integers, "none" for no bound, or empty if the book's bound applies.
	Min   string       `json:"min,omitempty"`
	Max   string       `json:"max,omitempty"`
	State AccountState `json:"state"`
}

// TermsOf returns the terms of the account whose value has a content type, such as [Value.ContentType].
// They are proven if that value is.
func TermsOf(contentType string) AccountTerms { return newAccountTerms(terms.Of(contentType)) }

func newAccountTerms(t terms.Terms) AccountTerms {
	return AccountTerms{Min: t.Min.String(), Max: t.Max.String(), State: AccountState(t.State.String())}
}

// termsOfVersion returns the terms in a version, which may be nil.
func termsOfVersion(r *tlog.Record) terms.Terms {
	if !isLive(r) {
		return terms.Terms{}
	}
	return terms.Of(r.ContentType)
}

// An Account is the version of an account that a change of its terms has appended.
type Account struct {
	Balance *big.Int
	Terms   AccountTerms
	Seq     uint64
	Proven  Proven // set by a client with Options.Verifiers
}

// AccountLimits change an account's own bounds. Each is a decimal integer, "none" to lift the book's bound,
// "rules" to return to it, or empty to keep the current one.
type AccountLimits struct{ Min, Max string }

// LimitAccount changes the bounds of an account, and keeps its state. An account that does not exist is
// created with the balance 0. The account must be in a book that the node decides, and the access key must be
// an admin's or in [AccountRules.TermsBy].
//
// With Options.Verifiers, it proves that the new terms are the preceding ones with only this change. After
// an *OutcomeUnknownError, read the account or repeat the call.
func (c *Client) LimitAccount(ctx context.Context, key string, limits AccountLimits) (Account, error) {
	return c.changeTerms(ctx, key, terms.Request{Min: terms.BoundText(limits.Min), Max: terms.BoundText(limits.Max)})
}

// FreezeAccount makes the ledger decline the debits of an account with CodeAccountFrozen. It fails with
// CodeKeyNotFound or CodeAccountClosed, and is otherwise like [Client.LimitAccount].
func (c *Client) FreezeAccount(ctx context.Context, key string) (Account, error) {
	return c.changeTerms(ctx, key, terms.Request{State: string(AccountFrozen)})
}

// UnfreezeAccount undoes [Client.FreezeAccount], and has its errors. Declined transfers stay declined.
func (c *Client) UnfreezeAccount(ctx context.Context, key string) (Account, error) {
	return c.changeTerms(ctx, key, terms.Request{State: string(AccountOpen)})
}

// CloseAccount makes the ledger decline the debits and credits of an account with CodeAccountClosed. It fails
// with CodeRuleViolated unless the balance and the held amount are 0, and with CodeKeyNotFound. It is
// otherwise like [Client.LimitAccount].
func (c *Client) CloseAccount(ctx context.Context, key string) (Account, error) {
	return c.changeTerms(ctx, key, terms.Request{State: string(AccountClosed)})
}

// ReopenAccount is like [Client.UnfreezeAccount], but also opens a closed account.
func (c *Client) ReopenAccount(ctx context.Context, key string) (Account, error) {
	return c.changeTerms(ctx, key, terms.Request{State: string(AccountOpen), Reopen: true})
}

// A termsCall is one call that changes an account's terms.
type termsCall struct {
	*writeCall
	account string
	change  terms.Change
	request call
	pending pendingWrite // only with verifier keys
}

func (c *Client) changeTerms(ctx context.Context, key string, request terms.Request) (Account, error) {
	if key == "" {
		return Account{}, errors.New("client: invalid change of terms: the account's key is empty")
	}
	change, err := request.Change()
	if err != nil {
		return Account{}, fmt.Errorf("client: invalid change of terms: %w", err)
	}

	t := termsCall{writeCall: c.beginWriteCall(ctx, c.keyOr(""), true), account: key, change: change}
	body, _ := json.Marshal(request) // Strings and booleans always encode.
	t.request = call{method: http.MethodPatch, target: keyPath(termsPath, key), body: body, key: t.key,
		header: map[string]string{"Content-Type": "application/json"}}
	if c.verifiesReads() {
		t.request.proofs = c.writes.modeForDependentKeys(ctx)
		t.request.isProven = true
		t.pending = c.writes.own.beginWrite(t.key, false)
	}

	account, err := t.sendAndProve(ctx)
	err = c.writes.repeatUntilProven(ctx, t.key, err, func() (err error) {
		account, err = t.sendAndProve(ctx)
		return err
	})
	if err == nil {
		return account, nil
	}

	// No call takes the idempotency key.
	if rejection, ok := errors.AsType[*Error](err); ok {
		rejection.IdempotencyKey = ""
	}
	if isOutcomeUnknown(err) {
		err = &OutcomeUnknownError{Err: withoutIdempotencyKey(err)}
	}
	return Account{}, err
}

func (t *termsCall) sendAndProve(ctx context.Context) (Account, error) {
	sent := t.send(ctx, t.request, t.account, false)
	if sent.err != nil {
		return Account{}, sent.err
	}

	var reply struct {
		Seq     *uint64      `json:"seq"`
		Time    string       `json:"time"`
		Balance string       `json:"balance"`
		Terms   AccountTerms `json:"terms"`
	}
	err := json.Unmarshal(sent.document, &reply)
	at, timeErr := parseTime(reply.Time)
	balances, isInteger := joinBalances([]string{reply.Balance})
	if err != nil || timeErr != nil || !isInteger || reply.Seq == nil || reply.Terms.State == "" {
		return Account{}, t.request.outcomeUnknown(&ProtocolError{Path: termsPath, Problem: "it is not the version of an account"})
	}

	account := Account{Balance: parseBalance(reply.Balance), Terms: reply.Terms, Seq: *reply.Seq}
	if !t.request.isProven {
		return account, nil
	}
	receipt := BatchReceipt{FirstSeq: account.Seq, Count: 1, Time: at, Balances: balances}
	account.Proven, err = t.prove(ctx, receipt, account.Terms, sent.proofs)
	return account, t.request.outcomeUnknown(err)
}

// prove proves that the entry of a receipt is the call's add of 0, and has made exactly its change.
func (t *termsCall) prove(ctx context.Context, receipt BatchReceipt, claimed AccountTerms, proofs *writeProofs) (Proven, error) {
	wc := &t.c.writes
	add := BatchOp{Op: OpAdd, Key: t.account, Amount: new(big.Int)}
	if t.change.SetsState {
		add.If = IfExists()
	}
	requested := newRequestedBatch([]BatchOp{add})
	receipt, err := wc.acceptCommitted(ctx, t.pending, requested, receipt, proofs)
	if err != nil {
		return Proven{}, withoutIdempotencyKey(err)
	}

	// Without the preceding version, only the terms that the change names can be checked.
	stored := termsOfVersion(requested[0].stored)
	before := stored
	if !wc.planConditions().settlesForInclusion() {
		preceding, err := wc.provePreceding(ctx, t.account, receipt.FirstSeq, proofs)
		if err != nil {
			return Proven{}, markUnproven(proofRequestError("proving the terms", err))
		}
		before = termsOfVersion(preceding.record)
	}

	want, isAllowed := t.change.Apply(before)
	if !isAllowed || stored != want || claimed != newAccountTerms(stored) {
		return Proven{}, invalidProof("record", "entry %d does not have the requested terms of %q", receipt.FirstSeq, t.account)
	}
	return receipt.Proven, nil
}
