package httpapi

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// Package subject enforces the holds that follow from a subject's name. This file adds those that follow
// from where its values are: a subject that predates a tenant can have values under the tenant's prefixes.

// checkHeldValues returns a subject.ErrHold if the subject of r has a readable value under the prefixes of
// a tenant that is under a legal hold, or whose subject of the same name is.
func (h subjectHandler) checkHeldValues(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) error {
	if r.tenant != "" || !c.auth.keys.HasTenants() {
		return nil
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	state := h.backend.Erasure()
	r.checkedHolds = state.Retention.Holds
	if !state.HasStatuses() {
		return nil
	}
	table := LastAccess(c.backend)
	owner, namesakes, err := listNamesakes(ctx, table, keys, r)
	if owner != "" {
		return nil
	}
	// Without its name, a subject can still be a held tenant's, with a key that a backup has.
	if err != nil && !errors.Is(err, subject.ErrUnknown) {
		return err
	}
	var heldPrefixes []string
	for _, tenant := range findHeldTenants(table, state) {
		heldPrefixes = append(heldPrefixes, table.Tenant(tenant).Prefixes...)
	}
	for _, n := range namesakes {
		status, err := h.backend.SubjectStatus(n.ID)
		if err != nil {
			return err
		}
		if status.Hold {
			heldPrefixes = append(heldPrefixes, table.Tenant(n.Tenant).Prefixes...)
		}
	}
	if heldPrefixes == nil {
		return nil
	}
	status, err := h.backend.SubjectStatus(r.id)
	if err != nil {
		return err
	}
	key, err := h.findValue(ctx, r.id, heldPrefixes, status)
	if key == "" {
		return err
	}
	tenant := table.TenantOf([]byte(key))
	if state.Retention.IsHeld(tenant) {
		return &subject.TenantHoldError{Tenant: tenant}
	}
	return fmt.Errorf("%w in the tenant %s, whose prefixes have values of it", subject.ErrHold, tenant)
}

// recheckHeldValues repeats checkHeldValues, which is slow, if the holds of tenants have changed since.
func (h subjectHandler) recheckHeldValues(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) error {
	if maps.Equal(r.checkedHolds, h.backend.Erasure().Retention.Holds) {
		return nil
	}
	return h.checkHeldValues(ctx, c, keys, r)
}

// findValue returns the key of a subject's value under the prefixes that status does not erase, or "".
func (h subjectHandler) findValue(ctx context.Context, id erasure.SubjectID, prefixes []string, status erasure.Status) (string, error) {
	isLive := func(key erasure.KeyID) bool { return !status.IsErased(key) }
	return h.findValueFrom(ctx, id, selectPrefixes(prefixes...), 0, isLive)
}

// findValueFrom returns the key of a subject's first value, from a seq on, whose encryption key matches,
// or "". A nil selection stands for all keys.
func (h subjectHandler) findValueFrom(ctx context.Context, id erasure.SubjectID, only *ledger.Selection, from uint64,
	matches func(erasure.KeyID) bool) (string, error) {
	walk := feed.OfSubjects(h.backend, [][16]byte{id}, only, from, h.backend.NextSeq(), true)
	defer walk.Close()
	for walk.Next() {
		envelope, ok := erasure.ParseEnvelope(walk.Entry().ContentType)
		if ok && envelope.Key.Subject == id && matches(envelope.Key) {
			return string(walk.Entry().Key), nil
		}
		if err := ctx.Err(); err != nil {
			return "", err
		}
	}
	return "", walk.Err()
}

// nameHeldTenants gives the holds on a page their tenants, as far as those are known. The audit trail
// has most of them. The key store is asked only briefly, because the list must work without it.
func (h subjectHandler) nameHeldTenants(c *call, page []listedStatus) {
	if !c.auth.keys.HasTenants() {
		return
	}
	ctx, cancel := c.req.shortWaitContext()
	defer cancel()
	heldTenants := findHeldTenants(c.auth.keys, h.backend.Erasure())
	for i := range page {
		item := &page[i]
		switch {
		case !item.Hold:
			// A lookup for every erased or expired person would make the list slow.
		case item.SubjectID.IsRetentionMarker():
			item.Tenant = heldTenants[item.SubjectID]
		case ctx.Err() == nil:
			tenant := h.findTenantOf(ctx, c, item.SubjectID)
			if caller := c.auth.tenant(); caller == "" || caller == tenant {
				item.Tenant = tenant
			}
		}
	}
}

// findTenantOf returns the tenant of a subject, or "" if it has none or that cannot be found out.
func (h subjectHandler) findTenantOf(ctx context.Context, c *call, id erasure.SubjectID) string {
	if tenant := h.findRecordedTenant(c, id); tenant != "" {
		return tenant
	}
	keys, err := h.writableKeys(c)
	if err != nil {
		return ""
	}
	name, err := keys.ReadName(ctx, id)
	if err != nil {
		return ""
	}
	tenant, _ := keys.FindTenant(ctx, id, name) // empty after an error
	return tenant
}
