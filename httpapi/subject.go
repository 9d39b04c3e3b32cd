package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// statusJSON is the status of a subject.
type statusJSON struct {
	SubjectID erasure.SubjectID `json:"subject_id"`
	erasure.Status
	Expired bool `json:"expired,omitempty"`
	// AlsoErased indicates that the subject itself was erased before its latest expiry.
	AlsoErased bool `json:"was_erased,omitempty"`
}

func newStatusJSON(id erasure.SubjectID, s erasure.Status) statusJSON {
	hasExpired := s.IsExpiry() && !id.IsRetentionMarker()
	return statusJSON{SubjectID: id, Status: s, Expired: hasExpired, AlsoErased: hasExpired && s.WasErased()}
}

// pendingJSON states why the keys of an erasure are not destroyed yet, and when they will be if that is known.
type pendingJSON struct {
	PendingReason string    `json:"pending_reason,omitempty"`
	DestroyAt     time.Time `json:"destroy_at,omitzero"`
}

// A descriptionJSON is the response to a lookup.
type descriptionJSON struct {
	statusJSON
	pendingJSON
	Tenant     string          `json:"tenant,omitempty"` // if a name without a tenant stands for this tenant's subject
	TenantHold bool            `json:"tenant_hold,omitempty"`
	LiveKeys   int             `json:"live_keys"`
	Namesakes  *namesakeReport `json:"namesakes,omitempty"`
}

// An erasureJSON is the response to an erasure or a replay.
type erasureJSON struct {
	statusJSON
	pendingJSON
	Receipt        *erasureReceipt `json:"receipt,omitempty"`
	PendingReceipt *erasureReceipt `json:"pending_receipt,omitempty"` // see rejectsPendingReceipt
	Tenant         string          `json:"tenant,omitempty"`          // whose subject an erasure without a tenant has reached
	Reached        []reachedJSON   `json:"reached,omitempty"`         // all of them, with all_prefixes
	Left           *namesakeReport `json:"left,omitempty"`
	Remains        *remainsJSON    `json:"remains,omitempty"`

	salt erasure.Salt // of the subject's name
}

// newErasureJSON returns the response for the result of an erasure, or its error.
func newErasureJSON(id erasure.SubjectID, status erasure.Status, err error) (erasureJSON, error) {
	out := erasureJSON{statusJSON: newStatusJSON(id, status)}
	if pending, ok := errors.AsType[*subject.PendingError](err); ok {
		out.pendingJSON, err = newPendingJSON(pending), nil
	}
	return out, err
}

func newPendingJSON(e *subject.PendingError) pendingJSON {
	reason := e.Error()
	if store, ok := errors.AsType[*subject.StoreError](e); ok {
		reason = subjectProblem(store).detail // without the store's location
	}
	return pendingJSON{reason, e.Until.UTC().Truncate(time.Second)}
}

// rejectsPendingReceipt reports whether a client may take a "receipt" that is not complete for a false
// proof. Older Python and TypeScript clients do, whereas they report an absent receipt as temporary.
func rejectsPendingReceipt(userAgent string) bool {
	return strings.HasPrefix(userAgent, "scribe-ledger-python/") || strings.HasPrefix(userAgent, "scribe-ledger-typescript/")
}

// writableKeys returns the subject keys for an administrative request.
func (h subjectHandler) writableKeys(c *call) (*subject.Keys, error) {
	if isArchive(h.backend) {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.ReadOnly,
			Detail: "this server reads from an archive and cannot manage subjects or their keys; ask a member of the cluster"}
	}
	if err := c.read.checkAvailable(); err != nil {
		return nil, err
	}
	return subjectKeys(h.backend)
}

