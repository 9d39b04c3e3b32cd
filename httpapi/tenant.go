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
	"github.com/scribe-ledger/scribe/ledger"
)

// tenantHandler manages tenants, and expires their values.
type tenantHandler struct {
	keys     keysHandler
	subjects subjectHandler
}

func (h tenantHandler) withBackend(b *Backend) tenantHandler {
	return tenantHandler{h.keys.withBackend(b), h.subjects.withBackend(b)}
}

type tenantJSON struct {
	Name      string   `json:"name"`
	Prefixes  []string `json:"prefixes"`
	Closed    bool     `json:"closed"`
	CreatedBy string   `json:"created_by,omitempty"`
	Keys      []string `json:"keys"`

	Hold      bool           `json:"hold,omitempty"`
	Retention *retentionJSON `json:"retention,omitempty"`
	Existed   bool           `json:"existed,omitempty"` // creation only
}

func (h tenantHandler) describeTenant(t *access.Tenant) tenantJSON {
	retentionState := h.describeRetention(t.Retention)
	if retentionState != nil {
		retentionState.Late = h.schedule().IsLate(t.Name, t.Retention)
	}
	return tenantJSON{
		Name:      t.Name,
		Prefixes:  t.Prefixes,
		Closed:    t.IsClosed,
		CreatedBy: t.CreatedBy,
		Keys:      emptyIfNil(t.Keys),
		Hold:      h.subjects.backend.Reads.Erasure().Retention.IsHeld(t.Name),
		Retention: retentionState,
	}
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
	return h.keys.backend.Keys.Access()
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
			page.Tenants = append(page.Tenants, h.describeTenant(t))
		}
	}
	return c.resp.encodeJSON(http.StatusOK, page)
}

// getTenant serves GET /v1/admin/tenants/<name>.
func (h tenantHandler) getTenant(c *call) error {
	if who := c.auth.principal; who != nil && who.Tenant != "" {
		return h.getOwnTenant(c, who)
	}
	t, err := h.findNamedTenant(c)
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, h.describeTenant(t))
}

// getOwnTenant shows a tenant's access key the retention. It omits the legal hold, which may be
// confidential, and the names and prefixes of other access keys.
func (h tenantHandler) getOwnTenant(c *call, who *access.Principal) error {
	name, err := parseKeyName(c)
	if err != nil {
		return err
	}
	if name != who.Tenant {
		return forbidden("a tenant's access key can see only its own tenant")
	}
	t, err := h.findNamedTenant(c)
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, tenantJSON{
		Name:      t.Name,
		Prefixes:  who.Prefixes,
		Closed:    t.IsClosed,
		Keys:      []string{},
		Retention: h.describeRetention(t.Retention),
	})
}

// findNamedTenant returns the tenant in the request's path, if the caller may manage it.
func (h tenantHandler) findNamedTenant(c *call) (*access.Tenant, error) {
	name, err := parseKeyName(c)
	if err != nil {
		return nil, err
	}
	keys, err := h.currentKeys(c, &query{})
	if err != nil {
		return nil, err
	}
	t := c.auth.managedTenant(keys, name)
	if t == nil {
		return nil, keyProblem(access.ErrNoTenant)
	}
	return t, nil
}

// checkTenantGainsNothing returns an error if k would add a prefix to an existing tenant.
func checkTenantGainsNothing(keys *access.Table, k *access.Key) error {
	t := keys.Tenant(k.Tenant)
	if t == nil {
		return nil
	}

	var gained []string
	for _, prefix := range k.Prefixes {
		if !t.Covers(prefix) {
			gained = append(gained, fmt.Sprintf("%.80q", prefix))
		}
	}
	if len(gained) == 0 {
		return nil
	}
	return &problem{status: http.StatusConflict, code: codeUnconfirmed,
		detail: "the tenant " + t.Name + " would gain " + strings.Join(gained, ", ") + " permanently, and its later access keys " +
			"could read that data; choose among the tenant's prefixes, or confirm that you want to extend the tenant"}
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
	_, err := c.backend.Reads.Peek(keys.EntryKey(k.Name), ledger.Selector{})
	revoked, ok := errors.AsType[*ledger.NotFoundError](err)
	if err == nil || (ok && !revoked.Tombstone) {
		return nil
	}
	var last *ledger.Entry
	if ok {
		last, err = c.backend.Reads.Get(keys.EntryKey(k.Name), ledger.Selector{Kind: ledger.AsOfSeq, Seq: revoked.Seq - 1})
	}
	if err != nil {
		return classifyError(err, false)
	}
	if former := new(access.Key); json.Unmarshal(last.Value, former) != nil || former.Tenant != k.Tenant {
		return fmt.Errorf("%w, or has been revoked; choose another", access.ErrExists)
	}
	return nil
}

// tenant returns the tenant of the caller's access key, or "".
func (az *authorization) tenant() string {
	if az.principal == nil {
		return ""
	}
	return az.principal.Tenant
}
