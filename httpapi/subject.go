package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// writableKeys returns the subject keys for an administrative request.
func (h subjectHandler) writableKeys(c *call) (*subject.Keys, error) {
	if h.backend.isArchive() {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.ReadOnly,
			Detail: "this server reads from an archive and cannot manage subjects or their keys; ask a member of the cluster"}
	}
	if err := c.read.checkAvailable(); err != nil {
		return nil, err
	}
	return c.gatedSubjectKeys()
}

// A subjectAction does the work of a route under /v1/admin/subjects/, and returns the response.
type subjectAction func(ctx context.Context, s *privacy.Service, r *privacy.Target) (any, error)

// serveAction identifies the subject in the request's body and calls act.
func (h subjectHandler) serveAction(c *call, isReplay bool, act subjectAction) error {
	r, err := readSubjectRequest(c, isReplay)
	if err != nil {
		return err
	}
	if r.ID.IsRetentionMarker() && !isReplay {
		return &problem{status: http.StatusNotFound, code: codeSubjectNotFound,
			detail: "this id belongs to no subject; if it marks the legal hold of a tenant, use scribe tenant release"}
	}
	service := newPrivacyService(c)
	if err := service.CheckWritable(); err != nil {
		return err
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	if err := service.Identify(wait, r); err != nil {
		return err
	}
	c.auth.subject = r.ID.String()
	if err := c.auth.reauthorize(); err != nil {
		return err
	}
	out, err := act(wait, service, r)
	if err != nil {
		return err
	}
	if e, ok := out.(erasureJSON); ok && e.PendingReason != "" {
		return c.resp.encodeJSON(http.StatusAccepted, out)
	}
	return c.resp.encodeJSON(http.StatusOK, out)
}

// recordRequest appends an audit trail entry, before an action that may still be rejected.
func (h subjectHandler) recordRequest(ctx context.Context, c *call, name, tenant, action string) error {
	return h.appendToTrail(ctx, c, name, privacy.Trail{Asked: action, Tenant: tenant})
}

// appendToTrail is like recordRequest. It completes asked with what it knows about the call.
func (h subjectHandler) appendToTrail(ctx context.Context, c *call, name string, asked privacy.Trail) error {
	if c.auth.principal == nil {
		return nil
	}
	asked.RequestID = access.Redact(string(c.req.id))
	asked.ByTenant = c.auth.tenant() != ""
	value, err := json.Marshal(asked)
	if err != nil {
		return err
	}
	return h.backend.Member.Writes.Record(ctx, c.auth.principal.Name, name, value)
}

// describeSubject serves POST /v1/admin/subjects/describe.
func (h subjectHandler) describeSubject(c *call) error {
	return h.serveAction(c, false, func(ctx context.Context, s *privacy.Service, r *privacy.Target) (any, error) {
		return s.Describe(ctx, r)
	})
}

// holdSubject serves POST /v1/admin/subjects/hold.
func (h subjectHandler) holdSubject(c *call) error { return h.setHold(c, true) }

// releaseSubject serves POST /v1/admin/subjects/release.
func (h subjectHandler) releaseSubject(c *call) error { return h.setHold(c, false) }

func (h subjectHandler) setHold(c *call, hold bool) error {
	return h.serveAction(c, false, func(ctx context.Context, s *privacy.Service, r *privacy.Target) (any, error) {
		return s.SetHold(ctx, r, hold)
	})
}

// subjectProblem converts an error about a subject or the key store to a problem, or returns nil.
// None of these errors contains a subject's name.
func subjectProblem(err error) *problem {
	answer := func(status int, code string) *problem {
		return &problem{status: status, code: code, detail: err.Error(), cause: err}
	}
	if e, ok := errors.AsType[*ledger.SubjectError](err); ok && e.IsTenantClosed {
		return &problem{status: http.StatusForbidden, code: codeForbidden, detail: "the key belongs to a tenant that is closed"}
	} else if ok && e.NamesErased {
		return &problem{status: http.StatusConflict, code: codeSubjectErased,
			detail: "the subject was erased, and the request has " + unlessErasedHeader}
	} else if ok {
		return &problem{status: http.StatusConflict, code: codeSubjectRequired, detail: "the key has a subject, but " + e.Reason +
			"; name a subject, or opt out (--no-subject, " + noSubjectHeader + ": 1) to store a value that cannot be erased"}
	}
	if e, ok := errors.AsType[*ledger.ErasedError](err); ok {
		// Not 412, which a verifying client accepts only if the key has another version.
		seq := strconv.FormatUint(e.Seq, 10)
		return &problem{status: http.StatusConflict, code: codeValueErased, hasSeq: true, seq: e.Seq,
			detail: "the value of entry " + seq + " was erased, and the condition does not show that " +
				"you have read the key since; unless the write uses the erased data, match " + seq + request.ErasedTagSuffix +
				" instead of the seq (in Go, client.IfErased), or use a transaction"}
	}
	if errors.Is(err, subject.ErrBusy) {
		return overloaded(subject.ErrBusy.Error() + "; send fewer new subjects at a time, or try again")
	}
	if store, ok := errors.AsType[*subject.StoreError](err); ok {
		return &problem{status: http.StatusServiceUnavailable, code: codeKeyStore, cause: err,
			detail: "cannot use the key store: " + store.Err.Error()}
	}
	if missing, ok := errors.AsType[*subject.MissingKeyError](err); ok && missing.IsLost {
		return answer(http.StatusInternalServerError, codeSubjectKeyLost) // clients take 410 for an erasure
	} else if ok && missing.Corruption == nil {
		return answer(http.StatusInternalServerError, codeSubjectKeyMissing)
	}
	switch {
	case errors.Is(err, nodeapi.ErrNoErasure), errors.Is(err, ledger.ErrRootInUse), errors.Is(err, subject.ErrSameMaster):
		return answer(http.StatusConflict, codeNoErasure)
	case errors.Is(err, subject.ErrInvalidBackup):
		return answer(http.StatusBadRequest, codeBadRequest)
	case errors.Is(err, subject.ErrCorrupt):
		return answer(http.StatusInternalServerError, codeCorrupt)
	case errors.Is(err, subject.ErrUnknown):
		return answer(http.StatusNotFound, codeSubjectNotFound)
	case errors.Is(err, subject.ErrHold):
		return answer(http.StatusConflict, codeLegalHold)
	case errors.Is(err, subject.ErrTooManyHolds):
		return answer(http.StatusConflict, codeTenantConflict)
	case errors.As(err, new(*subject.BlockedError)):
		return answer(http.StatusConflict, codeExpiryBlocked)
	case errors.Is(err, erasure.ErrTooManyPending), errors.Is(err, subject.ErrWithheld):
		return answer(http.StatusServiceUnavailable, codeKeyStore)
	}
	return nil
}