// A subjectAction does the work of a route under /v1/admin/subjects/, and returns the response.
type subjectAction func(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (any, error)

// serveAction identifies the subject in the request's body and calls act.
func (h subjectHandler) serveAction(c *call, isReplay bool, act subjectAction) error {
	r, err := readSubjectRequest(c, isReplay)
	if err != nil {
		return err
	}
	if r.id.IsRetentionMarker() && !isReplay {
		return &problem{status: http.StatusNotFound, code: codeSubjectNotFound,
			detail: "this id belongs to no subject; if it marks the legal hold of a tenant, use scribe tenant release"}
	}
	keys, err := h.writableKeys(c)
	if err != nil {
		return err
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	if err := h.identify(wait, c, keys, r); err != nil {
		return err
	}
	c.auth.subject = r.id.String()
	if err := c.auth.reauthorize(); err != nil {
		return err
	}
	out, err := act(wait, c, keys, r)
	if err != nil {
		return err
	}
	if e, ok := out.(erasureJSON); ok && e.PendingReason != "" {
		return c.resp.encodeJSON(http.StatusAccepted, out)
	}
	return c.resp.encodeJSON(http.StatusOK, out)
}

// A trailRequest is the value of the entry that recordRequest appends.
type trailRequest struct {
	Asked       string `json:"asked"`
	RequestID   string `json:"request_id"`
	Tenant      string `json:"tenant,omitempty"` // verified to own the subject
	ByTenant    bool   `json:"by_tenant,omitempty"`
	WithoutHold bool   `json:"without_hold,omitempty"` // a replay has placed no hold
}

// recordRequest appends an audit trail entry, before an action that may still be rejected.
func (h subjectHandler) recordRequest(ctx context.Context, c *call, name, tenant, action string) error {
	return h.appendToTrail(ctx, c, name, trailRequest{Asked: action, Tenant: tenant})
}

// appendToTrail is like recordRequest. It completes asked with what it knows about the call.
func (h subjectHandler) appendToTrail(ctx context.Context, c *call, name string, asked trailRequest) error {
	if c.auth.principal == nil {
		return nil
	}
	asked.RequestID = access.Redact(string(c.req.id))
	asked.ByTenant = c.auth.tenant() != ""
	value, err := json.Marshal(asked)
	if err != nil {
		return err
	}
	return h.backend.Record(ctx, c.auth.principal.Name, name, value)
}

// describeSubject serves POST /v1/admin/subjects/describe.
func (h subjectHandler) describeSubject(c *call) error {
	return h.serveAction(c, false, func(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (any, error) {
		return h.describe(ctx, c, keys, r)
	})
}

func (h subjectHandler) describe(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (out descriptionJSON, _ error) {
	d, err := keys.Describe(ctx, r.id)
	if err = cmp.Or(r.unknown, err); err != nil && !errors.Is(err, subject.ErrUnknown) {
		return out, err
	}
	out.SubjectID = r.id
	if r.wantsNamesakes || r.isBareName() || (err != nil && r.name != "") {
		found := h.findNamesakes(ctx, c, keys, r, false)
		out.Namesakes = found.orNil()
		if r.wantsNamesakes {
			out.Namesakes, err = found, nil
		} else if n := found.findReached(false); n != nil && d.LiveKeys == 0 {
			out.SubjectID, out.Tenant = n.ID, n.Tenant
			d, err = keys.Describe(ctx, n.ID)
		}
		if err != nil {
			return out, found.explainUnknown(err)
		}
	}
	if !d.KeptUntil.IsZero() {
		out.pendingJSON = newPendingJSON(&subject.PendingError{Until: d.KeptUntil})
	}
	out.statusJSON = newStatusJSON(out.SubjectID, d.Status)
	out.LiveKeys = d.LiveKeys
	widerHold := keys.CheckWiderHolds(ctx, out.SubjectID, cmp.Or(out.Tenant, r.tenant), r.name)
	out.Hold = d.Hold || errors.Is(widerHold, subject.ErrHold)
	out.TenantHold = errors.As(widerHold, new(*subject.TenantHoldError))
	return out, err
}

// holdSubject serves POST /v1/admin/subjects/hold.
func (h subjectHandler) holdSubject(c *call) error { return h.setHold(c, "hold", true) }

// releaseSubject serves POST /v1/admin/subjects/release.
func (h subjectHandler) releaseSubject(c *call) error { return h.setHold(c, "release", false) }

func (h subjectHandler) setHold(c *call, action string, hold bool) error {
	return h.serveAction(c, false, func(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (any, error) {
		if err := h.recordRequest(ctx, c, subjectTrailName(r.id), r.tenant, action); err != nil {
			return nil, err
		}
		if !hold && c.auth.tenant() != "" {
			if err := h.checkNoAdminHold(c, r.id); err != nil {
				return nil, err
			}
		}
		status, err := erasure.Status{}, r.unknown
		if err == nil {
			status, err = keys.SetHold(ctx, r.id, hold)
		}
		if errors.Is(err, subject.ErrUnknown) && r.isBareName() {
			found := h.findNamesakes(ctx, c, keys, r, false)
			if found.orNil() == nil || featureLevel(h.backend) < subject.LevelTenantOfKey { // An older member would ignore the hold.
				return nil, found.explainUnknown(err)
			}
			status, err = keys.Replay(ctx, r.id, erasure.Status{Hold: hold}) // accepts an unknown subject
		}
		if err == nil && !hold && c.auth.keys.HasTenants() { // The other kind of hold may remain.
			d, _ := h.describe(ctx, c, keys, r)
			status.Hold = d.Hold
		}
		return newStatusJSON(r.id, status), err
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
	case errors.Is(err, erasure.ErrTooManyPending):
		return answer(http.StatusServiceUnavailable, codeKeyStore)
	}
	return nil
}
