package privacy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// Package subject enforces the holds that follow from a subject's name. This file adds those that follow
// from where its values are: a subject that predates a tenant can have values under the tenant's prefixes.

// checkHeldValues returns a subject.ErrHold if the subject of target has a readable value under the prefixes of
// a tenant that is under a legal hold, or whose subject of the same name is.
func (s *Service) checkHeldValues(ctx context.Context, target *Target) error {
	if target.Tenant != "" || !s.Caller.Table().HasTenants() {
		return nil
	}
	if err := s.Caller.Barrier(); err != nil {
		return err
	}
	state := s.Ledger.Erasure()
	target.checkedHolds = state.Retention.Holds
	if !state.HasStatuses() {
		return nil
	}
	table := s.AccessKeys.LastAccess()
	owner, namesakes, err := s.listNamesakes(ctx, table, target)
	if owner != "" {
		return nil
	}
	// Without its name, a subject can still be a held tenant's, with a key that a backup has.
	if err != nil && !errors.Is(err, subject.ErrUnknown) {
		return err
	}
	var heldPrefixes []string
	for _, tenant := range FindHeldTenants(table, state) {
		heldPrefixes = append(heldPrefixes, table.Tenant(tenant).Prefixes...)
	}
	for _, n := range namesakes {
		status, err := s.Ledger.SubjectStatus(n.ID)
		if err != nil {
			return err
		}
		if status.Hold {
			heldPrefixes = append(heldPrefixes, table.Tenant(n.Tenant).Prefixes...)
		}
	}
	if heldPrefixes == nil {
		return nil
	}
	status, err := s.Ledger.SubjectStatus(target.ID)
	if err != nil {
		return err
	}
	key, err := s.findValue(ctx, target.ID, heldPrefixes, status)
	if key == "" {
		return err
	}
	tenant := table.TenantOf([]byte(key))
	isTenantHeld := state.Retention.IsHeld(tenant)
	// The search has covered only held prefixes, so one of the two holds applies.
	return decideHold(holdFacts{tenant: tenant, isTenantHeld: isTenantHeld, isNamesakeHeld: !isTenantHeld, hasValues: true})
}

// recheckHeldValues repeats checkHeldValues, which is slow, if the holds of tenants have changed since.
func (s *Service) recheckHeldValues(ctx context.Context, target *Target) error {
	if maps.Equal(target.checkedHolds, s.Ledger.Erasure().Retention.Holds) {
		return nil
	}
	return s.checkHeldValues(ctx, target)
}

// FindTenantOf returns the tenant of a subject, or "" if it has none or that cannot be found out.
func (s *Service) FindTenantOf(ctx context.Context, id erasure.SubjectID) string {
	if tenant := s.findRecordedTenant(id); tenant != "" {
		return tenant
	}
	if s.CheckWritable() != nil {
		return ""
	}
	name, err := s.Keys.ReadName(ctx, id)
	if err != nil {
		return ""
	}
	tenant, _ := s.Keys.FindTenant(ctx, id, name) // empty after an error
	return tenant
}

// checkHolds returns a subject.ErrHold if one of targets is under a legal hold, so that none is erased.
// A hold on the name without a tenant needs no check, because it blocks the first erasure.
func (s *Service) checkHolds(ctx context.Context, targets []namesake) error {
	for _, n := range targets {
		status, err := s.Ledger.SubjectStatus(n.ID)
		if err != nil {
			return err
		}
		isTenantHeld := s.Ledger.Erasure().Retention.IsHeld(n.Tenant)
		hold := decideHold(holdFacts{tenant: n.Tenant, isTenantHeld: isTenantHeld, isNamesakeHeld: status.Hold, isReached: true})
		if hold == nil {
			continue
		}
		if err := s.record(ctx, n.ID, n.Tenant, "erase"); err != nil {
			return err
		}
		return hold
	}
	return nil
}

// SetHold places or releases the legal hold of an identified subject. A release returns a subject.ErrHold
// if the subject has no hold of its own, but another hold covers it.
func (s *Service) SetHold(ctx context.Context, target *Target, hold bool) (Status, error) {
	action := "release"
	if hold {
		action = "hold"
	}
	if err := s.record(ctx, target.ID, target.Tenant, action); err != nil {
		return Status{}, err
	}
	if !hold && s.callerTenant() != "" {
		if err := s.checkNoAdminHold(target.ID); err != nil {
			return Status{}, err
		}
	}
	before, err := s.Ledger.SubjectStatus(target.ID)
	if err != nil {
		return Status{}, err
	}
	status, err := erasure.Status{}, target.unknown
	if err == nil {
		status, err = s.Keys.SetHold(ctx, target.ID, hold)
	}
	if errors.Is(err, subject.ErrUnknown) && target.isBareName() {
		found := s.FindNamesakes(ctx, target, false)
		if found.orNil() == nil {
			return Status{}, found.explainUnknown(err)
		}
		status, err = s.Keys.Replay(ctx, target.ID, erasure.Status{Hold: hold}) // accepts an unknown subject
	}
	if err == nil && !hold && s.Caller.Table().HasTenants() { // The other kind of hold may remain.
		d, _ := s.Describe(ctx, target)
		if d.Hold && !before.Hold {
			return Status{}, fmt.Errorf("nothing was released: %w", d.explainHold())
		}
		status.Hold = d.Hold
	}
	return NewStatus(target.ID, status), err
}

// explainHold returns the subject.ErrHold that says how to release the hold on a described subject.
func (d *Description) explainHold() error {
	switch {
	case d.NameHold || d.TenantHold:
		return d.widerHold
	case d.Tenant != "":
		return decideHold(holdFacts{tenant: d.Tenant, isNamesakeHeld: true, isReached: true})
	}
	return subject.ErrHold
}

// checkNoAdminHold returns an error if the audit trail shows that an admin has placed or replayed a hold
// on the subject, and has not released it.
func (s *Service) checkNoAdminHold(id erasure.SubjectID) error {
	key := []byte(s.Caller.Table().Prefix() + subjectTrailName(id))
	defer s.Turn.End()
	for sel := (ledger.Selector{}); ; {
		e, err := s.Ledger.Get(key, sel)
		if errors.As(err, new(*ledger.NotFoundError)) {
			return nil
		} else if err := cmp.Or(err, s.Turn.Yield()); err != nil {
			return err
		}
		var r Trail
		switch err := json.Unmarshal(e.Value, &r); {
		case err != nil, !r.ByTenant && r.Asked == "release":
			return err
		case !r.ByTenant && r.Asked != "erase" && !r.WithoutHold:
			return &RejectedError{Reason: Denied, Detail: "an admin has placed or replayed the hold on this subject, so only an admin can release it"}
		}
		sel = ledger.Selector{Kind: ledger.AsOfSeq, Seq: e.Seq - 1}
	}
}

// FindHeldTenants returns the names of the tenants under a legal hold, by their markers.
func FindHeldTenants(table *access.Table, state *erasure.State) map[erasure.SubjectID]string {
	if len(state.Retention.Holds) == 0 {
		return nil
	}
	held := make(map[erasure.SubjectID]string)
	for _, name := range table.Tenants() {
		if marker := erasure.HoldMarker(name); state.Retention.Holds[marker] {
			held[marker] = name
		}
	}
	return held
}
