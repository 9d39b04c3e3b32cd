package httpapi

import (
	"mime"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

// The media types of a batch.
const (
	mediaJSON        = "application/json"
	mediaBinaryBatch = "application/x-scribe-batch"
)

// batch answers POST /v1/batch.
func (c *call) batch() error {
	c.unread = true // until the body was read
	q, err := c.query()
	if err != nil {
		return err
	}
	covered, err := q.awaitsCheckpoint()
	if err != nil {
		return err
	}
	h := c.r.Header
	if len(h["If-Match"])+len(h["If-None-Match"])+len(h["If-Unmodified-Since"])+len(h[ifUnchanged]) > 0 {
		return badRequest("the preconditions of a batch stand in its operations, not in headers")
	}
	idem, err := idempotencyKey(h)
	if err != nil {
		return err
	}
	media, _, err := mime.ParseMediaType(h.Get("Content-Type"))
	if err != nil || media != mediaJSON && media != mediaBinaryBatch {
		return &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
			detail: "a batch is " + mediaJSON + " or " + mediaBinaryBatch}
	}
	limits := c.api.opt.limits()
	body, err := c.readBody(limits.Bytes, limits.BatchTooLarge)
	if err != nil {
		return err
	}
	c.unread = false
	cmd := &ledger.Command{IdempotencyKey: idem}
	c.identify(cmd, nil, body)
	if media == mediaJSON {
		cmd.Ops, err = request.DecodeJSON(body, limits)
	} else {
		cmd.Ops, err = request.DecodeBinary(body, limits)
	}
	if err == nil {
		err = c.understood(cmd.Ops)
	}
	if err != nil {
		return err
	}
	rc, err := c.write(cmd)
	if err != nil {
		return err
	}
	c.out = append(c.out[:0], `{"first_seq":`...)
	c.out = strconv.AppendUint(c.out, rc.FirstSeq, 10)
	c.out = append(c.out, `,"count":`...)
	c.out = strconv.AppendUint(c.out, rc.Count, 10)
	c.out = append(c.out, `,"time":"`...)
	c.out = appendTime(c.out, rc.Time)
	c.out = appendPrincipal(append(c.out, '"'), cmd.Principal)
	c.out = append(c.out, "}\n"...)
	if covered {
		c.out = c.appendCovered(c.out, &rc)
	}
	c.sendJSON(http.StatusCreated, c.out)
	return nil
}

func (o *Options) limits() request.Limits {
	return request.Limits{Key: o.MaxKeyBytes, Value: o.MaxValueBytes, Ops: o.MaxBatchOps, Bytes: o.MaxBatchBytes}
}

// payloadProblem is the answer to a body, or a key, that is refused.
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
