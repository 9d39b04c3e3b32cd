package httpapi

import (
	"encoding/base64"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	subjectHeader   = "X-Scribe-Subject"
	subjectIDHeader = "X-Scribe-Subject-Id"

	// erasablePrefix starts the path of a put that requires a subject. If an older server or a proxy
	// ignores the header, such a put fails instead of storing the plaintext.
	erasablePrefix = "/v1/erasable/"
)

// parseSubjectHeader returns the subject that a write names, or "".
func parseSubjectHeader(h http.Header) (string, error) {
	switch v := h[subjectHeader]; {
	case len(v) == 1:
		return v[0], request.CheckSubject(v[0])
	case len(v) > 1:
		return "", badRequest("the request has more than one " + subjectHeader + " header, but a value has only one subject")
	case h[subjectIDHeader] != nil:
		return "", badRequest("a write does not support " + subjectIDHeader + "; send the subject's name in " + subjectHeader)
	}
	return "", nil
}

// putErasable serves PUT /v1/erasable/<key>.
func (h kvHandler) putErasable(c *call) error {
	if c.req.Header[subjectHeader] == nil {
		c.body.unread = c.req.ContentLength != 0
		return badRequest("this route requires the header " + subjectHeader + "; if you sent it, a proxy has removed it")
	}
	return h.putKey(c)
}

// setSubject gives a single put the subject in its request's header.
func (h kvHandler) setSubject(op *ledger.WriteOp, header http.Header) (err error) {
	if op.Subject, err = parseSubjectHeader(header); err != nil {
		return err
	}
	if op.Subject != "" && op.Op == tlog.OpDelete {
		return badRequest("a delete must not have a subject, and erases nothing; use scribe erase")
	}
	return h.opt.requestLimits().Check(op)
}

// setDefaultSubject gives name to each put of b that has no subject.
func setDefaultSubject(b *request.Batch, name string, limits request.Limits) error {
	for i := range b.Ops {
		request.SetDefaultSubject(&b.Ops[i], name)
		if err := limits.Check(&b.Ops[i]); err != nil {
			return classifyError(err, false).atOp(b.IndexOfOp(i))
		}
	}
	return nil
}

// decryptVersion returns a copy of e with the plaintext and its content type, and adds the headers
// with which a client verifies them.
func decryptVersion(c *call, e *ledger.Entry) (*ledger.Entry, error) {
	if size := int(e.ValueSize); size > smallBytes {
		if err := c.resp.reserveUnsent(2 * size); err != nil {
			return nil, err
		}
		defer c.resp.unsent.Shrink(int64(size)) // the ciphertext
	}
	v, err := c.subjects.decrypt(e)
	if err != nil {
		return nil, err
	}
	id := v.Key.Subject.String()
	if v.isErased {
		return nil, &problem{status: http.StatusGone, code: codeErased, hasSeq: true, seq: e.Seq, subjectID: id,
			detail: "the value of entry " + strconv.FormatUint(e.Seq, 10) + " was erased; the receipt is at /v1/proof/erasure/" + id}
	}
	head := &c.resp.head
	head.add(subjectHeader, v.Subject)
	head.add(subjectIDHeader, id)
	head.buf = base64.StdEncoding.AppendEncode(head.buf, v.Salt[:])
	head.endValue("X-Scribe-Salt")
	plain := *e
	plain.Value, plain.ContentType, plain.ValueHash, c.resp.isDecrypted = v.Value, v.ContentType, merkle.Hash{}, true
	return &plain, nil
}
