package subject

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// tenantSeparator can be in neither a tenant's name nor a subject's.
const tenantSeparator = "\x00"

// Qualify returns the name by which the methods of Keys know a tenant's subject. The tenant may be
// empty. It affects only the salt of the subject's ID, so keys, values and receipts have the plain name.
func Qualify(tenant, name string) string {
	if tenant == "" {
		return name
	}
	return tenant + tenantSeparator + name
}

// plainName returns the name that was passed to Qualify.
func plainName(qualified string) string {
	return qualified[strings.Index(qualified, tenantSeparator)+1:]
}

// tenantName returns the tenant that was passed to Qualify.
func tenantName(qualified string) string {
	return qualified[:max(0, strings.Index(qualified, tenantSeparator))]
}

// ComputeID returns the ID for a qualified name, without a barrier. The ledger must have a key store.
func (k *Keys) ComputeID(ctx context.Context, name string) (id erasure.SubjectID, _ error) {
	r, err := k.keyring(ctx)
	if err != nil {
		return id, err
	}
	id, _ = r.identify(name)
	return id, nil
}

// CheckTenant returns ErrUnknown unless a key in the store shows that the subject is the tenant's.
func (k *Keys) CheckTenant(ctx context.Context, id erasure.SubjectID, tenant string) error {
	name, err := k.ReadName(ctx, id)
	if err != nil {
		return err
	}
	if own, err := k.ComputeID(ctx, Qualify(tenant, name)); err != nil || own == id {
		return err
	}
	return ErrUnknown
}

// FindTenant returns the tenant of a subject with the given plain name, or "" if it has none. Only the
// ID depends on the tenant, so it tries each tenant's name.
func (k *Keys) FindTenant(ctx context.Context, id erasure.SubjectID, name string) (string, error) {
	r, err := k.keyring(ctx)
	if err != nil {
		return "", err
	}
	if plain, _ := r.identify(name); plain == id {
		return "", nil
	}
	for _, tenant := range k.access().Tenants() {
		if own, _ := r.identify(Qualify(tenant, name)); own == id {
			return tenant, nil
		}
	}
	return "", nil
}

// ReadName returns the plain name of a subject, or ErrUnknown if the store has none of its keys.
func (k *Keys) ReadName(ctx context.Context, id erasure.SubjectID) (string, error) {
	if _, err := k.currentKeyring(ctx); err != nil {
		return "", err
	}
	if key, _ := k.unlessErased(k.cache.newest(id)); key != nil {
		return key.Name, nil
	}
	v, err := k.store.inventory(ctx, id)
	if err != nil {
		return "", err
	}
	for _, keyID := range slices.Backward(v.keys) {
		if key, err := k.readKey(ctx, keyID); err == nil {
			return key.Name, nil
		} else if !errors.As(err, new(*MissingKeyError)) {
			return "", err
		}
	}
	return "", ErrUnknown
}
