package httpapi

import (
	"cmp"
	"mime"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// Media types of a batch.
const (
	mediaJSON        = "application/json"
	mediaBinaryBatch = "application/x-scribe-batch"
)

// writeBatch serves POST /v1/batch.
func (h kvHandler) writeBatch(c *call) error {
	c.body.unread = true // until the body has been read
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	wait, err := q.parseCheckpointWait()
	if err != nil {
		return err
	}
	headers, err := parseBatchHeaders(c.req.Header)
	if err != nil {
		return err
	}
	limits := h.opt.requestLimits()
	body, err := c.body.readAll(limits.Bytes, limits.BatchTooLarge)
	if err != nil {
		return err
	}
	c.body.unread = false
	defer c.usage.expansion.release() // before an error is sent, which the client may be slow to read
	cmd, batch, err := h.newBatchCommand(c, &c.req, headers, body)
	if err != nil {
		return err
	}
	if err := h.admitChecks(c, &batch); err != nil {
		return err
	}
	cmd.IsProven = wait.isCertain()
	rc, err := h.commitCommand(c, cmd)
	if len(cmd.Ops) == 0 {
		// A batch with only checks bypasses the log, so authorize it again like a read.
		err = cmp.Or(c.auth.reauthorize(), err)
	}
	if err != nil {
		return batchProblem(err, &batch)
	}
	if len(cmd.Ops) == 0 {
		c.resp.out = strconv.AppendUint(append(c.resp.out[:0], `{"count":0,"tree_size":`...), rc.FirstSeq, 10)
		c.resp.sendJSON(http.StatusOK, append(c.resp.out, "}\n"...))
		return nil
	}
	if c.resp.out, err = c.appendBatchReceipt(c.resp.out[:0], cmd, &rc); err != nil {
		return err
	}
	c.resp.markReplay(&rc)
	c.resp.out = c.appendWriteProof(c.resp.out, &wait, cmd, &rc)
	if wait.isWanted {
		c.resp.out = h.appendCheckpoint(c, c.resp.out, &rc, &wait)
	}
	c.resp.sendJSON(http.StatusCreated, c.resp.out)
	return nil
}

// wantsCommitments reports whether the records of the request's adds should commit to it.
func (ri *requestInfo) wantsCommitments() bool {
	v := ri.Header["X-Scribe-Commit"]
	return len(v) > 0 && v[0] != "0"
}

// batchHeaders holds the headers that determine how the body of a batch becomes a command.
type batchHeaders struct {
	idempotencyKey, media string
	subject               defaultSubject
}

func parseBatchHeaders(header http.Header) (b batchHeaders, err error) {
	if len(header["If-Match"])+len(header["If-None-Match"])+len(header["If-Unmodified-Since"])+len(header[ifUnchanged]) > 0 {
		return b, badRequest("the preconditions of a batch must be in its operations, not in headers")
	}
	b.idempotencyKey, err = idempotencyKey(header)
	if err != nil {
		return b, err
	}
	b.subject, err = parseSubjectHeaders(header)
	if err != nil {
		return b, err
	}
	b.media, _, err = mime.ParseMediaType(header.Get("Content-Type"))
	if err != nil || (b.media != mediaJSON && b.media != mediaBinaryBatch) {
		return b, &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
			detail: "the Content-Type of a batch must be " + mediaJSON + " or " + mediaBinaryBatch}
	}
	return b, nil
}

// newBatchCommand decodes the body of the request ri. The caller must release c.usage.expansion.
func (h kvHandler) newBatchCommand(c *call, ri *requestInfo, headers batchHeaders, body []byte) (*ledger.Command, request.Batch, error) {
	cmd, limits := &ledger.Command{IdempotencyKey: headers.idempotencyKey, IsBatch: true}, h.opt.requestLimits()
	ri.setRequestHash(cmd, nil, body) // before decoding modifies the body
	batch, err := decodeBatch(&c.usage.expansion, headers.media, body, limits)
	if err == nil && cmd.IdempotencyKey != "" {
		cmd.Hashes = &command.RequestHashes{AsSent: cmd.RequestHash, Canonical: hashBatch(&batch)}
	}
	if err == nil && headers.subject != (defaultSubject{}) {
		err = setDefaultSubject(&batch, headers.subject, limits)
	}
	cmd.Ops, cmd.Checks = batch.Ops, batch.Checks
	if err != nil {
		return cmd, batch, err
	}

	if i, found := batch.FindOutdatedCondition(); found {
		p := badRequest("the batch has already put or deleted this key, and if_match and if_none_match see only the " +
			"state before the batch; write each key once with its final value, or use adds")
		return cmd, batch, p.atOp(batch.IndexOfOp(i))
	}
	return cmd, batch, nil
}

