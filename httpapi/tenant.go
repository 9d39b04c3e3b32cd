package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

// tenantHandler creates, lists and closes tenants.
type tenantHandler struct {
	keys     keysHandler
	subjects subjectHandler
}

func (h tenantHandler) withBackend(b Backend) tenantHandler {
	return tenantHandler{h.keys.withBackend(b), h.subjects.withBackend(b)}
}

type tenantJSON struct {
	Name      string   `json:"name"`
	Prefixes  []string `json:"prefixes"`
	Closed    bool     `json:"closed"`
	CreatedBy string   `json:"created_by,omitempty"`
	Keys      []string `json:"keys"`
}

func tenantOf(t *access.Tenant) tenantJSON {
	return tenantJSON{t.Name, t.Prefixes, t.IsClosed, t.CreatedBy, emptyIfNil(t.Keys)}
}

func (az *authorization) isProvisioner() bool {
	return az.principal != nil && az.principal.Role == access.Provisioner
}

// managedTenant returns a tenant if the caller may manage it, and otherwise nil.
func (az *authorization) managedTenant(keys *access.Table, name string) *access.Tenant {
	if t := keys.Tenant(name); t != nil && (!az.isProvisioner() || t.CreatedBy == az.principal.Name) {
		return t
	}
	return nil
}

// canManageKey reports whether the caller may see, rotate and revoke k, which may be nil.
func (az *authorization) canManageKey(keys *access.Table, k *access.Key) bool {
	return !az.isProvisioner() || (k != nil && az.managedTenant(keys, k.Tenant) != nil)
}

// currentKeys returns the access table at the consistency that q asks for.
func (h tenantHandler) currentKeys(c *call, q *query) (*access.Table, error) {
	if err := c.read.awaitConsistency(q); err != nil {
		return nil, err
	}
	return h.keys.backend.Access()
}

// listTenants serves GET /v1/admin/tenants. The cursor is the last name.
func (h tenantHandler) listTenants(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	limit, limitErr := q.parseLimit()
	cursor, _, err := q.get("cursor")
	if err := cmp.Or(limitErr, err); err != nil {
		return err
	}
	keys, err := h.currentKeys(c, &q)
	if err != nil {
		return err
	}
	page := struct {
		Tenants []tenantJSON `json:"tenants"`
		Next    string       `json:"next,omitempty"`
	}{Tenants: []tenantJSON{}}
	names := keys.Tenants()
	first, _ := slices.BinarySearch(names, cursor+"\x00")
	for _, name := range names[first:] {
		t := c.auth.managedTenant(keys, name)
		if n := len(page.Tenants); t != nil && n == min(cmp.Or(limit, defaultLimit), maxLimit) {
			page.Next = page.Tenants[n-1].Name
			break
		} else if t != nil {
			page.Tenants = append(page.Tenants, tenantOf(t))
		}
	}
	return c.resp.encodeJSON(http.StatusOK, page)
}

// getTenant serves GET /v1/admin/tenants/<name>.
func (h tenantHandler) getTenant(c *call) error {
	name, err := parseKeyName(c)
	if err != nil {
		return err
	}
	keys, err := h.currentKeys(c, &query{})
	if err != nil {
		return err
	}
	t := c.auth.managedTenant(keys, name)
	if t == nil {
		return keyProblem(access.ErrNoTenant)
	}
	return c.resp.encodeJSON(http.StatusOK, tenantOf(t))
}

