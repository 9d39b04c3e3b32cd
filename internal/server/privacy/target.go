package privacy

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// A tenant can change only its own subjects. It can also see the status of any other subject that has a
// value under its prefixes, because it could not verify the erasure of that value otherwise.

// A Target is the subject that a request names. Identify completes it.
type Target struct {
	Tenant string // empty for a subject of the whole ledger, or for any id
	Name   string // empty if the request has the id
	ID     erasure.SubjectID
	Status erasure.Status // to replay
	// LedgerID is that of the ledger whose list has Status, or empty if the list names none.
	LedgerID string

	WantsNamesakes      bool
	WantsWriterPrefixes bool
	AllPrefixes         bool // an erasure may reach the values of several writers or tenants
	ScansOlder          bool // the search for plaintext also reads the segments that have no subject index

	salt         erasure.Salt               // of Name
	unknown      error                      // subject.ErrUnknown, if the key store that replaces a lost one does not know Name
	checkedHolds map[erasure.SubjectID]bool // the holds of tenants that checkHeldValues has seen
}

// isBareName reports whether target has a name without a tenant, and so concerns that name in all tenants.
func (target *Target) isBareName() bool { return target.Name != "" && target.Tenant == "" }

// Identify completes target. The id of another tenant's subject has the same error as an unknown one.
func (s *Service) Identify(ctx context.Context, target *Target) (err error) {
	if own := s.callerTenant(); own != "" {
		if target.Tenant != "" && target.Tenant != own {
			return &RejectedError{Reason: Denied, Detail: "your access key can manage only the subjects of the tenant " + own}
		}
		target.Tenant = own
	}
	switch {
	case target.Name != "":
		target.ID, target.salt, err = s.Keys.Identify(ctx, subject.Qualify(target.Tenant, target.Name))
		if errors.Is(err, subject.ErrUnknown) && target.ID != (erasure.SubjectID{}) {
			target.unknown, err = err, nil
		}
	case target.Tenant != "":
		err = s.Keys.CheckTenant(ctx, target.ID, target.Tenant)
		if errors.Is(err, subject.ErrUnknown) {
			return s.checkTenantWithoutKeys(ctx, target.ID, target.Tenant)
		}
	}
	return err
}

// checkTenantWithoutKeys returns subject.ErrUnknown unless the ledger shows that a subject is the
// tenant's. The key store cannot show that once the subject's keys are destroyed.
func (s *Service) checkTenantWithoutKeys(ctx context.Context, id erasure.SubjectID, tenant string) error {
	if s.findRecordedTenant(id) == tenant {
		return nil
	}
	status, err := s.Ledger.SubjectStatus(id)
	if err != nil {
		return err
	}
	t := s.Caller.Table().Tenant(tenant)
	if t == nil || !status.IsExpiry() {
		return subject.ErrUnknown
	}
	// An expiry is not in the audit trail, but only a tenant's own subjects expire under its prefixes.
	key, err := s.findValue(ctx, id, t.Prefixes, erasure.Status{})
	if err == nil && key == "" {
		return subject.ErrUnknown
	}
	return err
}

// CanSee reports whether the caller may learn the status of a subject.
func (s *Service) CanSee(id erasure.SubjectID) (isVisible bool, err error) {
	if tenant := s.callerTenant(); tenant == "" || s.findRecordedTenant(id) == tenant {
		return true, nil
	}
	if err := s.Turn.Admit(); err != nil {
		return false, err
	}
	defer s.Turn.End()
	found, err := s.SearchCallerKeys().Find([]erasure.SubjectID{id})
	return found[id], err
}

// SelectVisible returns the ids for which CanSee holds, with one search for all of them. The turn must
// have been admitted.
func (s *Service) SelectVisible(ids []erasure.SubjectID) ([]erasure.SubjectID, error) {
	tenant := s.callerTenant()
	if tenant == "" {
		return ids, nil
	}
	var visible, unrecorded []erasure.SubjectID
	for _, id := range ids {
		if s.findRecordedTenant(id) == tenant {
			visible = append(visible, id)
		} else {
			unrecorded = append(unrecorded, id)
		}
		if err := s.Turn.Yield(); err != nil {
			return nil, err
		}
	}
	found, err := s.SearchCallerKeys().Find(unrecorded)
	if err != nil {
		return nil, err
	}
	for id := range found {
		visible = append(visible, id)
	}
	return visible, nil
}

// Describe returns the status of an identified subject, with the holds that cover it.
func (s *Service) Describe(ctx context.Context, target *Target) (out Description, _ error) {
	d, err := s.Keys.Describe(ctx, target.ID)
	if err = cmp.Or(target.unknown, err); err != nil && !errors.Is(err, subject.ErrUnknown) {
		return out, err
	}
	out.SubjectID = target.ID
	if target.WantsNamesakes || target.isBareName() || (err != nil && target.Name != "") {
		found := s.FindNamesakes(ctx, target, false)
		out.Namesakes = found.orNil()
		out.ErasedNamesakes = found.unreadable
		if target.WantsNamesakes {
			out.Namesakes, err = found, nil
		} else if n := found.findReached(false); n != nil && d.LiveKeys == 0 {
			// The tenant's subject is described, and the one without a tenant becomes its namesake.
			out.ErasedNamesakes = slices.DeleteFunc(out.ErasedNamesakes, func(e erasedNamesake) bool { return e.SubjectID == n.ID })
			if d.Erased > 0 {
				out.ErasedNamesakes = append(out.ErasedNamesakes, erasedNamesake{Status: NewStatus(target.ID, d.Status)})
			}
			out.SubjectID, out.Tenant = n.ID, n.Tenant
			d, err = s.Keys.Describe(ctx, n.ID)
		}
		if err != nil {
			return out, found.explainUnknown(err)
		}
	}
	if !d.KeptUntil.IsZero() {
		out.Pending = s.newPending(&subject.PendingError{Until: d.KeptUntil})
	}
	out.Status = NewStatus(out.SubjectID, d.Status)
	out.LiveKeys = d.LiveKeys
	out.widerHold = s.Keys.CheckWiderHolds(ctx, out.SubjectID, cmp.Or(out.Tenant, target.Tenant), target.Name)
	out.OwnHold = d.Hold
	out.TenantHold = errors.As(out.widerHold, new(*subject.TenantHoldError))
	out.NameHold = errors.Is(out.widerHold, subject.ErrHold) && !out.TenantHold
	out.Hold = out.OwnHold || out.NameHold || out.TenantHold
	if target.WantsWriterPrefixes && err == nil {
		out.WriterPrefixes = s.findWriterPrefixes(ctx, target, out)
	}
	return out, err
}
