package subject

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// ClosePeriod closes a period, unless it is closed. Tenants with a retention then write with new keys.
// The marker gets a tombstone like any erased subject, so the sweep of a restored ledger finds the cut.
func (k *Keys) ClosePeriod(ctx context.Context, p erasure.Period) error {
	if p >= erasure.MaxPeriod {
		return &BlockedError{Reason: "the ledger has used up its periods"}
	}
	if err := k.adoptStore(ctx); err != nil {
		return err
	}
	_, err := k.replayStatus(ctx, erasure.PeriodMarker, erasure.Status{}.ExpiredThrough(p))
	return err
}

// ResumeExpiry records that an admin allows a cluster to expire values.
func (k *Keys) ResumeExpiry(ctx context.Context, clusterID string) error {
	if err := k.adoptStore(ctx); err != nil {
		return err
	}
	return k.repeatStatus(ctx, erasure.ResumeMarker(clusterID))
}

// PauseExpiry stops expiry until the next ResumeExpiry. It resumes expiry for no cluster.
func (k *Keys) PauseExpiry(ctx context.Context) error {
	return k.repeatStatus(ctx, erasure.ResumeMarker(""))
}

// RestartWrites makes every encrypted write that is in flight stale, as a cut does, so that it is
// planned again.
func (k *Keys) RestartWrites(ctx context.Context) error {
	return k.repeatStatus(ctx, erasure.PeriodMarker)
}

// repeatStatus appends the unchanged status of a marker, if the ledger has subjects.
func (k *Keys) repeatStatus(ctx context.Context, marker erasure.SubjectID) error {
	for {
		revision := k.ledger.Erasure().Revision
		if revision == 0 {
			return nil
		}
		status, err := k.status(marker)
		if err != nil {
			return err
		}
		err = k.ledger.ChangeErasure(ctx, erasure.Change{Revision: revision, Subject: marker, Status: status})
		if !errors.Is(err, erasure.ErrStale) {
			return err
		}
	}
}

// minGeneration returns the lowest generation that may encrypt a new value for a qualified name. The
// caller must already have read the revision for its write. A cut after that makes the write stale,
// and the tenants are at least as new as any earlier cut.
func (k *Keys) minGeneration(name string) uint32 {
	open := k.ledger.Erasure().Retention.OpenPeriod()
	if open == 0 || !k.access().Retention(tenantName(name)).IsSet() {
		return 0
	}
	return open.FirstGeneration()
}

// NameIfOutdated returns the qualified name of a key's subject if a new value would expire too early
// under that key, and otherwise "". likelyName usually is that name, which saves a search of all tenants.
func (k *Keys) NameIfOutdated(ctx context.Context, key *Key, likelyName string) (string, error) {
	if erasure.PeriodOf(key.ID.Generation) >= k.ledger.Erasure().Retention.OpenPeriod() {
		return "", nil
	}
	name := likelyName
	id, err := k.ComputeID(ctx, name)
	if err != nil {
		return "", err
	}
	if id != key.ID.Subject {
		tenant, err := k.FindTenant(ctx, key.ID.Subject, key.Name)
		if err != nil {
			return "", err
		}
		name = Qualify(tenant, key.Name)
	}
	if key.ID.Generation >= k.minGeneration(name) {
		return "", nil
	}
	return name, nil
}