// appendBatchReceipt appends the JSON receipt of a batch that has appended entries.
func (c *call) appendBatchReceipt(dst []byte, cmd *ledger.Command, rc *ledger.Receipt) ([]byte, error) {
	dst = strconv.AppendUint(append(dst, `{"first_seq":`...), rc.FirstSeq, 10)
	dst = strconv.AppendUint(append(dst, `,"last_seq":`...), rc.FirstSeq+rc.Count-1, 10)
	dst = strconv.AppendUint(append(dst, `,"count":`...), rc.Count, 10)
	dst = jsonenc.AppendTime(append(dst, `,"time":"`...), rc.Time)
	dst = appendPrincipal(append(dst, '"'), cmd.Principal)
	dst, err := c.appendBalances(dst, cmd, rc)
	return append(dst, "}\n"...), err
}

// decodeBatch decodes a body, after charging e for the operations and checks that the decoder
// allocates. A batch that waits for the budget therefore holds only its body.
func decodeBatch(e *expansion, media string, body []byte, limits request.Limits) (batch request.Batch, err error) {
	if media == mediaJSON {
		if err := e.charge(request.CountBatch(body) * batchOpBytes); err != nil {
			return batch, err
		}
		return request.DecodeBatch(body, limits)
	}
	if err = e.charge(request.CountBinary(body, limits.Ops) * batchOpBytes); err == nil {
		batch.Ops, err = request.DecodeBinary(body, limits)
	}
	return batch, err
}

func (o *Options) requestLimits() request.Limits {
	return request.Limits{Key: o.MaxKeyBytes, Value: o.MaxValueBytes, Ops: o.MaxBatchOps, Bytes: o.MaxBatchBytes}
}

// payloadProblem converts an error about an invalid body or key to a problem.
func payloadProblem(e *request.Error) *problem {
	p := badRequest(e.Detail)
	switch e.Kind {
	case request.KeyEmpty:
		p.code = codeKeyEmpty
	case request.KeyTooLong:
		p.code = codeKeyTooLong
	case request.ValueTooLarge:
		p.status, p.code = http.StatusRequestEntityTooLarge, codeValueTooLarge
	case request.BatchTooLarge:
		p.status, p.code = http.StatusRequestEntityTooLarge, codeBatchTooLarge
	}
	if e.HasOp {
		p.atOp(e.Op)
	}
	return p
}

// admitChecks rejects a batch if the caller is not allowed to use its checks, or the cluster cannot
// evaluate them.
func (h kvHandler) admitChecks(c *call, b *request.Batch) error {
	if len(b.Checks) == 0 {
		return nil
	}
	for i := range b.Checks {
		if err := c.auth.checkReadable(&b.Checks[i]); err != nil {
			return classifyError(err, false).atOp(b.IndexOfCheck(i))
		}
	}
	for i := range b.Ops { // before commitCommand, which does not count the checks in op_index
		if err := c.auth.checkWritable(b.Ops[i].Key); err != nil {
			return classifyError(err, false).atOp(b.IndexOfOp(i))
		}
	}
	if ledger.FindCheckBeyond(b.Checks, h.backend.Reads.NextSeq()) < 0 {
		return nil
	}
	// The caller may have read from a node that is ahead of this one.
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	size := h.backend.Reads.NextSeq()
	if i := ledger.FindCheckBeyond(b.Checks, size); i >= 0 {
		return badRequest("the seq of the check is beyond the end of the ledger, which has " +
			strconv.FormatUint(size, 10) + " entries; use the as_of_seq of your read").atOp(b.IndexOfCheck(i))
	}
	return nil
}

// checkReadable returns an error unless the caller can read every key that a check covers, because
// the outcome of a check reveals their state.
func (az *authorization) checkReadable(check *ledger.Check) error {
	switch {
	case !az.canReadValues():
		return forbidden("a check requires an access key that can read")
	case !check.IsRange:
		return az.checkKey(check.Key)
	case len(check.End) == 0:
		return az.checkSpan(check.Key, nil)
	case !check.Contains(check.Key):
		return nil // an empty range
	}
	return az.checkSpan(check.Key, check.End)
}

// batchProblem converts the error of a batch, so that op_index counts its checks too.
func batchProblem(err error, b *request.Batch) error {
	i, isCheck, ok := failedOp(err)
	if len(b.Checks) == 0 || !ok {
		return err
	}
	p := classifyError(err, true)
	if !isCheck {
		return p.atOp(b.IndexOfOp(i))
	}
	if b.Checks[i].IsRange && p.code == codePrecondition {
		p.detail = "the range was changed by entry " + strconv.FormatUint(p.seq, 10)
	}
	return p.atOp(b.IndexOfCheck(i))
}
