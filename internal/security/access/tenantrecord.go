package access

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	// MaxTenants limits the records that Table.CreateTenant adds. A record is never removed.
	MaxTenants = 100_000
	// recordPrefix starts the name under which the table holds a tenant's record. No access key has
	// such a name, so an older binary preserves the record and grants nothing for it.
	recordPrefix = "tenants/"
	// maxRevocations limits the entries of one Change.
	maxRevocations = 1000
)

// Errors about tenants. ErrTenantConflict is wrapped with its cause.
var (
	ErrNoTenant       = errors.New("there is no such tenant")
	ErrTenantConflict = errors.New("conflict with a tenant")
)

// A Tenant owns its prefixes permanently. Until a tenant has a record, its access keys define it. The
// record is written before any of that could be lost.
type Tenant struct {
	Name      string   `json:"tenant"`
	Prefixes  []string `json:"prefixes"`
	CreatedBy string   `json:"created_by,omitempty"` // the principal of CreateTenant, if there was one
	IsClosed  bool     `json:"closed,omitempty"`
	Keys      []string `json:"-"` // the names of its access keys, sorted

	// CreationID lets the call that created the tenant recognize its own retry.
	CreationID string    `json:"creation_id,omitempty"`
	Retention  Retention `json:"retention,omitzero"`
	// IsProgressOnly marks a version of the record that an operator need not repeat if it is lost.
	IsProgressOnly bool `json:"progress_only,omitempty"`
}

// Covers reports whether the tenant owns every key with the given prefix.
func (t *Tenant) Covers(prefix string) bool {
	return slices.ContainsFunc(t.Prefixes, func(own string) bool { return strings.HasPrefix(prefix, own) })
}

// Tenant returns the tenant with exactly this name, or nil.
func (t *Table) Tenant(name string) *Tenant {
	if t == nil || len(t.holders[shardOf(name)][name]) == 0 {
		return nil
	}
	out := Tenant{Name: name}
	if r := t.record(name); r != nil {
		out = *r
		out.Prefixes = nil // The record is also one of the holders.
		out.IsProgressOnly = false
	}
	for _, k := range t.holders[shardOf(name)][name] {
		out.Prefixes = append(out.Prefixes, k.Prefixes...)
		if !isRecord(k.Name) {
			out.Keys = append(out.Keys, k.Name)
		}
	}
	slices.Sort(out.Keys)
	out.Prefixes = normalizePrefixes(out.Prefixes)
	return &out
}

// Tenants returns the sorted names of all tenants, including closed ones.
func (t *Table) Tenants() []string {
	if t == nil {
		return nil
	}
	return slices.Sorted(t.holders.names)
}

// IsClosed reports whether key belongs to a closed tenant.
func (t *Table) IsClosed(key []byte) bool {
	if t == nil || t.closed == 0 {
		return false
	}
	r := t.record(t.TenantOf(key))
	return r != nil && r.IsClosed
}

// CreateTenant returns the change that records a new tenant. It normalizes the tenant's prefixes.
func (t *Table) CreateTenant(tenant *Tenant) (Change, error) {
	k := Key{Name: "tenant", Role: Writer, Tenant: tenant.Name, Prefixes: tenant.Prefixes}
	switch err := cmp.Or(CheckTenant(tenant.Name), k.Validate()); {
	case err != nil:
		return Change{}, err
	case t == nil:
		return Change{}, errors.New("tenants require a protected ledger: create an admin key first")
	case t.Tenant(tenant.Name) != nil:
		return Change{}, fmt.Errorf("%w: the name %s is taken", ErrTenantConflict, tenant.Name)
	case t.recordCount >= MaxTenants || t.totalBytes > maxKeysBytes:
		return Change{}, fmt.Errorf("%w: the ledger has reached its limit of %d tenants, or %d MiB with its access keys", ErrTenantConflict, MaxTenants, maxKeysBytes>>20)
	}
	if err := t.checkTenantPrefixes(&k); err != nil {
		return Change{}, fmt.Errorf("%w: %w", ErrTenantConflict, err)
	}
	return t.recordChange(tenant)
}