// createTenant serves POST /v1/admin/tenants. A repetition by the same principal changes nothing.
func (h tenantHandler) createTenant(c *call) error {
	body, err := readJSONBody(c, maxKeyBody)
	if err != nil {
		return err
	}
	var r keyRequest
	if err := request.DecodeObject(body, func(s *request.Scanner, field string) (bool, error) {
		if field != "name" && field != "prefixes" {
			return false, nil
		}
		return r.decodeField(s, field, true)
	}); err != nil {
		return err
	}
	r.key.Tenant, c.auth.subject = r.key.Name, r.key.Name
	r.key.SetTenantDefaults()
	if err := c.requireLevel(h.keys.backend, access.LevelTenantRecords, "creating a tenant"); err != nil {
		return err
	}
	t := &access.Tenant{Name: r.key.Name, Prefixes: r.key.Prefixes, CreatedBy: c.auth.principalName()}
	err = h.keys.changeKeys(c, func(keys *access.Table) (access.Change, error) {
		held := keys.Tenant(t.Name)
		if held != nil && !held.IsClosed && held.CreatedBy == t.CreatedBy && hasSamePrefixes(held, t) {
			t = held
			return access.Change{}, errAlreadyApplied
		}
		change, err := keys.CreateTenant(t)
		if err == nil && c.auth.isProvisioner() {
			err = h.checkUnused(keys, t)
		}
		return change, err
	})
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusCreated, tenantOf(t))
}

func hasSamePrefixes(a, b *access.Tenant) bool {
	lacks := func(t *access.Tenant) func(string) bool { return func(p string) bool { return !t.Covers(p) } }
	return !slices.ContainsFunc(a.Prefixes, lacks(b)) && !slices.ContainsFunc(b.Prefixes, lacks(a))
}

// selectPrefixes selects the keys with any of the prefixes.
func selectPrefixes(prefixes ...string) *ledger.Selection {
	only, last := new(ledger.Selection), ""
	for i, p := range slices.Sorted(slices.Values(prefixes)) {
		if i == 0 || !strings.HasPrefix(p, last) {
			only.Spans, last = append(only.Spans, ledger.KeySpan{Start: []byte(p), End: access.After(p)}), p
		}
	}
	return only
}

// checkUnused keeps a provisioner from obtaining existing data, including that of deleted keys, and the
// future data of a service that an admin has limited to one of the prefixes.
func (h tenantHandler) checkUnused(keys *access.Table, t *access.Tenant) error {
	// Whatever an access key for open tenants writes is meant for a tenant.
	claimsPrefix := func(k access.Key) bool { return !k.OpenTenants && slices.ContainsFunc(k.Prefixes, t.Covers) }
	if slices.ContainsFunc(keys.Keys(), claimsPrefix) {
		return fmt.Errorf("%w: another access key has a prefix, so only an admin can give it to a tenant", access.ErrTenantConflict)
	}
	walk := feed.Selected(h.subjects.backend, selectPrefixes(t.Prefixes...), 0, h.subjects.backend.NextSeq(), true)
	defer walk.Close()
	if walk.Next() {
		return fmt.Errorf("%w: a prefix has been written before, so only an admin can give it to a tenant", access.ErrTenantConflict)
	} else if err := walk.Err(); err != nil {
		return classifyError(err, false)
	}
	return nil
}

// checkProvisionedKey returns an error if the caller is a provisioner that may not create k.
func checkProvisionedKey(c *call, keys *access.Table, k *access.Key) error {
	if !c.auth.isProvisioner() {
		return nil
	}
	t := c.auth.managedTenant(keys, k.Tenant)
	switch {
	case k.Tenant == "" || k.Certificate:
		return forbidden("a provisioner can create only access keys with a tenant and a secret")
	case t == nil:
		return access.ErrNoTenant
	case slices.ContainsFunc(k.Prefixes, func(p string) bool { return !t.Covers(p) }):
		return forbidden("a provisioner can grant only the prefixes of the tenant")
	}
	// Records and idempotency keys know a writer by its name, so the name of another must not be reused.
	_, err := c.backend.Peek(keys.EntryKey(k.Name), ledger.Selector{})
	revoked, ok := errors.AsType[*ledger.NotFoundError](err)
	if err == nil || (ok && !revoked.Tombstone) {
		return nil
	}
	var last *ledger.Entry
	if ok {
		last, err = c.backend.Get(keys.EntryKey(k.Name), ledger.Selector{Kind: ledger.AsOfSeq, Seq: revoked.Seq - 1})
	}
	if err != nil {
		return classifyError(err, false)
	}
	if former := new(access.Key); json.Unmarshal(last.Value, former) != nil || former.Tenant != k.Tenant {
		return fmt.Errorf("%w, or has been revoked; choose another", access.ErrExists)
	}
	return nil
}
