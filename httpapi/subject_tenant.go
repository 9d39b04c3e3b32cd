package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/capability"
	"github.com/scribe-ledger/scribe/ledger"
)

// A tenant can change only its own subjects. It can also see the status of any other subject that has a
// value under its prefixes, because it could not verify the erasure of that value otherwise.

// tenant returns the tenant of the caller's access key, or "".
func (az *authorization) tenant() string {
	if az.principal == nil {
		return ""
	}
	return az.principal.Tenant
}

// identify completes r. The id of another tenant's subject has the same error as an unknown one.
func (h subjectHandler) identify(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (err error) {
	if own := c.auth.tenant(); own != "" {
		if r.tenant != "" && r.tenant != own {
			return forbidden("your access key can manage only the subjects of the tenant " + own)
		}
		r.tenant = own
	}
	switch {
	case r.name != "":
		r.id, r.salt, err = keys.Identify(ctx, subject.Qualify(r.tenant, r.name))
		if errors.Is(err, subject.ErrUnknown) && r.id != (erasure.SubjectID{}) {
			r.unknown, err = err, nil
		}
	case r.tenant != "":
		err = keys.CheckTenant(ctx, r.id, r.tenant)
		if errors.Is(err, subject.ErrUnknown) {
			return h.checkTenantWithoutKeys(ctx, c, r.id, r.tenant)
		}
	}
	return err
}

// checkTenantWithoutKeys returns subject.ErrUnknown unless the ledger shows that a subject is the
// tenant's. The key store cannot show that once the subject's keys are destroyed.
func (h subjectHandler) checkTenantWithoutKeys(ctx context.Context, c *call, id erasure.SubjectID, tenant string) error {
	if h.findRecordedTenant(c, id) == tenant {
		return nil
	}
	status, err := h.backend.SubjectStatus(id)
	if err != nil {
		return err
	}
	t := c.auth.keys.Tenant(tenant)
	if t == nil || !status.IsExpiry() {
		return subject.ErrUnknown
	}
	// An expiry is not in the audit trail, but only a tenant's own subjects expire under its prefixes.
	key, err := h.findValue(ctx, id, t.Prefixes, erasure.Status{})
	if err == nil && key == "" {
		return subject.ErrUnknown
	}
	return err
}

// findRecordedTenant returns the tenant that the audit trail shows for a subject, or "".
func (h subjectHandler) findRecordedTenant(c *call, id erasure.SubjectID) string {
	if !c.auth.keys.Protected() {
		return ""
	}
	var asked trailRequest
	e, err := h.backend.Get([]byte(c.auth.keys.Prefix()+subjectTrailName(id)), ledger.Selector{})
	if err != nil || json.Unmarshal(e.Value, &asked) != nil {
		return ""
	}
	return asked.Tenant
}

// checkNoAdminHold returns an error if the audit trail shows that an admin has placed or replayed a hold
// on the subject, and has not released it.
func (h subjectHandler) checkNoAdminHold(c *call, id erasure.SubjectID) error {
	key := []byte(c.auth.keys.Prefix() + subjectTrailName(id))
	defer c.turn.end()
	for sel := (ledger.Selector{}); ; {
		e, err := h.backend.Get(key, sel)
		if errors.As(err, new(*ledger.NotFoundError)) {
			return nil
		} else if err := cmp.Or(err, c.turn.yield()); err != nil {
			return err
		}
		var r trailRequest
		switch err := json.Unmarshal(e.Value, &r); {
		case err != nil, !r.ByTenant && r.Asked == "release":
			return err
		case !r.ByTenant && r.Asked != "erase" && !r.WithoutHold:
			return forbidden("an admin has placed or replayed the hold on this subject, so only an admin can release it")
		}
		sel = ledger.Selector{Kind: ledger.AsOfSeq, Seq: e.Seq - 1}
	}
}

// canSeeSubject reports whether the caller may learn the status of a subject.
func (h subjectHandler) canSeeSubject(c *call, id erasure.SubjectID) (isVisible bool, err error) {
	if tenant := c.auth.tenant(); tenant == "" || h.findRecordedTenant(c, id) == tenant {
		return true, nil
	}
	if err := c.admitScan(); err != nil {
		return false, err
	}
	defer c.turn.end()
	found, err := searchCallerKeys(c, h.backend).find([]erasure.SubjectID{id})
	return found[id], err
}

// visitValues calls visit with each put of a subject under the caller's prefixes, without its value. It
// reads no other entries, and reports whether it has skipped segments that have no subject index.
func (h subjectHandler) visitValues(ctx context.Context, c *call, id erasure.SubjectID, visit func(*ledger.Entry) (isDone bool, _ error)) (isPartial bool, _ error) {
	owner, ok := h.backend.(capability.LedgerOwner)
	if !ok {
		return true, nil
	}
	seqs, isPartial, err := owner.Ledger().FindSubjectSeqs(ctx, id, ledger.SubjectSeqsOptions{})
	for isDone := false; len(seqs) > 0 && !isDone && err == nil; seqs = seqs[1:] {
		it, openErr := h.backend.Entries(ledger.EntriesOptions{From: seqs[0], End: seqs[0] + 1, KeysOnly: true})
		if openErr != nil {
			return false, openErr
		}
		if it.Next() && c.auth.checkKey(it.Entry().Key) == nil {
			isDone, err = visit(it.Entry())
		}
		err = cmp.Or(err, it.Err(), ctx.Err())
		it.Close()
		err = cmp.Or(err, c.turn.yield())
	}
	return isPartial, cmp.Or(err, c.turn.yield())
}
