package httpapi

import (
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// This file turns a write request into the fields from which the node decides whether each put is
// encrypted, and for whom. internal/cluster/writeplan/subject.go has that decision.
//
//	Op.Subject             the put's "subject" in a batch or stream, or else X-Scribe-Subject
//	Op.NoSubject           the put's "no_subject", or else X-Scribe-No-Subject
//	Command.Tenant         the tenant of the caller's access key, which no header can change
//	Command.UnlessErased   X-Scribe-Unless-Erased
//
// A single put or a batch is one command. In a list of writes, each item is a command with its own
// headers. In a stream, each operation behaves like a command of its own, with the stream's headers
// and its own idempotency key, if it has one.
//
// A request is malformed if one op both names a subject and opts out, or if an add or a delete has
// a subject of its own. An add cannot opt out, and the headers do not apply to it. Only a
// reconciliation may send ciphertext.

const (
	subjectHeader      = "X-Scribe-Subject"
	subjectIDHeader    = "X-Scribe-Subject-Id"
	noSubjectHeader    = "X-Scribe-No-Subject"
	unlessErasedHeader = "X-Scribe-Unless-Erased"

	// erasablePrefix starts the path of a put that requires a subject. If an older server or a proxy
	// ignores the header, such a put fails instead of storing the plaintext.
	erasablePrefix = "/v1/erasable/"
)

// A defaultSubject is what the headers of a request say about the subject of its puts.
type defaultSubject struct {
	name    string
	optsOut bool // excludes name
}

// applyTo gives op the default, if op is a put that leaves the choice to the request's headers.
func (d defaultSubject) applyTo(op *ledger.WriteOp) {
	canBeEncrypted := op.IsPut() && op.Add == nil
	hasOwnChoice := op.Subject != "" || op.NoSubject
	if canBeEncrypted && !hasOwnChoice {
		op.Subject = d.name
		op.NoSubject = d.optsOut
	}
}

// parseSubjectHeaders returns the subject that a write names, or whether it opts out. It also
// validates the header that setSubjectRules reads.
func parseSubjectHeaders(h http.Header) (defaultSubject, error) {
	optsOut, err := parseFlagHeader(h, noSubjectHeader)
	if err != nil {
		return defaultSubject{}, err
	}
	if _, err := parseFlagHeader(h, unlessErasedHeader); err != nil {
		return defaultSubject{}, err
	}
	switch names := h[subjectHeader]; {
	case len(names) > 0 && optsOut:
		return defaultSubject{}, badRequest(subjectHeader + " and " + noSubjectHeader +
			" exclude each other")
	case len(names) == 1:
		return defaultSubject{name: names[0]}, request.CheckSubject(names[0])
	case len(names) > 1:
		return defaultSubject{}, badRequest("the request has more than one " + subjectHeader +
			" header, but a value has only one subject")
	case h[subjectIDHeader] != nil:
		// The caller expects encryption, so ignoring the header could store plaintext by mistake.
		return defaultSubject{}, badRequest("a write does not support " + subjectIDHeader +
			"; send the subject's name in " + subjectHeader)
	default:
		return defaultSubject{optsOut: optsOut}, nil
	}
}

// parseFlagHeader reports whether a request has a header whose only valid value is 1.
func parseFlagHeader(h http.Header, name string) (bool, error) {
	v := h[name]
	if len(v) > 1 || (len(v) == 1 && v[0] != "1") {
		return false, badRequest(name + " must be 1, or absent")
	}
	return len(v) == 1, nil
}

// setSubjectRules tells the node what the sender of cmd has read. tenant is that of the
// sender's access key, or "". The request's position must have been validated.
func (ri *requestInfo) setSubjectRules(cmd *ledger.Command, tenant string) {
	cmd.Tenant = tenant
	cmd.UnlessErased = ri.Header[unlessErasedHeader] != nil
	if lines := ri.Header[ifPosition]; lines != nil {
		at, _ := position.Parse(lines[0])
		cmd.ReadSize = at.Size
	}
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
func (h kvHandler) setSubject(op *ledger.WriteOp, header http.Header) error {
	subject, err := parseSubjectHeaders(header)
	if err != nil {
		return err
	}
	subject.applyTo(op)
	if subject.name != "" && op.Op == tlog.OpDelete {
		return badRequest("a delete must not have a subject, and erases nothing; use scribe erase")
	}
	return h.opt.requestLimits().Check(op)
}

// setDefaultSubject applies subject to each op of b.
func setDefaultSubject(b *request.Batch, subject defaultSubject, limits request.Limits) error {
	for i := range b.Ops {
		subject.applyTo(&b.Ops[i])
		if err := limits.Check(&b.Ops[i]); err != nil {
			return classifyError(err, false).atOp(b.IndexOfOp(i))
		}
	}
	return nil
}
