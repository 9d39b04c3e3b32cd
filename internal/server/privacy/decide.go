package privacy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// The decisions in this file perform no I/O.

// reachFacts is what decides which subjects an erasure reaches.
type reachFacts struct {
	isBareName   bool // the request has a name, and no tenant
	allPrefixes  bool // the caller states that the name is one person everywhere
	hasOwnValues bool // the subject of that name without a tenant has a live key
	namesakes    *NamesakeReport
}

// decideReach returns the tenants' subjects to erase along with the request's own subject. After an
// error, nothing may be erased.
func decideReach(f reachFacts) ([]namesake, error) {
	found := f.namesakes
	hasSearchFailed := found.Failure != nil && !errors.Is(found.Failure, subject.ErrUnknown)
	switch {
	case !f.isBareName:
		// An id, or a name with a tenant, stands for exactly one subject.
		return nil, nil
	case f.allPrefixes && hasSearchFailed:
		// The caller would take the erasure of the subjects found so far for that of all.
		return nil, &StepError{Err: found.Failure,
			Prefix: "nothing was erased, because the search for the tenants' subjects of this name failed: "}
	case f.allPrefixes:
		return found.selectAllReached(f.hasOwnValues), nil
	case len(found.shared) > 1:
		return nil, &RejectedError{Reason: Ambiguous, Detail: "nothing was erased: access keys " +
			"without a tenant have written this name " + describeOwners(found.shared) + ", where it may stand for different people; " +
			"name a tenant, or set all_prefixes if it is one person"}
	}
	if n := found.findReached(f.hasOwnValues); n != nil {
		return []namesake{*n}, nil
	}
	return nil, nil
}

// selectAllReached returns the tenants' subjects to erase for a name that is one person everywhere.
func (r *NamesakeReport) selectAllReached(hasOwnValues bool) []namesake {
	// A retry skips the erasures that are complete, so that it gets further than the attempt that timed
	// out. It repeats the pending ones, because its response must not call them complete.
	reached := slices.Clone(r.shared)
	for _, n := range r.erased {
		if n.isPending {
			reached = append(reached, n)
		}
	}
	if len(reached) == 0 && len(r.erased) > 0 && !hasOwnValues {
		// Clients accept only a receipt that is newer than their request.
		return r.erased[:1]
	}
	return reached
}

// findReached returns the one tenant's subject for which a name without a tenant also stands, or nil.
// If that name's own subject has no readable value either, an erased one counts, so that a caller can
// repeat an erasure.
func (r *NamesakeReport) findReached(hasOwnValues bool) *namesake {
	reached := r.shared
	if reached == nil && !hasOwnValues {
		reached = r.erased
	}
	if len(reached) != 1 || r.Failure != nil {
		return nil
	}
	return &reached[0]
}

// holdFacts is what decides whether one tenant's legal holds block an erasure without a tenant.
type holdFacts struct {
	tenant         string
	isTenantHeld   bool
	isNamesakeHeld bool // the tenant's subject of the same name
	isReached      bool // the erasure reaches that subject
	hasValues      bool // the subject without a tenant has a readable value under the tenant's prefixes
}

// decideHold returns the subject.ErrHold that blocks the erasure, or nil.
func decideHold(f holdFacts) error {
	switch {
	case !f.isReached && !f.hasValues:
		// The erasure destroys nothing of this tenant's.
		return nil
	case f.isTenantHeld:
		// This hold is named first, because releasing the person would not end it.
		return &subject.TenantHoldError{Tenant: f.tenant}
	case !f.isNamesakeHeld:
		return nil
	case f.isReached:
		return fmt.Errorf("%w in the tenant %s", subject.ErrHold, f.tenant)
	}
	return fmt.Errorf("%w in the tenant %s, whose prefixes have values of it", subject.ErrHold, f.tenant)
}