// CloseTenant returns the change that marks a tenant as closed and revokes its access keys. If it has
// very many, some remain for another change.
func (t *Table) CloseTenant(name string) (Change, error) {
	tenant := t.Tenant(name)
	if tenant == nil {
		return Change{}, ErrNoTenant
	}
	tenant.IsClosed = true
	c, err := t.recordChange(tenant)
	for _, key := range tenant.Keys[:min(len(tenant.Keys), maxRevocations)] {
		c.Revoked = append(c.Revoked, entryKey(t.prefix, key))
	}
	return c, err
}

// RevokeAndRecord is like Revoke, but also records the key's tenant, if only that key shows some of its
// prefixes.
func (t *Table) RevokeAndRecord(name string) (Change, error) {
	revocation, err := t.Revoke(name)
	k := t.Key(name)
	if err != nil || k == nil || k.Tenant == "" {
		return revocation, err
	}
	if r := t.record(k.Tenant); r != nil && !slices.ContainsFunc(k.Prefixes, func(p string) bool { return !r.Covers(p) }) {
		return revocation, nil
	}
	c, err := t.recordChange(t.Tenant(k.Tenant))
	c.Revoked = [][]byte{revocation.Key}
	return c, err
}

func (t *Table) recordChange(tenant *Tenant) (Change, error) {
	tenant.Prefixes = normalizePrefixes(tenant.Prefixes)
	value, err := json.Marshal(tenant)
	return Change{Prefix: t.prefix, Basis: t.revision, Key: entryKey(t.prefix, recordPrefix+tenant.Name), Value: value}, err
}

// ParseTenantRecord returns the record in an entry of the table, or nil if the entry is another's.
func ParseTenantRecord(key string, value []byte) *Tenant {
	r := new(Tenant)
	if json.Unmarshal(value, r) != nil || !strings.HasSuffix(key, KeysSubprefix+recordPrefix+r.Name) {
		return nil
	}
	return r
}

func isRecord(name string) bool { return strings.HasPrefix(name, recordPrefix) }

// record returns the stored record of a tenant, or nil.
func (t *Table) record(name string) *Tenant { return t.records[shardOf(name)][name] }

// setRecord updates the indexes for the value of a tenant's record, like setKey.
func (t *Table) setRecord(entry string, value []byte, isCopy bool) {
	name := strings.TrimPrefix(entry, recordPrefix)
	records := t.records.edit(shardOf(name), isCopy)
	if before := records[name]; before != nil {
		t.removeHolder(&Key{Name: entry, Tenant: name, Prefixes: before.Prefixes}, isCopy)
		t.recordCount--
		if before.IsClosed {
			t.closed--
		}
		delete(records, name)
	}
	r := new(Tenant)
	if json.Unmarshal(value, r) != nil || r.Name != name || name == "" {
		return
	}
	r.Prefixes, records[name] = normalizePrefixes(r.Prefixes), r
	t.addHolder(&Key{Name: entry, Tenant: name, Prefixes: r.Prefixes}, isCopy)
	t.recordCount++
	if r.IsClosed {
		t.closed++
	}
}

// addHolder indexes an access key if it has a tenant, or a Key that stands for a record.
func (t *Table) addHolder(k *Key, isCopy bool) {
	if k.Tenant == "" {
		return
	}
	for _, p := range k.Prefixes {
		t.tenants = t.tenants.with(tenantPrefix{p, k})
	}
	holders := t.holders.edit(shardOf(k.Tenant), isCopy)
	holders[k.Tenant] = append(slices.Clip(holders[k.Tenant]), k)
}

// removeHolder reverses addHolder.
func (t *Table) removeHolder(k *Key, isCopy bool) {
	if k.Tenant == "" {
		return
	}
	for _, p := range k.Prefixes {
		t.tenants = t.tenants.without(tenantPrefix{p, k})
	}
	holders := t.holders.edit(shardOf(k.Tenant), isCopy)
	holders[k.Tenant] = slices.DeleteFunc(slices.Clone(holders[k.Tenant]), func(other *Key) bool { return other.Name == k.Name })
	if len(holders[k.Tenant]) == 0 {
		delete(holders, k.Tenant)
	}
}
