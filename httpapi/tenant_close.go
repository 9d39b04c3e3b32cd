package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxClosingKeys limits the subject keys that one request to close a tenant examines.
const maxClosingKeys = 1000

// A closingPart is the result of one request to close a tenant, which covers a range of seqs.
type closingPart struct {
	Erased      int                 `json:"erased"`
	Pending     int                 `json:"pending"`
	Held        []erasure.SubjectID `json:"held"`
	Others      []erasure.SubjectID `json:"other_subjects"`
	Unencrypted uint64              `json:"unencrypted"`
	TenantHold  bool                `json:"tenant_hold,omitempty"`
	Remains     *remainsJSON        `json:"remains"`
	Next        string              `json:"next,omitempty"`
}

// closeTenant serves POST /v1/admin/tenants/<name>/close. It keeps no progress: the statuses of the
// subjects show what an earlier request has done. The cursor is the next seq to examine.
func (h tenantHandler) closeTenant(c *call) error {
	name, err := parseKeyName(c)
	if err != nil {
		return err
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	from, _, err := q.getUint("cursor")
	if err != nil {
		return err
	}
	if err := c.requireLevel(h.keys.backend, access.LevelTenantRecords, "closing a tenant"); err != nil {
		return err
	}
	var t *access.Tenant
	for t == nil || !t.IsClosed || len(t.Keys) > 0 {
		if err := h.keys.changeKeys(c, func(keys *access.Table) (access.Change, error) {
			if t = c.auth.managedTenant(keys, name); t == nil {
				return access.Change{}, access.ErrNoTenant
			} else if t.IsClosed && len(t.Keys) == 0 {
				return access.Change{}, errAlreadyApplied
			}
			return keys.CloseTenant(name)
		}); err != nil {
			return err
		}
	}
	part, err := h.eraseSubjects(c, t, from)
	if err != nil {
		return err
	}
	part.TenantHold = h.subjects.backend.Erasure().Retention.IsHeld(t.Name)
	part.Remains = describeRemains(h.subjects.backend, t.Prefixes)
	return c.resp.encodeJSON(http.StatusOK, part)
}

// eraseSubjects erases the tenant's subjects that have a readable value at or after a seq. It stops after a
// quarter of the request's time, but not before it has examined one entry.
func (h tenantHandler) eraseSubjects(c *call, t *access.Tenant, from uint64) (*closingPart, error) {
	ctx, cancel := c.req.waitContext()
	defer cancel()
	deadline, _ := ctx.Deadline()
	if keys, err := subjectKeys(h.subjects.backend); err == nil && from == 0 {
		// A value that was admitted before the closing must not be appended after the walk.
		if err := keys.RestartWrites(ctx); err != nil {
			return nil, err
		}
	}
	stop := time.Now().Add(time.Until(deadline) / 4)
	if err := c.admitScan(); err != nil {
		return nil, err
	}
	defer c.turn.end()
	prefixes, err := h.findAllPrefixes(c, t)
	if err != nil {
		return nil, err
	}
	walk := feed.Selected(h.subjects.backend, selectPrefixes(prefixes...), from, h.subjects.backend.NextSeq(), true)
	defer walk.Close()
	part, seen := &closingPart{Held: []erasure.SubjectID{}, Others: []erasure.SubjectID{}}, make(map[erasure.KeyID]bool)
	for isFirst := true; walk.Next(); isFirst = false {
		e := walk.Entry()
		if !isFirst && (len(seen) == maxClosingKeys || time.Now().After(stop)) {
			part.Next = strconv.FormatUint(e.Seq, 10)
			break
		}
		owner := c.auth.keys.TenantOf(e.Key)
		switch envelope, isEncrypted := erasure.ParseEnvelope(e.ContentType); {
		case !isEncrypted && e.Op == tlog.OpPut && (owner == t.Name || owner == ""):
			part.Unencrypted++
		case isEncrypted && !seen[envelope.Key]:
			seen[envelope.Key] = true
			if err := h.eraseIfOwn(ctx, c, t.Name, owner, envelope.Key, part); err != nil {
				return nil, err
			}
		}
		if err := c.turn.yield(); err != nil {
			return nil, err
		}
	}
	return part, walk.Err()
}

// findAllPrefixes returns the tenant's prefixes, and those of its access keys that were revoked before
// tenants were recorded.
func (h tenantHandler) findAllPrefixes(c *call, t *access.Tenant) ([]string, error) {
	prefixes := slices.Clone(t.Prefixes)
	if t.CreatedBy != "" { // It has always had its record.
		return prefixes, nil
	}
	walk := feed.Selected(h.subjects.backend, selectPrefixes(string(c.auth.keys.EntryKey(""))), 0, h.subjects.backend.NextSeq(), false)
	defer walk.Close()
	for walk.Next() {
		if k := new(access.Key); json.Unmarshal(walk.Entry().Value, k) == nil && k.Tenant == t.Name {
			prefixes = append(prefixes, k.Prefixes...)
		}
	}
	return prefixes, walk.Err()
}

// eraseIfOwn erases the subject of a key if it is the tenant's and not erased yet, and counts the result.
// owner is the present tenant of the entry.
func (h tenantHandler) eraseIfOwn(ctx context.Context, c *call, tenant, owner string, key erasure.KeyID, part *closingPart) error {
	id := key.Subject
	status, err := h.subjects.backend.SubjectStatus(id)
	// A person whose values have expired is erased too, so that watchers drop their copies. Only the
	// tenant's own subjects expire, which matters because no key may be left to show the name.
	hasExpiredHere := status.IsExpiry() && owner == tenant
	isErased := status.IsErased(key) && !hasExpiredHere
	if err != nil || isErased || slices.Contains(part.Held, id) || slices.Contains(part.Others, id) {
		return err
	}
	c.turn.end() // Other scans need not wait for the key store.
	keys, err := h.subjects.writableKeys(c)
	if err == nil && !hasExpiredHere {
		err = keys.CheckTenant(ctx, id, tenant)
	}
	if err == nil && h.subjects.backend.Erasure().Retention.IsHeld(tenant) {
		err = subject.ErrHold // The audit trail needs no refused erasure for each of the tenant's people.
	}
	if err == nil {
		err = h.subjects.recordRequest(ctx, c, subjectTrailName(id), tenant, "erase")
	}
	if err == nil {
		_, err = keys.EraseTarget(ctx, subject.Target{ID: id, Tenant: tenant})
	}
	switch {
	case err == nil:
		part.Erased++
	case errors.As(err, new(*subject.PendingError)):
		part.Erased, part.Pending = part.Erased+1, part.Pending+1
	case errors.Is(err, subject.ErrHold):
		part.Held = append(part.Held, id)
	case errors.Is(err, subject.ErrUnknown):
		// A concurrent erasure may have destroyed the name.
		status, err = h.subjects.backend.SubjectStatus(id)
		if !status.IsErased(key) && (owner == tenant || owner == "") {
			part.Others = append(part.Others, id)
		}
		return err
	default:
		return err
	}
	return nil
}
