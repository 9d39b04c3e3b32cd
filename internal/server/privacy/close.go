package privacy

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxClosingKeys limits the subject keys that one request to close a tenant examines.
const maxClosingKeys = 1000

// A ClosingPart is the result of one request to close a tenant, which covers a range of seqs.
type ClosingPart struct {
	Erased      int                 `json:"erased"`
	Pending     int                 `json:"pending"`
	Held        []erasure.SubjectID `json:"held"`
	Others      []erasure.SubjectID `json:"other_subjects"`
	Unencrypted uint64              `json:"unencrypted"`
	Plaintext   *Plaintext          `json:"plaintext"` // those of them whose keys have had a subject
	TenantHold  bool                `json:"tenant_hold,omitempty"`
	Remains     *Remains            `json:"remains"`
	Next        string              `json:"next,omitempty"`
}

// CloseTenant closes a tenant, revokes its access keys, and erases its subjects from a seq on. It keeps
// no progress: the statuses of the subjects show what an earlier request has done.
func (s *Service) CloseTenant(name string, from uint64) (*ClosingPart, error) {
	t, err := s.revokeTenant(name)
	if err != nil {
		return nil, err
	}
	part, err := s.eraseSubjects(t, from)
	if err != nil {
		return nil, err
	}
	part.TenantHold = s.Ledger.Erasure().Retention.IsHeld(t.Name)
	part.Remains = s.describeRemains(t.Prefixes)
	return part, nil
}

// revokeTenant marks a tenant as closed, and revokes its access keys.
func (s *Service) revokeTenant(name string) (t *access.Tenant, _ error) {
	for t == nil || !t.IsClosed || len(t.Keys) > 0 {
		err := s.Caller.ChangeKeys(func(table *access.Table) (access.Change, error) {
			t = s.Caller.ManagedTenant(table, name)
			if t == nil {
				return access.Change{}, access.ErrNoTenant
			}
			if t.IsClosed && len(t.Keys) == 0 {
				return access.Change{}, ErrAlreadyApplied
			}
			return table.CloseTenant(name)
		})
		if err != nil {
			return nil, err
		}
	}
	return t, nil
}

// eraseSubjects erases the tenant's subjects that have a readable value at or after a seq. It stops after a
// quarter of the request's time, but not before it has examined one entry.
func (s *Service) eraseSubjects(t *access.Tenant, from uint64) (*ClosingPart, error) {
	ctx, cancel := s.Caller.WaitContext()
	defer cancel()
	if s.Keys != nil && from == 0 {
		// A value that was admitted before the closing must not be appended after the walk.
		if err := s.Keys.RestartWrites(ctx); err != nil {
			return nil, err
		}
	}
	part := &ClosingPart{Held: []erasure.SubjectID{}, Others: []erasure.SubjectID{}}
	table := s.Caller.Table()
	isTenants := func(e *ledger.Entry) bool {
		owner := table.TenantOf(e.Key)
		return owner == t.Name || owner == ""
	}
	// Every subject counts, also one that is erased already, so that a repeated closing has the same result.
	plaintext := s.newPlaintextCounter(func(uint64, erasure.SubjectID) bool { return true })
	part.Plaintext = plaintext.found

	end := s.Ledger.NextSeq()
	next, err := s.walkTenant(tenantWalk{
		tenant:   t,
		from:     from,
		end:      end,
		stop:     quarterOfDeadline(ctx),
		isEnough: func(keys int) bool { return keys == maxClosingKeys },
		visitUnencrypted: func(e *ledger.Entry) {
			if isTenants(e) {
				part.Unencrypted++
			}
		},
		visitEncrypted: func(e *ledger.Entry, key erasure.KeyID, isNewKey bool) error {
			if isNewKey {
				if err := s.eraseIfOwn(ctx, t.Name, table.TenantOf(e.Key), key, part); err != nil {
					return err
				}
			}
			// The search comes last, so that a long history cannot use up the time of an erasure.
			if isTenants(e) {
				plaintext.addKey(ctx, e, key.Subject)
			}
			return nil
		},
	})
	if err != nil {
		return nil, err
	}
	if next < end {
		part.Next = strconv.FormatUint(next, 10)
	}
	return part, nil
}

// eraseIfOwn erases the subject of a key if it is the tenant's and not erased yet, and counts the result.
// owner is the present tenant of the entry.
func (s *Service) eraseIfOwn(ctx context.Context, tenant, owner string, key erasure.KeyID, part *ClosingPart) error {
	id := key.Subject
	status, err := s.Ledger.SubjectStatus(id)
	// A person whose values have expired is erased too, so that watchers drop their copies. Only the
	// tenant's own subjects expire, which matters because no key may be left to show the name.
	hasExpiredHere := status.IsExpiry() && owner == tenant
	isErased := status.IsErased(key) && !hasExpiredHere
	if err != nil || isErased || slices.Contains(part.Held, id) || slices.Contains(part.Others, id) {
		return err
	}
	s.Turn.End() // Other scans need not wait for the key store.
	err = s.CheckWritable()
	if err == nil && !hasExpiredHere {
		err = s.Keys.CheckTenant(ctx, id, tenant)
	}
	if err == nil && s.Ledger.Erasure().Retention.IsHeld(tenant) {
		err = subject.ErrHold // The audit trail needs no refused erasure for each of the tenant's people.
	}
	if err == nil {
		err = s.record(ctx, id, tenant, "erase")
	}
	if err == nil {
		_, err = s.Keys.EraseTarget(ctx, subject.Target{ID: id, Tenant: tenant})
	}
	switch {
	case err == nil:
		part.Erased++
	case errors.As(err, new(*subject.PendingError)):
		part.Erased, part.Pending = part.Erased+1, part.Pending+1
	case errors.Is(err, subject.ErrHold):
		part.Held = append(part.Held, id)
	case errors.Is(err, subject.ErrUnknown):
		// A concurrent erasure may have destroyed the name.
		status, err = s.Ledger.SubjectStatus(id)
		if !status.IsErased(key) && (owner == tenant || owner == "") {
			part.Others = append(part.Others, id)
		}
		return err
	default:
		return err
	}
	return nil
}
