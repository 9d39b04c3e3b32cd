package subject

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// LevelTenantOfKey is the feature level from which an entry's key decides the tenant of its subject. The
// erasures and holds of an older member would miss such values.
const LevelTenantOfKey = 7

// errNameHold is an ErrHold.
var errNameHold = fmt.Errorf("%w, as an admin and without a tenant: the hold covers this name in all tenants", ErrHold)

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

// ComputeID returns the ID for a qualified name, without a barrier. The ledger must have a key store.
func (k *Keys) ComputeID(ctx context.Context, name string) (id erasure.SubjectID, _ error) {
	r, err := k.keyring(ctx)
	if err == nil {
		id, _ = r.identify(name)
	}
	return id, err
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

// CheckNameHold returns an ErrHold if a subject is a tenant's, and the subject of the same name without a
// tenant is under a legal hold. If the plain name is empty, it is read from the key store.
func (k *Keys) CheckNameHold(ctx context.Context, id erasure.SubjectID, name string) (err error) {
	if !k.ledger.Erasure().HasStatuses() || (name == "" && (k.hasTenants == nil || !k.hasTenants())) {
		return nil
	}
	if name == "" {
		if name, err = k.ReadName(ctx, id); errors.Is(err, ErrUnknown) {
			return nil // no value is readable
		} else if err != nil {
			return err
		}
	}
	plain, err := k.ComputeID(ctx, name)
	if err != nil || plain == id {
		return err
	}
	status, err := k.status(plain)
	if status.Hold {
		return errNameHold
	}
	return err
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
