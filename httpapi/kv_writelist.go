package httpapi

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// A list of writes is a stream whose items stand for puts, deletes and batches. Unlike an operation
// of other streams, an item has the request hash, retention and problem of such a request, so a
// client can repeat either one as the other. The list is short, and is read before it is committed.

// isWriteList reports whether the body of a stream is a list of writes.
func isWriteList(c *call) bool { return c.req.Header.Get("Content-Type") == listwire.WritesMediaType }

// A listedWrite is a command, or the reason why a write has none.
type listedWrite struct {
	cmd      *ledger.Command
	rejected error
}

// writeList serves POST /v1/stream for a list of writes.
func (h kvHandler) writeList(c *call) error {
	c.body.unread = true // until the body has been read
	wait, err := parseWriteListRequest(c)
	if err != nil {
		return err
	}
	body, err := c.body.readAll(listwire.MaxWritesBytes, writeListTooLarge)
	if err != nil {
		return err
	}
	c.body.unread = false
	defer c.usage.expansion.release()
	writes, err := h.decodeWriteList(c, body)
	if err != nil {
		return err
	}
	commands := make([]*ledger.Command, 0, len(writes))
	for _, w := range writes {
		if w.rejected == nil {
			w.cmd.IsProven = wait.isCertain()
			commands = append(commands, w.cmd)
		}
	}
	var results []ledger.Result
	if len(commands) > 0 {
		results, err = h.writeListed(c, commands)
	}
	if err != nil {
		return err
	}
	c.usage.expansion.release() // before the response, which the client may be slow to read
	c.resp.out = c.resp.out[:0]
	if wait.prove != "" {
		c.resp.out = h.proveWriteList(c, &wait, commands, results).Append(c.resp.out)
	}
	for _, w := range writes {
		result := ledger.Result{Err: w.rejected}
		if w.rejected == nil {
			result, results = results[0], results[1:]
			result.Err = c.explainRejection(w.cmd, result.Err)
		}
		c.resp.out = appendWriteResult(c, c.resp.out, w.cmd, &result)
	}
	c.resp.head.add("Content-Type", listwire.WritesMediaType)
	c.resp.send(http.StatusOK, c.resp.out)
	return nil
}

// proveWriteList returns the proofs of the commands that have been applied.
func (h kvHandler) proveWriteList(c *call, wait *checkpointWait, commands []*ledger.Command, results []ledger.Result) *listwire.Proofs {
	p, out := writeProof{checkpointWait: wait}, new(listwire.Proofs)
	for i, cmd := range commands {
		if results[i].Err == nil {
			p.add(cmd, &results[i].Receipt)
		}
	}
	out.Answer, out.State = p.build(c)
	if out.Answer == nil || !wait.isWanted {
		return out
	}
	for i, cmd := range commands {
		if results[i].Err == nil && !cmd.IsBatch {
			text, _ := h.receiptProof(c, wait, cmd.Ops[0].Key, results[i].Receipt.FirstSeq) // A repetition of the write gets the error.
			out.Portable = append(out.Portable, text)
		}
	}
	return out
}

// parseWriteListRequest rejects the parameters and headers that would apply to another stream.
func parseWriteListRequest(c *call) (wait checkpointWait, _ error) {
	q, err := c.req.parseQuery()
	if err == nil {
		wait, err = q.parseCheckpointWait()
	}
	if err != nil || (len(q.params) > 0 && wait.prove == "") || len(q.getAll("stop_on_error")) > 0 {
		return wait, cmp.Or[error](err, badRequest("a list of writes has no parameters, except for prove with wait, since and view"))
	}
	for name := range c.req.Header {
		if (name != "Content-Type" && slices.Contains(listwire.WriteHeaders[:], name)) || strings.HasPrefix(name, "If-") ||
			name == ifPosition || name == unlessErasedHeader || name == subjectIDHeader || name == resendAgeHeader {
			return wait, badRequest("a list of writes does not support the header " + name)
		}
	}
	return wait, nil
}

func writeListTooLarge() error {
	return &problem{status: http.StatusRequestEntityTooLarge, code: codeBatchTooLarge,
		detail: fmt.Sprintf("a list can have at most %d writes and %d bytes", listwire.MaxWrites, listwire.MaxWritesBytes)}
}

