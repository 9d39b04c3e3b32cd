package access

import (
	"errors"
	"fmt"
	"strings"
)

// CheckTenant returns an error unless name can name a tenant.
func CheckTenant(name string) error {
	if validateName(name) != nil || Redact(name) != name {
		return fmt.Errorf("invalid tenant %.40q: use 1 to %d letters, digits and . _ @ -, starting with a letter or digit",
			Redact(name), MaxNameBytes)
	}
	return nil
}

// SetTenantDefaults gives a tenant's access key the role and the prefix that it lacks.
func (k *Key) SetTenantDefaults() {
	if k.Tenant != "" && k.Role == "" {
		k.Role = Writer
	}
	if k.Tenant != "" && len(k.Prefixes) == 0 {
		k.Prefixes = []string{k.Tenant + "/"}
	}
}

// NeedsTenantSupport reports whether k has a restriction that a binary without tenants would ignore.
func (k *Key) NeedsTenantSupport() bool { return k.Tenant != "" || k.AppendOnly }

func (k *Key) validateTenantOptions() error {
	switch {
	case k.AppendOnly && k.Role != Writer:
		return errors.New("only an access key with the role writer can be append-only")
	case k.AllowAdds && !k.AppendOnly:
		return errors.New("allowing adds is an option of append-only access keys: make the key append-only, or omit the option")
	case k.ManageSubjects && (k.Tenant == "" || k.Role == Auditor):
		return errors.New("only a tenant's reader or writer can be allowed to manage subjects")
	case k.OpenTenants && (k.Role != Writer || k.Tenant != ""):
		return errors.New("only an access key with the role writer and without a tenant can be limited to open tenants")
	case k.Tenant == "":
		return nil
	case len(k.Prefixes) == 0 || !k.Role.CanHavePrefixes():
		return errors.New("a tenant's access key must have a prefix, and the role reader, writer or auditor")
	case k.NeighborProofs:
		return errors.New("a tenant's access key cannot have neighbor proofs, which reveal the keys of others")
	}
	return CheckTenant(k.Tenant)
}

// tenantPrefixes returns the prefixes of k if it has a tenant.
func (k *Key) tenantPrefixes() []string {
	if k.Tenant == "" {
		return nil
	}
	return k.Prefixes
}

// checkTenantPrefixes keeps a tenant from reading the access keys, the audit trail and other tenants.
func (t *Table) checkTenantPrefixes(k *Key) error {
	for _, p := range k.tenantPrefixes() {
		if strings.HasPrefix(t.prefix, p) || strings.HasPrefix(p, t.prefix) {
			return fmt.Errorf("the tenant's prefix %.40q overlaps the reserved prefix %s; choose another", p, t.prefix)
		}
		if other, ok := t.tenants.findOverlap(p, k.Tenant); ok {
			holder := "access key " + other.key.Name
			if isRecord(other.key.Name) {
				holder = "also without an access key"
			}
			return fmt.Errorf("the prefix %.40q overlaps the prefix %.40q of the tenant %s (%s); choose another, because tenants cannot share keys",
				p, other.prefix, other.key.Tenant, holder)
		}
	}
	return nil
}

// HasTenants reports whether the ledger has any tenant.
func (t *Table) HasTenants() bool { return t != nil && len(t.tenants) > 0 }

// TenantOf returns the tenant whose prefixes contain key, or "". The ledger must be protected.
func (t *Table) TenantOf(key []byte) string {
	if p, ok := t.tenants.findCovering(string(key)); ok {
		return p.key.Tenant
	}
	return ""
}

// FindOtherTenant reports whether some keys under prefix have another tenant than key, or none although key
// has one. It returns one of the tenants that differ.
func (t *Table) FindOtherTenant(prefix, key string) (tenant string, isFound bool) {
	if !t.HasTenants() {
		return "", false
	}

	own := t.TenantOf([]byte(key))
	if other, ok := t.tenants.findOverlap(prefix, own); ok {
		return other.key.Tenant, true
	}
	return own, t.TenantOf([]byte(prefix)) != own
}
