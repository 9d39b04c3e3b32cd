package access

import (
	"errors"
	"fmt"
	"strings"
)

// LevelTenants is the feature level that introduces Key.Tenant, Key.AppendOnly and Key.Extracts.
const LevelTenants = 6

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
	case k.ManageSubjects && (k.Tenant == "" || k.Role == Auditor):
		return errors.New("only a tenant's reader or writer can be allowed to manage subjects")
	case k.Tenant == "":
		return nil
	case len(k.Prefixes) == 0 || !k.Role.CanHavePrefixes():
		return errors.New("a tenant's access key must have a prefix, and the role reader, writer or auditor")
	case k.NeighborProofs:
		return errors.New("a tenant's access key cannot have neighbor proofs, which reveal the keys of others")
	}
	return CheckTenant(k.Tenant)
}

// checkTenantPrefixes keeps a tenant from reading the access keys and the audit trail.
func (t *Table) checkTenantPrefixes(k *Key) error {
	for _, p := range k.Prefixes {
		if k.Tenant != "" && (strings.HasPrefix(t.prefix, p) || strings.HasPrefix(p, t.prefix)) {
			return fmt.Errorf("the tenant's prefix %.40q overlaps the reserved prefix %s; choose another", p, t.prefix)
		}
	}
	return nil
}
