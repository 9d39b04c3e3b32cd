package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/cluster/transferplan"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

// transferCopies is how often the text of a request is in memory besides its body: parsed, as a record, and
// as a command.
const transferCopies = 3

// decideTransfers serves POST /v1/transfers.
func (h kvHandler) decideTransfers(c *call) error {
	c.body.unread = true // until the body has been read
	wait, err := parsePaymentParams(c)
	if err != nil {
		return err
	}
	limits := h.opt.requestLimits()
	body, err := c.body.readAll(limits.Bytes, limits.BatchTooLarge)
	if err != nil {
		return err
	}
	c.body.unread = false

	defer c.usage.expansion.release()
	list, err := parseTransfers(c, body)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(list.Requests, func(r transfer.Request) bool { return r.Sweep != nil }) {
		if err := c.checkLevel(terms.Level, "a sweep"); err != nil {
			return err
		}
	}
	if err := c.read.awaitRequiredPosition(); err != nil {
		return err
	}

	caller := transferCaller{call: c, limits: limits, isProven: wait.isCertain(), isAlone: len(list.Requests) == 1}
	plan := h.backend.Member.Books.PlanTransfers(caller, list)
	if err := h.writeTransfers(c, plan, len(body)); err != nil {
		return err
	}
	c.usage.expansion.release() // before the response, which the client may be slow to read

	if list.IsSingle && plan.Results[0].Err != nil {
		return c.explainTransfer(&plan.Results[0])
	}
	c.resp.out = c.appendTransferResults(c.resp.out[:0], list, plan, wait.prove != "")
	if wait.prove != "" {
		c.resp.out = newTransferProof(&wait, plan.Results).appendTo(c, c.resp.out)
	}
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}

// parsePaymentParams parses the parameters of a write whose body states everything else. It rejects the headers
// that would change another write, because ignoring one could store plaintext or skip a condition.
func parsePaymentParams(c *call) (wait checkpointWait, _ error) {
	for _, name := range [...]string{subjectHeader, subjectIDHeader, unlessErasedHeader, "If-Match", "If-None-Match", ifUnchanged} {
		if c.req.Header[name] != nil {
			return wait, badRequest("this route does not support the header " + name + "; its body states the whole request")
		}
	}

	q, err := c.req.parseQuery()
	if err != nil {
		return wait, err
	}
	return q.parseCheckpointWait()
}

// parseTransfers decodes a body, after it has charged the memory of its commands. The caller must release
// c.usage.expansion.
func parseTransfers(c *call, body []byte) (*transfer.List, error) {
	ops := min(bytes.Count(body, []byte("{")), transfer.MaxAdds+transfer.MaxListed)
	if err := c.usage.expansion.charge(ops*batchOpBytes + min(len(body), transfer.MaxListedBytes)*transferCopies); err != nil {
		return nil, err
	}

	list, err := transfer.ParseList(body)
	if err == nil {
		err = checkSubjects(list)
	}
	if err == nil {
		return list, nil
	}

	p := badRequest(err.Error())
	if errors.Is(err, transfer.ErrTooLarge) {
		p.status, p.code = http.StatusRequestEntityTooLarge, codeBatchTooLarge
	}
	if invalid, ok := errors.AsType[*transfer.InvalidError](err); ok {
		p.hasOp, p.opIndex = true, invalid.Index
	}
	return nil, p
}

func checkSubjects(list *transfer.List) error {
	for i, r := range list.Requests {
		if r.Subject == "" {
			continue
		}
		if err := request.CheckSubject(r.Subject); err != nil {
			return &transfer.InvalidError{Index: i, Err: err}
		}
	}
	return nil
}

// A transferCaller is a request as a transferplan.Caller.
type transferCaller struct {
	*call
	limits   request.Limits
	isProven bool // see ledger.Command.IsProven
	isAlone  bool // the request has one transfer
}

func (t transferCaller) Principal() string { return t.auth.principalName() }

func (t transferCaller) CheckKey(key string) error { return t.auth.checkWritable([]byte(key)) }

func (t transferCaller) IsRejection(r *transferplan.Result) bool {
	return t.explainTransfer(r).status < http.StatusInternalServerError
}

func (t transferCaller) Admit(cmd *ledger.Command) error {
	if err := t.checkLimits(cmd); err != nil {
		return err
	}
	for i := range cmd.Ops {
		if err := t.auth.checkWritable(cmd.Ops[i].Key); err != nil {
			return err
		}
	}
	if err := t.auth.checkOpsOpen(cmd); err != nil {
		return err
	}
	if err := t.auth.restrictOps(cmd.Ops); err != nil {
		return err
	}

	t.auth.setPrincipal(cmd)
	cmd.Tenant, cmd.RowMeter, cmd.IsProven = t.auth.tenant(), &t.usage.expansion, t.isProven
	if t.isAlone {
		return t.admitConditions(cmd)
	}
	return nil
}

// checkLimits checks a transfer like a batch. Its record must also fit as a decline, which has a reason.
func (t transferCaller) checkLimits(cmd *ledger.Command) error {
	if len(cmd.Ops) > t.limits.Ops {
		return t.limits.BatchTooLarge()
	}

	size, longestKey := 0, 0
	for i := range cmd.Ops {
		op := &cmd.Ops[i]
		if err := t.limits.Check(op); err != nil {
			return err
		}
		size += len(op.Key) + len(op.Value)
		longestKey = max(longestKey, len(op.Key))
	}

	if size > t.limits.Bytes {
		return t.limits.BatchTooLarge()
	}
	if len(cmd.Ops[0].Value)+transfer.MaxDeclineGrowth(longestKey) > t.limits.Value {
		return t.limits.ValueTooLarge()
	}
	return nil
}

