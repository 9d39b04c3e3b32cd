package privacy

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// Erase erases an identified subject, and the other subjects for which its name stands.
func (s *Service) Erase(ctx context.Context, target *Target) (Erasure, error) {
	if err := s.checkHeldValues(ctx, target); err != nil {
		return Erasure{}, err
	}
	left := s.FindNamesakes(ctx, target, true) // before the erasure destroys the name
	out, err := s.eraseReached(ctx, target, left)
	if err != nil {
		return Erasure{}, left.explainUnknown(err)
	}
	out.Left = left.orNil()
	var prefixes []string
	if t := s.Caller.Table().Tenant(target.Tenant); t != nil {
		prefixes = t.Prefixes
	}
	out.Remains = s.describeRemains(prefixes)
	out.Plaintext = s.startPlaintextSearch(out.covered, target.ScansOlder)
	return out, nil
}

// A reachedSubject names a tenant's subject that an erasure with all_prefixes covers.
type reachedSubject struct {
	ID     erasure.SubjectID `json:"subject_id"`
	Tenant string            `json:"tenant"`
}

// eraseReached erases the subject of target. For a name without a tenant, it also erases the tenants' subjects
// that access keys without a tenant have written under that name, and removes them from left.
func (s *Service) eraseReached(ctx context.Context, target *Target, left *NamesakeReport) (Erasure, error) {
	facts := reachFacts{isBareName: target.isBareName(), allPrefixes: target.AllPrefixes, namesakes: left}
	if facts.isBareName && len(left.shared)+len(left.erased) > 0 {
		own, _ := s.Keys.Describe(ctx, target.ID) // The erasure reports any error.
		facts.hasOwnValues = own.LiveKeys > 0
	}
	targets, err := decideReach(facts)
	if err != nil {
		return Erasure{}, err
	}
	if err := s.checkHolds(ctx, targets); err != nil {
		return Erasure{}, err
	}
	if err := s.checkWriters(ctx, target, targets); err != nil {
		return Erasure{}, err
	}
	out, err := s.eraseTogether(ctx, target, targets, facts.hasOwnValues)
	if err != nil {
		return out, err
	}
	left.Subjects = slices.DeleteFunc(left.Subjects, func(n namesake) bool {
		return slices.ContainsFunc(targets, func(erased namesake) bool { return erased.ID == n.ID })
	})

	if facts.isBareName && facts.allPrefixes {
		// A retry skips the erasures that are complete, but its response must still cover them.
		targets = slices.Concat(left.shared, left.erased)
		for _, n := range targets {
			out.Reached = append(out.Reached, reachedSubject{n.ID, n.Tenant})
		}
	}
	out.covered = []erasure.SubjectID{target.ID}
	for _, n := range targets {
		out.covered = append(out.covered, n.ID)
	}
	return out, nil
}

// eraseTogether erases the tenants' subjects in targets, and then the subject of target. Of the results, it
// returns a pending one, or else that of a subject which had values, preferably target's.
func (s *Service) eraseTogether(ctx context.Context, target *Target, targets []namesake, hasOwnValues bool) (Erasure, error) {
	if len(targets) == 0 {
		return s.eraseOne(ctx, target)
	}
	var out Erasure
	for i, n := range targets {
		result, err := s.eraseInTenant(ctx, n.Tenant, target.Name)
		if err != nil {
			return result, explainPartial(err, targets[:i])
		}
		if i == 0 || (result.PendingReason != "" && out.PendingReason == "") {
			out = result
		}
	}
	own, err := s.eraseOne(ctx, target)
	if errors.Is(err, subject.ErrUnknown) {
		// The name has values only under tenants' prefixes.
		return out, nil
	}
	if err != nil {
		return own, explainPartial(err, targets)
	}
	if out.PendingReason == "" && (hasOwnValues || own.PendingReason != "") {
		own.Tenant = out.Tenant
		return own, nil
	}
	return out, nil
}

// eraseInTenant erases a tenant's subject.
func (s *Service) eraseInTenant(ctx context.Context, tenant, name string) (Erasure, error) {
	target := &Target{Tenant: tenant, Name: name}
	if err := s.Identify(ctx, target); err != nil {
		return Erasure{}, err
	}
	out, err := s.eraseOne(ctx, target)
	out.Tenant = tenant
	return out, err
}

// explainPartial adds to err which subjects the request has erased before it failed.
func explainPartial(err error, erased []namesake) error {
	if len(erased) == 0 {
		return err
	}
	return &StepError{Err: err, MayHaveWritten: true,
		Suffix: "; the name was already erased " + describeOwners(erased) + ", so repeat the request to erase the rest"}
}

// eraseOne erases only the subject of target.
func (s *Service) eraseOne(ctx context.Context, target *Target) (out Erasure, err error) {
	if err := cmp.Or(target.unknown, s.record(ctx, target.ID, target.Tenant, "erase")); err != nil {
		return out, err
	}
	status, err := s.Keys.EraseTarget(ctx, subject.Target{ID: target.ID, Tenant: target.Tenant, Name: target.Name,
		CheckHolds: func() error { return s.recheckHeldValues(ctx, target) }})
	if out, err = s.newErasure(target.ID, status, err); err != nil && !errors.Is(err, subject.ErrUnknown) {
		err = s.explainIncomplete(target.ID, err)
	}
	out.Salt = target.salt
	return out, err
}

// explainIncomplete converts the error of an erasure to a *StepError. If the ledger has already
// recorded the erasure as pending, the error says that the leader will complete it.
func (s *Service) explainIncomplete(id erasure.SubjectID, err error) error {
	failure := &StepError{Err: err, MayHaveWritten: true}
	if status, err := s.Ledger.SubjectStatus(id); err == nil && status.IsPending() {
		failure.Suffix = "; an erasure of the subject is recorded, and the leader will complete it"
	}
	return failure
}