func (h kvHandler) decodeWriteList(c *call, body []byte) (writes []listedWrite, err error) {
	item := requestInfo{Request: &http.Request{Header: make(http.Header)}}
	err = listwire.DecodeWrites(body, func(w *listwire.Write) error {
		if len(writes) == listwire.MaxWrites {
			return writeListTooLarge()
		}
		for i, name := range listwire.WriteHeaders {
			if w.Headers[i] == "" {
				delete(item.Header, name)
			} else {
				item.Header[name] = w.Headers[i : i+1]
			}
		}
		cmd, err := h.prepareListedWrite(c, &item, w)
		writes = append(writes, listedWrite{cmd, err})
		return nil
	})
	if _, isProblem := err.(*problem); err != nil && !isProblem {
		err = badRequest(err.Error())
	}
	return writes, err
}

// prepareListedWrite returns the command of the request that w stands for. item has its headers.
func (h kvHandler) prepareListedWrite(c *call, item *requestInfo, w *listwire.Write) (*ledger.Command, error) {
	if w.Kind == listwire.Batch {
		return h.prepareListedBatch(c, item, w.Value)
	}
	op := ledger.WriteOp{Op: tlog.OpPut, Key: w.Key, Value: w.Value}
	item.Method = http.MethodPut
	if w.Kind == listwire.Delete {
		item.Method, op = http.MethodDelete, ledger.WriteOp{Op: tlog.OpDelete, Key: w.Key}
	}
	if err := request.CheckKeyLength(len(op.Key), h.maxKeyBytes(op.Op)); err != nil {
		return nil, err
	}
	if err := c.auth.checkWritable(op.Key); err != nil {
		return nil, err
	}
	s, err := h.parseWriteHeaders(c, item, op)
	if err != nil {
		return nil, err
	}
	item.setSingleHashes(&s.cmd)
	return &s.cmd, h.completeCommand(c, item, &s.cmd)
}

// prepareListedBatch is prepareListedWrite for a batch.
func (h kvHandler) prepareListedBatch(c *call, item *requestInfo, body []byte) (*ledger.Command, error) {
	item.Method = http.MethodPost
	headers, err := parseBatchHeaders(item.Header)
	if err != nil {
		return nil, err
	}
	if limits := h.opt.requestLimits(); len(body) > limits.Bytes {
		return nil, limits.BatchTooLarge()
	}
	cmd, _, err := h.newBatchCommand(c, item, headers, body)
	if err != nil {
		return nil, err
	}
	if len(cmd.Checks) > 0 {
		return nil, badRequest("a batch in a list of writes cannot have checks; send it to /v1/batch")
	}
	for i := range cmd.Ops {
		if err := c.auth.checkWritable(cmd.Ops[i].Key); err != nil {
			return nil, classifyError(err, false).atOp(i)
		}
	}
	return cmd, h.completeCommand(c, item, cmd)
}

// appendWriteResult appends the result of cmd, which may be nil if r has an error.
func appendWriteResult(c *call, dst []byte, cmd *ledger.Command, r *ledger.Result) []byte {
	isBatch := cmd != nil && cmd.IsBatch
	isMarked := r.Receipt.Replayed && c.req.wantsReplayMarks()
	if isBatch && r.Err == nil {
		receipt, err := c.appendBatchReceipt(make([]byte, 0, 256), cmd, &r.Receipt)
		r.Err = err
		if err == nil {
			return listwire.AppendResult(dst, &listwire.Result{Status: http.StatusCreated, Document: receipt, IsReplayed: isMarked})
		}
	}
	if r.Err != nil {
		p := c.explain(problemOf(r.Err, true, isBatch))
		c.logFailure(p, r.Err)
		return listwire.AppendResult(dst, &listwire.Result{Status: p.status, Seq: p.seq, HasSeq: p.hasSeq,
			SubjectID: []byte(p.subjectID), Document: appendProblem(nil, p, c.req.id)})
	}
	rc, op := &r.Receipt, &cmd.Ops[0]
	return listwire.AppendResult(dst, &listwire.Result{Seq: rc.FirstSeq, Time: rc.Time, Leaf: rc.LeafHash, Size: uint64(len(op.Value)),
		Principal: []byte(cmd.Principal), IsEncrypted: rc.Inherited || op.Subject != "",
		IsReplayed: isMarked})
}
