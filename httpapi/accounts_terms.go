package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// maxTermsBytes limits the body of a change of terms, which needs about 150 bytes.
const maxTermsBytes = 4 << 10

// changeTerms serves PATCH /v1/terms/<key>.
func (h kvHandler) changeTerms(c *call) error {
	c.body.unread = true // until the body has been read
	wait, err := parsePaymentParams(c)
	if err != nil {
		return err
	}
	cmd, err := h.readTermsChange(c)
	if err != nil {
		return err
	}

	cmd.IsProven = wait.isCertain()
	rc, err := h.commitCommand(c, cmd)
	if err != nil {
		return explainTermsChange(cmd.Ops[0].Key, err)
	}

	e, err := c.peekCommitted(cmd.Ops[0].Key, ledger.Selector{Kind: ledger.BySeq, Seq: rc.FirstSeq})
	if err != nil { // any other problem would state that nothing was written
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "the terms were changed, but cannot be read: " + classifyError(err, false).detail}
	}

	c.resp.markReplay(&rc)
	c.resp.out = c.appendWriteProof(appendAccount(c.resp.out[:0], e), &wait, cmd, &rc)
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}

// readTermsChange returns the add of 0 that makes the requested change.
func (h kvHandler) readTermsChange(c *call) (*ledger.Command, error) {
	key, err := decodeKey(nil, c.req.rawKey, h.opt.MaxKeyBytes)
	if err != nil {
		return nil, err
	}
	idempotencyKey, err := idempotencyKey(c.req.Header)
	if err != nil {
		return nil, err
	}

	body, err := c.body.readAll(maxTermsBytes, func() error { return badRequest("the body is too large for a change of terms") })
	if err != nil {
		return nil, err
	}
	c.body.unread = false
	change, err := terms.ParseChange(body)
	if err != nil {
		return nil, badRequest("invalid change of terms: " + err.Error())
	}

	if c.auth.isAppendOnly() && !c.auth.principal.AllowAdds {
		return nil, forbidden("your access key is append-only, and a change of terms is an add; it needs an access key with --allow-adds")
	}

	op := ledger.WriteOp{Key: key}
	op.SetAdd(&command.Add{InBook: &command.InBook{Change: &change}})
	if change.SetsState {
		// A mistyped key would otherwise freeze a new account, and leave the intended one open.
		op.Conditions = []ledger.Condition{{Kind: ledger.IfMatch, Any: true}}
	}

	cmd := &ledger.Command{IsBatch: true, IdempotencyKey: idempotencyKey, Ops: []ledger.WriteOp{op}}
	c.req.setRequestHash(cmd, key, body)
	return cmd, nil
}

func explainTermsChange(key []byte, err error) error {
	p := classifyError(err, true)
	switch {
	case errors.As(err, new(*ledger.PreconditionError)):
		p.status, p.code, p.key = http.StatusNotFound, codeKeyNotFound, key
		p.detail = fmt.Sprintf("the account %.200q does not exist; check its key, or open it with an add of 0", key)
	case p.code == codeAccountClosed:
		p.detail = fmt.Sprintf("the account %.200q is closed; reopen it first, with scribe accounts unfreeze --reopen", key)
	}
	return p
}

// appendAccount appends the JSON document of an account's version.
func appendAccount(dst []byte, e *ledger.Entry) []byte {
	dst = jsonenc.AppendBytesField(append(dst, '{'), "key", e.Key)
	dst = strconv.AppendUint(append(dst, `,"seq":`...), e.Seq, 10)
	dst = jsonenc.AppendTime(append(dst, `,"time":"`...), e.Time)
	dst = appendPrincipal(append(dst, '"'), e.Principal)
	dst = jsonenc.AppendString(append(dst, `,"balance":`...), e.Value)

	own := terms.Of(e.ContentType)
	dst = append(dst, `,"terms":{`...)
	if own.Min.IsStated() {
		dst = fmt.Appendf(dst, `"min":"%v",`, own.Min)
	}
	if own.Max.IsStated() {
		dst = fmt.Appendf(dst, `"max":"%v",`, own.Max)
	}
	return fmt.Appendf(dst, `"state":"%v"}}`+"\n", own.State)
}
