package privacy

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// Replay repeats the erasure and the hold of a status from before a restore.
func (s *Service) Replay(ctx context.Context, id erasure.SubjectID, status erasure.Status) (Erasure, error) {
	asked := Trail{Asked: "replay", WithoutHold: !status.Hold}
	if err := s.Caller.Record(ctx, subjectTrailName(id), asked); err != nil {
		return Erasure{}, err
	}
	isPremature, err := s.wouldExpireNewValue(ctx, id, status)
	if err != nil {
		return Erasure{}, err
	}
	if isPremature {
		status.Erased = 0 // The daily run expires the key when the new value is due.
	}
	status, err = s.Keys.Replay(ctx, id, status)
	return s.newErasure(id, status, err)
}

// wouldExpireNewValue reports whether a status adds only an expiry, and covers a value that was written
// after the ledger's restore. An old backup continues in a period that the original has expired since.
func (s *Service) wouldExpireNewValue(ctx context.Context, id erasure.SubjectID, status erasure.Status) (bool, error) {
	if !status.IsExpiry() {
		return false, nil
	}
	if err := s.Caller.Barrier(); err != nil {
		return false, err
	}
	current, err := s.Ledger.SubjectStatus(id)
	if err != nil {
		return false, err
	}
	// A status does not count its erasures. If the ledger has one, it is taken for the only one,
	// because an admin can erase again, and cannot bring a value back.
	addsErasure := status.WasErased() && !current.WasErased()
	if addsErasure {
		return false, nil
	}
	from, err := s.FindFirstSeqAfterRestore()
	if err != nil {
		return false, err
	}
	wouldExpire := func(key erasure.KeyID) bool { return status.IsErased(key) && !current.IsErased(key) }
	key, err := s.findValueFrom(ctx, id, nil, from, wouldExpire)
	return key != "", err
}

// A SavedRetention is a tenant's retention in the list that a replay repeats.
type SavedRetention struct {
	Tenant     string `json:"tenant"`
	Months     int    `json:"months"`                // 0 for no retention
	NextMonths int    `json:"next_months,omitempty"` // of a pending shortening
}

// ListRetentions returns the retentions of all tenants. It includes the tenants without one, because
// a backup may have a retention that was removed since. The list is empty for a tenant's access key,
// and on an archive reader, which has no schedule to tell which retention is in effect.
func (s *Service) ListRetentions() ([]SavedRetention, error) {
	isArchive := s.SubjectIndex == nil
	if s.callerTenant() != "" || isArchive {
		return nil, nil
	}
	table, err := s.AccessKeys.Access()
	if err != nil || !table.HasTenants() {
		return nil, err
	}
	now := s.Schedule().Now
	var list []SavedRetention
	for _, name := range table.Tenants() {
		current := table.Retention(name).At(now)
		list = append(list, SavedRetention{Tenant: name, Months: current.Months, NextMonths: current.NextMonths})
	}
	return list, nil
}
