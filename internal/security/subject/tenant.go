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

// CheckTenant returns ErrUnknown unless a key in the store shows that the subject is the tenant's.
func (k *Keys) CheckTenant(ctx context.Context, id erasure.SubjectID, tenant string) error {
	r, err := k.currentKeyring(ctx)
	if err != nil {
		return err
	}
	v, err := k.store.inventory(ctx, id)
	if err != nil {
		return err
	}
	for _, keyID := range slices.Backward(v.keys) {
		key, err := k.readKey(ctx, keyID)
		if errors.As(err, new(*MissingKeyError)) {
			continue
		} else if err != nil {
			return err
		}
		if own, _ := r.identify(Qualify(tenant, key.Name)); own == id {
			return nil
		}
	}
	return ErrUnknown
}