// explainTransfer returns the problem of a transfer without an outcome. The caller has not seen the ops of its
// command, so the problem names a key instead of an op.
func (c *call) explainTransfer(r *transferplan.Result) *problem {
	if r.Cmd == nil {
		return transferProblem(r.Err)
	}

	p := transferProblem(c.explainRejection(r.Cmd, r.Err))
	if i, isCheck, ok := failedOp(r.Err); ok && !isCheck && p.key == nil {
		p.key = r.Cmd.Ops[i].Key
		p.detail = fmt.Sprintf("%.200q: %s", p.key, p.detail)
	}
	return p
}

// transferProblem returns a new problem for the error of one transfer.
func transferProblem(err error) *problem {
	answer := func(status int, code string) *problem {
		return &problem{status: status, code: code, detail: err.Error()}
	}
	switch {
	case errors.Is(err, transferplan.ErrHoldNotFound):
		return answer(http.StatusNotFound, codeHoldNotFound)
	case errors.Is(err, transferplan.ErrHoldNotDue):
		return answer(http.StatusConflict, codeHoldNotDue)
	case errors.Is(err, transfer.ErrAboveHold):
		return answer(http.StatusConflict, codeHoldExceeded)
	case errors.Is(err, transferplan.ErrUndecided):
		return answer(http.StatusConflict, codeUndecided)
	case errors.Is(err, transferplan.ErrSaltReused):
		return answer(http.StatusUnprocessableEntity, codeIdempotency)
	case errors.Is(err, transferplan.ErrOvertaken):
		return overloaded(err.Error())
	}
	return new(*classifyError(err, true))
}

// appendTransferResults appends the response, without its proofs.
func (c *call) appendTransferResults(dst []byte, list *transfer.List, plan *transferplan.Plan, hasRecords bool) []byte {
	if list.IsSingle {
		return append(appendOutcome(dst, &plan.Results[0], hasRecords), '\n')
	}

	dst = append(dst, `{"results":[`...)
	for i := range plan.Results {
		if r := &plan.Results[i]; r.Err == nil {
			dst = appendOutcome(dst, r, hasRecords)
		} else {
			dst = c.appendFailure(dst, list.Requests[i].Key, r)
		}
		dst = append(dst, ',')
	}
	dst = append(dst[:len(dst)-1], ']')

	if len(plan.Undecided) > 0 {
		dst = jsonenc.AppendArray(append(dst, `,"undecided":`...), plan.Undecided, jsonenc.AppendString)
	}
	return append(dst, "}\n"...)
}

func (c *call) appendFailure(dst []byte, key string, r *transferplan.Result) []byte {
	p := c.explain(c.explainTransfer(r))
	c.logFailure(p, r.Err)

	dst = jsonenc.AppendBytesField(append(dst, '{'), "key", []byte(key))
	dst = appendProblem(append(dst, `,"problem":`...), p, c.req.id)
	return append(bytes.TrimSuffix(dst, []byte("\n")), '}')
}

func appendOutcome(dst []byte, r *transferplan.Result, hasRecord bool) []byte {
	dst = jsonenc.AppendBytesField(append(dst, '{'), "key", []byte(r.Key))
	dst = jsonenc.AppendString(append(dst, `,"outcome":`...), r.Outcome)
	dst = strconv.AppendUint(append(dst, `,"seq":`...), r.Seq, 10)
	dst = jsonenc.AppendTime(append(dst, `,"time":"`...), r.Time)
	dst = appendPrincipal(append(dst, '"'), r.Principal)

	if r.Reason != nil {
		reason, _ := json.Marshal(r.Reason) // Strings always encode.
		dst = append(append(dst, `,"reason":`...), reason...)
	}
	if r.Balances != nil {
		dst = jsonenc.AppendArray(append(dst, `,"balances":`...), r.Balances, jsonenc.AppendString)
	}
	if isPaid := r.Outcome == transfer.Applied || r.Outcome == transfer.AppliedBefore; isPaid && r.Record.Sweep != nil {
		dst = jsonenc.AppendString(append(dst, `,"swept":`...), r.Record.Swept().String())
	}
	if hasRecord && r.IsOwn {
		dst = jsonenc.AppendString(append(dst, `,"record":`...), r.Value)
	}
	return append(dst, '}')
}

// newTransferProof returns the proof of the records that the request has written.
func newTransferProof(wait *checkpointWait, results []transferplan.Result) *writeProof {
	p := &writeProof{checkpointWait: wait}
	for i := range results {
		r := &results[i]
		if !r.IsOwn || (wait.prove == "encrypted" && !r.Record.HasSubject) {
			continue
		}

		p.entries = append(p.entries, stateproof.Run{First: r.Seq, End: r.Record.FirstAddSeq(r.Seq) + uint64(len(r.Balances))})
		p.depend(r.Key, r.Seq)
		if r.Record.HasSubject {
			p.depend(r.Key+transfer.DataSuffix, r.Seq)
		}
		for _, add := range r.Record.EntryAdds(r.Key) {
			if r.Outcome == transfer.Applied || add.Key == r.Record.Reason.Key {
				p.depend(add.Key, r.Seq)
			}
		}
	}
	return p
}
