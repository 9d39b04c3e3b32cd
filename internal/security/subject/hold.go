package subject

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// Three kinds of legal hold prevent an erasure or an expiry: that of the subject, that of its name
// without a tenant, and that of its tenant. Each is a status, so a hold that is applied after the
// check makes the erasure stale. Only the first kind prevents a replay.

// errNameHold is an ErrHold.
var errNameHold = fmt.Errorf("%w, as an admin and without a tenant: the hold covers this name in all tenants", ErrHold)

// ErrTooManyHolds indicates that a hold would exceed erasure.MaxHeldTenants.
var ErrTooManyHolds = fmt.Errorf("%d tenants are under a legal hold, which is the limit; release one first", erasure.MaxHeldTenants)

// A TenantHoldError is the ErrHold for the legal hold of a whole tenant.
type TenantHoldError struct{ Tenant string }

func (e *TenantHoldError) Error() string {
	return "the tenant " + e.Tenant + " is under a legal hold; an admin can release it with scribe tenant release"
}

func (e *TenantHoldError) Unwrap() error { return ErrHold }

// SetHold places or releases a legal hold. It can return ErrUnknown.
func (k *Keys) SetHold(ctx context.Context, id erasure.SubjectID, hold bool) (erasure.Status, error) {
	return k.update(ctx, id, func(s erasure.Status) (_ erasure.Status, err error) {
		if s == (erasure.Status{}) {
			_, err = k.knownInventory(ctx, id, s)
		}
		s.Hold = hold
		return s, err
	})
}

// SetTenantHold places or releases the legal hold of a tenant, which need not have a subject yet. It
// can return ErrTooManyHolds.
func (k *Keys) SetTenantHold(ctx context.Context, tenant string, hold bool) error {
	return k.setMarkerHold(ctx, erasure.HoldMarker(tenant), hold)
}

func (k *Keys) setMarkerHold(ctx context.Context, marker erasure.SubjectID, hold bool) error {
	if err := k.adoptStore(ctx); err != nil {
		return err
	}
	_, err := k.update(ctx, marker, func(s erasure.Status) (erasure.Status, error) {
		isNew := hold && !s.Hold
		if isNew && len(k.ledger.Erasure().Retention.Holds) >= erasure.MaxHeldTenants {
			return s, ErrTooManyHolds
		}
		s.Hold = hold
		return s, nil
	})
	return err
}

// CheckWiderHolds returns an ErrHold if a subject is a tenant's, and either that tenant or the subject
// of the same name without a tenant is under a legal hold. The tenant and the plain name may be empty
// if the caller does not know them. The name is then read from the key store.
func (k *Keys) CheckWiderHolds(ctx context.Context, id erasure.SubjectID, tenant, name string) (err error) {
	state := k.ledger.Erasure()
	if state.Retention.IsHeld(tenant) {
		return &TenantHoldError{Tenant: tenant}
	}
	if !state.HasStatuses() || (name == "" && !k.access().HasTenants()) {
		return nil
	}
	if name == "" {
		name, err = k.ReadName(ctx, id)
		if errors.Is(err, ErrUnknown) {
			// Without the name, the holds are unknown. That is harmless unless a key can be restored.
			return k.checkNoKeyMissing(ctx, id)
		}
		if err != nil {
			return err
		}
	}
	plain, err := k.ComputeID(ctx, name)
	if err != nil || plain == id {
		return err
	}
	if tenant == "" && len(state.Retention.Holds) > 0 {
		tenant, err = k.FindTenant(ctx, id, name)
		if err != nil {
			return err
		}
		if state.Retention.IsHeld(tenant) {
			return &TenantHoldError{Tenant: tenant}
		}
	}
	status, err := k.status(plain)
	if status.Hold {
		return errNameHold
	}
	return err
}
