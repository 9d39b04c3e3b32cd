package httpapi

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/position"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	subjectHeader      = "X-Scribe-Subject"
	subjectIDHeader    = "X-Scribe-Subject-Id"
	noSubjectHeader    = "X-Scribe-No-Subject"
	inheritHeader      = "X-Scribe-Inherit-Subject"
	unlessErasedHeader = "X-Scribe-Unless-Erased"

	// erasablePrefix starts the path of a put that requires a subject. If an older server or a proxy
	// ignores the header, such a put fails instead of storing the plaintext.
	erasablePrefix = "/v1/erasable/"
)

// parseSubjectHeaders returns the subject that a write names, or whether it opts out.
func parseSubjectHeaders(h http.Header) (d request.DefaultSubject, err error) {
	if d.NoSubject, err = parseFlagHeader(h, noSubjectHeader); err != nil {
		return d, err
	}
	for _, name := range [...]string{inheritHeader, unlessErasedHeader} {
		if _, err := parseFlagHeader(h, name); err != nil {
			return d, err
		}
	}
	switch v := h[subjectHeader]; {
	case len(v) > 0 && d.NoSubject:
		return d, badRequest(subjectHeader + " and " + noSubjectHeader + " exclude each other")
	case len(v) == 1:
		return request.DefaultSubject{Name: v[0]}, request.CheckSubject(v[0])
	case len(v) > 1:
		return d, badRequest("the request has more than one " + subjectHeader + " header, but a value has only one subject")
	case h[subjectIDHeader] != nil:
		return d, badRequest("a write does not support " + subjectIDHeader + "; send the subject's name in " + subjectHeader)
	}
	return d, nil
}

// parseFlagHeader reports whether a request has a header whose only valid value is 1.
func parseFlagHeader(h http.Header, name string) (bool, error) {
	v := h[name]
	if len(v) > 1 || (len(v) == 1 && v[0] != "1") {
		return false, badRequest(name + " must be 1, or absent")
	}
	return len(v) == 1, nil
}

// acceptsInheritance reports whether the client has declared that it can check an inherited subject.
func (ri *requestInfo) acceptsInheritance() bool { return ri.Header[inheritHeader] != nil }

// setSubjectRules tells the node what the sender of cmd has read and can check. The request's
// position must have been validated.
//
// A client that predates inheritance takes an inherited subject for tampering. Every such client
// sends idempotency keys, so a write that has one inherits only with the inheritHeader.
func (ri *requestInfo) setSubjectRules(cmd *ledger.Command, tenant string) {
	cmd.Tenant = tenant
	cmd.CannotInherit = (cmd.IdempotencyKey != "" || len(cmd.Claims) > 0) && !ri.acceptsInheritance()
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
	subject.ApplyTo(op)
	if subject.Name != "" && op.Op == tlog.OpDelete {
		return badRequest("a delete must not have a subject, and erases nothing; use scribe erase")
	}
	return h.opt.requestLimits().Check(op)
}

// setDefaultSubject applies subject to each op of b.
func setDefaultSubject(b *request.Batch, subject request.DefaultSubject, limits request.Limits) error {
	for i := range b.Ops {
		subject.ApplyTo(&b.Ops[i])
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
// write's timeout. If prepareKeys fails, nothing was written. The commands must have their subject
// rules.
func prepareKeys(ctx context.Context, backend StatusReporter, table *access.Table, timeout time.Duration, cmds ...*ledger.Command) error {
	var names []string
	for _, cmd := range cmds {
		for i := range cmd.Ops {
			op, tenant := &cmd.Ops[i], cmd.Tenant
			if op.Subject == "" {
				continue
			}
			if tenant == "" && table.HasTenants() {
				if tenant = table.TenantOf(op.Key); tenant != "" && featureLevel(backend) < subject.LevelTenantOfKey {
					continue // The subject depends on the key's previous value.
				}
			}
			names = append(names, subject.Qualify(tenant, op.Subject))
		}
	}
	if names = slices.Compact(names); len(names) <= maxKeysPerTimeout {
		return nil
	}
	keys, err := subjectKeys(backend)
	if err != nil {
		return nil // the write reports why
	}
	for step := range slices.Chunk(names[maxKeysPerTimeout:], maxKeysPerTimeout) {
		wait, cancel := context.WithTimeout(ctx, timeout)
		err := prepareStep(wait, keys, step, cmds[0])
		cancel()
		if err != nil {
			return classifyError(err, false)
		}
	}
	return nil
}

// prepareStep is one step of prepareKeys. A key stores its subject's name, so an erased subject gets
// none for a write that will be rejected.
func prepareStep(ctx context.Context, keys *subject.Keys, names []string, cmd *ledger.Command) error {
	if cmd.UnlessErased {
		erased, err := keys.FindErased(ctx, names, cmd.Tenant == "")
		if err != nil {
			return err
		}
		var rest []string
		for i, name := range names {
			if !erased[i] {
				rest = append(rest, name)
			}
		}
		names = rest
	}
	_, _, err := keys.ForWrite(ctx, names)
	return err
}
