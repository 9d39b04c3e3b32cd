package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// A reachedJSON names a tenant's subject that an erasure with all_prefixes covers.
type reachedJSON struct {
	ID     erasure.SubjectID `json:"subject_id"`
	Tenant string            `json:"tenant"`
}

// eraseSubject serves POST /v1/admin/subjects/erase. The erasure succeeds even if no member can
// sign its receipt.
func (h subjectHandler) eraseSubject(c *call) error {
	return h.serveAction(c, false, func(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (any, error) {
		if err := h.checkHeldValues(ctx, c, keys, r); err != nil {
			return nil, err
		}
		left := h.findNamesakes(ctx, c, keys, r, true) // before the erasure destroys the name
		out, err := h.eraseReached(ctx, c, keys, r, left)
		if err != nil {
			return nil, left.explainUnknown(err)
		}
		out.Left, c.auth.subject = left.orNil(), out.SubjectID.String()
		var prefixes []string
		if t := c.auth.keys.Tenant(r.tenant); t != nil {
			prefixes = t.Prefixes
		}
		out.Remains = describeRemains(h.backend, prefixes)
		receipt, err := h.buildReceipt(c, out.SubjectID)
		if err != nil {
			receipt = nil
			c.logger().Warn("failed to build the receipt of an erasure", "subject_id", out.SubjectID.String(), "err", err)
		} else if r.name != "" {
			receipt.Subject, receipt.Salt = r.name, out.salt[:]
		}
		if out.PendingReason != "" && rejectsPendingReceipt(c.req.Header.Get("User-Agent")) {
			out.PendingReceipt = receipt
		} else {
			out.Receipt = receipt
		}
		return out, nil
	})
}

// eraseReached erases the subject of r. For a name without a tenant, it also erases the tenants' subjects
// that access keys without a tenant have written under that name, and removes them from left.
func (h subjectHandler) eraseReached(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest, left *namesakeReport) (erasureJSON, error) {
	if !r.isBareName() {
		return h.eraseOne(ctx, c, keys, r)
	}
	if r.allPrefixes && left.failure != nil && !errors.Is(left.failure, subject.ErrUnknown) {
		// The caller would take the erasure of the subjects found so far for that of all.
		p := classifyError(left.failure, false)
		p.detail = "nothing was erased, because the search for the tenants' subjects of this name failed: " + p.detail
		return erasureJSON{}, p
	}
	if left.shared == nil && left.erased == nil {
		return h.eraseOne(ctx, c, keys, r)
	}
	if len(left.shared) > 1 && !r.allPrefixes {
		return erasureJSON{}, &problem{status: http.StatusConflict, code: codeSubjectAmbiguous, detail: "nothing was erased: access keys " +
			"without a tenant have written this name " + describeOwners(left.shared) + ", where it may stand for different people; " +
			"name a tenant, or set all_prefixes if it is one person (an older client or scribe command cannot)"}
	}
	own, _ := keys.Describe(ctx, r.id) // The erasure reports any error.
	hasOwnValues := own.LiveKeys > 0
	targets := left.selectTargets(r.allPrefixes, hasOwnValues)
	if err := h.checkHolds(ctx, c, targets); err != nil {
		return erasureJSON{}, err
	}
	out, err := h.eraseTogether(ctx, c, keys, r, targets, hasOwnValues)
	if err != nil {
		return out, err
	}
	left.Subjects = slices.DeleteFunc(left.Subjects, func(n namesake) bool {
		return slices.ContainsFunc(targets, func(erased namesake) bool { return erased.ID == n.ID })
	})
	if r.allPrefixes {
		for _, n := range slices.Concat(left.shared, left.erased) {
			out.Reached = append(out.Reached, reachedJSON{n.ID, n.Tenant})
		}
	}
	return out, nil
}

// selectTargets returns the tenants' subjects to erase along with the name's own subject.
func (r *namesakeReport) selectTargets(allPrefixes, hasOwnValues bool) []namesake {
	if !allPrefixes {
		if n := r.findReached(hasOwnValues); n != nil {
			return []namesake{*n}
		}
		return nil
	}
	// A retry skips the erasures that are complete, so that it gets further than the attempt that timed
	// out. It repeats the pending ones, because its response must not call them complete.
	targets := slices.Clone(r.shared)
	for _, n := range r.erased {
		if n.isPending {
			targets = append(targets, n)
		}
	}
	if len(targets) == 0 && !hasOwnValues {
		// Clients accept only a receipt that is newer than their request.
		return r.erased[:1]
	}
	return targets
}

// checkHolds returns a subject.ErrHold if one of targets is under a legal hold, so that none is erased.
// A hold on the name without a tenant needs no check, because it blocks the first erasure.
func (h subjectHandler) checkHolds(ctx context.Context, c *call, targets []namesake) error {
	for _, n := range targets {
		status, err := h.backend.SubjectStatus(n.ID)
		if err != nil {
			return err
		}
		isTenantHeld := h.backend.Erasure().Retention.IsHeld(n.Tenant)
		if !status.Hold && !isTenantHeld {
			continue
		}
		if err := h.recordRequest(ctx, c, subjectTrailName(n.ID), n.Tenant, "erase"); err != nil {
			return err
		}
		if isTenantHeld {
			return &subject.TenantHoldError{Tenant: n.Tenant}
		}
		return fmt.Errorf("%w in the tenant %s", subject.ErrHold, n.Tenant)
	}
	return nil
}

// eraseTogether erases the tenants' subjects in targets, and then the subject of r. Of the results, it
// returns a pending one, or else that of a subject which had values, preferably r's.
func (h subjectHandler) eraseTogether(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest, targets []namesake, hasOwnValues bool) (erasureJSON, error) {
	if len(targets) == 0 {
		return h.eraseOne(ctx, c, keys, r)
	}
	var out erasureJSON
	for i, n := range targets {
		result, err := h.eraseInTenant(ctx, c, keys, n.Tenant, r.name)
		if err != nil {
			return result, explainPartial(err, targets[:i])
		}
		if i == 0 || (result.PendingReason != "" && out.PendingReason == "") {
			out = result
		}
	}
	own, err := h.eraseOne(ctx, c, keys, r)
	if errors.Is(err, subject.ErrUnknown) {
		// The name has values only under tenants' prefixes.
		return out, nil
	}
	if err != nil {
		return own, explainPartial(err, targets)
	}
	if out.PendingReason == "" && (hasOwnValues || own.PendingReason != "") {
		own.Tenant = out.Tenant
		return own, nil
	}
	return out, nil
}

// eraseInTenant erases a tenant's subject.
func (h subjectHandler) eraseInTenant(ctx context.Context, c *call, keys *subject.Keys, tenant, name string) (erasureJSON, error) {
	r := &subjectRequest{tenant: tenant, name: name}
	if err := h.identify(ctx, c, keys, r); err != nil {
		return erasureJSON{}, err
	}
	out, err := h.eraseOne(ctx, c, keys, r)
	out.Tenant = tenant
	return out, err
}

// explainPartial adds to err which subjects the request has erased before it failed.
func explainPartial(err error, erased []namesake) error {
	if len(erased) == 0 {
		return err
	}
	p := classifyError(err, true)
	p.detail += "; the name was already erased " + describeOwners(erased) + ", so repeat the request to erase the rest"
	return p
}

// eraseOne erases only the subject of r.
func (h subjectHandler) eraseOne(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (out erasureJSON, err error) {
	if err := cmp.Or(r.unknown, h.recordRequest(ctx, c, subjectTrailName(r.id), r.tenant, "erase")); err != nil {
		return out, err
	}
	status, err := keys.EraseTarget(ctx, subject.Target{ID: r.id, Tenant: r.tenant, Name: r.name,
		CheckHolds: func() error { return h.recheckHeldValues(ctx, c, keys, r) }})
	if out, err = newErasureJSON(r.id, status, err); err != nil && !errors.Is(err, subject.ErrUnknown) {
		err = h.explainIncomplete(r.id, err)
	}
	out.salt = r.salt
	return out, err
}

// explainIncomplete converts the error of an erasure to a problem. If the ledger has already
// recorded the erasure as pending, the problem says that the leader will complete it.
func (h subjectHandler) explainIncomplete(id erasure.SubjectID, err error) error {
	p := classifyError(err, true)
	if status, err := h.backend.SubjectStatus(id); err == nil && status.IsPending() {
		p.detail += "; an erasure of the subject is recorded, and the leader will complete it"
	}
	return p
}
