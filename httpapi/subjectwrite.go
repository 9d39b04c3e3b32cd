package httpapi

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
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

// maxKeysPerTimeout is the number of subjects whose keys a write must be able to create within
// Options.RequestTimeout.
const maxKeysPerTimeout = 256

// prepareKeys creates or reads the keys of a write with many subjects, and leaves them in the
// cache. Each step has its own timeout, because a bulk load of new subjects would exceed the
// write's timeout. If prepareKeys fails, nothing was written.
func prepareKeys(ctx context.Context, backend any, timeout time.Duration, cmds ...*ledger.Command) error {
	var names []string
	for _, cmd := range cmds {
		for i := range cmd.Ops {
			if name := cmd.Ops[i].Subject; name != "" && (names == nil || name != names[len(names)-1]) {
				names = append(names, name)
			}
		}
	}
	if len(names) <= maxKeysPerTimeout {
		return nil
	}
	keys, err := subjectKeys(backend)
	if err != nil {
		return nil // the write reports why
	}
	for step := range slices.Chunk(names[maxKeysPerTimeout:], maxKeysPerTimeout) {
		wait, cancel := context.WithTimeout(ctx, timeout)
		_, _, err := keys.ForWrite(wait, step)
		if cancel(); err != nil {
			return classifyError(err, false)
		}
	}
	return nil
}
