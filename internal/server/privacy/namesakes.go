package privacy

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// maxNamesakes limits the subjects in a NamesakeReport.
	maxNamesakes = 100
	// maxStoreLookups limits the subjects that one search looks up in the key store.
	maxStoreLookups = 1000
)

// A NamesakeReport lists the other subjects of one name that have readable values under tenants' prefixes.
type NamesakeReport struct {
	Subjects   []namesake `json:"subjects"`
	Incomplete string     `json:"incomplete,omitempty"` // the reason

	Failure error `json:"-"` // that has ended the search
	// The tenants' subjects that an access key without a tenant has written, by whether those values
	// are readable or expired, or all of the subject's values are erased.
	shared, erased []namesake
	// The tenants' subjects that have values but no readable one, whoever wrote them, unless they are in Subjects.
	unreadable []erasedNamesake
}

type namesake struct {
	ID       erasure.SubjectID `json:"subject_id"`
	Tenant   string            `json:"tenant,omitempty"`
	Count    int               `json:"count"`
	Seq      uint64            `json:"seq"`
	Key      string            `json:"key"`
	IsShared bool              `json:"shared,omitempty"`
	IsHeld   bool              `json:"hold,omitempty"` // of a tenant's subject only

	status    erasure.Status // zero if no value was found
	isPending bool           // the keys of an earlier erasure are not destroyed yet
}

// FindNamesakes searches the tenant's prefixes for the subject without a tenant if target is for a tenant's
// subject. Otherwise it searches for the subjects of all tenants. It takes at most half of the time
// that ctx has left. Unless isExhaustive is set, it stops when the report is full.
func (s *Service) FindNamesakes(ctx context.Context, target *Target, isExhaustive bool) *NamesakeReport {
	report := &NamesakeReport{Subjects: []namesake{}}
	ctx, cancel := halveDeadline(ctx)
	defer cancel()
	if target.Tenant != "" && s.Caller.Table().Tenant(target.Tenant) == nil {
		report.Incomplete = "the tenant is not recorded, so its prefixes are unknown"
	} else if s.Caller.Table().HasTenants() {
		report.Failure = s.searchNamesakes(ctx, target, report, isExhaustive)
	}
	if errors.Is(report.Failure, subject.ErrUnknown) {
		report.Incomplete = "the key store does not have the subject's name; give the name instead of the id"
	} else if report.Failure != nil {
		report.Incomplete = s.DescribeError(report.Failure)
	}
	return report
}

func (s *Service) searchNamesakes(ctx context.Context, target *Target, report *NamesakeReport, isExhaustive bool) error {
	owner, candidates, err := s.listNamesakes(ctx, s.Caller.Table(), target)
	if err != nil {
		return err
	}
	if err := s.Turn.Admit(); err != nil {
		return err
	}
	defer s.Turn.End()
	var unsearched []namesake
	for _, n := range candidates {
		isPartial, wasShared, err := s.countValues(ctx, &n, owner, target.AllPrefixes)
		if err != nil {
			return err
		}
		if n.Tenant != "" && n.Count > 0 {
			widerHold := s.Keys.CheckWiderHolds(ctx, n.ID, n.Tenant, target.Name)
			n.IsHeld = n.status.Hold || errors.Is(widerHold, subject.ErrHold)
		}
		if n.IsShared {
			report.shared = append(report.shared, n)
		} else if wasShared && n.Count == 0 {
			report.erased = append(report.erased, n)
		}
		isReached := n.IsShared && target.isBareName() // even if all of its values have expired
		isUnreadable := n.Count == 0 && n.status.Erased > 0
		if isUnreadable && n.Tenant != "" && !isReached {
			report.unreadable = append(report.unreadable, erasedNamesake{NewStatus(n.ID, n.status), n.Tenant})
		}
		switch {
		case n.Count == 0 && isPartial:
			unsearched = append(unsearched, n)
		case n.Count == 0 && !isReached:
		case n.IsShared && target.AllPrefixes:
			// The erasure does not leave this subject, so it must not fill the report.
		case !s.Thresholds.IsReached("privacy.maxNamesakes", len(report.Subjects), maxNamesakes):
			report.Subjects = append(report.Subjects, n)
		default:
			report.Incomplete = "more tenants have a subject of this name"
			if len(report.shared) > 1 && !target.AllPrefixes {
				return nil // The name is ambiguous, whatever else it stands for.
			}
			if !isExhaustive {
				report.shared, report.erased = nil, nil // They may not be all.
				return nil
			}
		}
	}
	s.Turn.End()
	report.Incomplete = cmp.Or(report.Incomplete, s.explainUnsearched(ctx, unsearched))
	return nil
}

// listNamesakes returns the tenant of the subject of target, and the namesakes that it can have.
func (s *Service) listNamesakes(ctx context.Context, table *access.Table, target *Target) (owner string, all []namesake, err error) {
	name := target.Name
	if name == "" {
		if name, err = s.Keys.ReadName(ctx, target.ID); err != nil {
			return "", nil, err
		}
	}
	owner = target.Tenant
	if owner == "" {
		for _, tenant := range table.Tenants() {
			id, err := s.Keys.ComputeID(ctx, subject.Qualify(tenant, name))
			if err != nil {
				return "", nil, err
			}
			all = append(all, namesake{ID: id, Tenant: tenant})
			if id == target.ID {
				owner = tenant
			}
		}
	}
	if owner != "" {
		all = make([]namesake, 1)
		all[0].ID, err = s.Keys.ComputeID(ctx, name)
	}
	return owner, all, err
}

// countValues completes n from its values that the caller may read and, unless owner is empty, that are
// under that tenant's prefixes. wasShared is like n.IsShared, but includes erased values.
func (s *Service) countValues(ctx context.Context, n *namesake, owner string, mustBeExact bool) (isPartial, wasShared bool, err error) {
	var status *erasure.Status
	writers := writerLookup{reader: s.Ledger, table: s.Caller.Table(), tenant: n.Tenant, mustBeExact: mustBeExact,
		versions: make(map[string][]writerVersion)}
	isPartial, err = s.visitValues(ctx, n.ID, func(e *ledger.Entry) (_ bool, err error) {
		if owner != "" && s.Caller.Table().TenantOf(e.Key) != owner {
			return false, nil
		}
		if status == nil {
			current, err := s.Ledger.SubjectStatus(n.ID)
			status = &current
			if err != nil {
				return false, err
			}
			n.status = current
			n.isPending = current.IsPending()
		}
		isByGuest := false
		if n.Tenant != "" {
			isByGuest, err = writers.isByGuest(e)
		}
		wasShared = wasShared || isByGuest
		if n.Count == 0 {
			// The example is the first readable value, or else the last value.
			n.Seq, n.Key = e.Seq, string(e.Key)
		}
		if envelope, _ := erasure.ParseEnvelope(e.ContentType); !status.IsErased(envelope.Key) {
			n.Count++
			n.IsShared = n.IsShared || isByGuest
		}
		return false, err
	})
	if wasShared && status.IsExpiry() {
		// An expiry must not change whom a name stands for. Only an erasure of the person does.
		mayBeNewPerson := status.WasErased() && n.Count > 0
		n.IsShared = n.IsShared || !mayBeNewPerson
	}
	return isPartial, wasShared, err
}

// explainUnsearched states which of the subjects may have values in segments without a subject index.
// It returns "" if the key store shows that none has a readable value.
func (s *Service) explainUnsearched(ctx context.Context, subjects []namesake) string {
	const reason = "segments from before feature level 7 were not searched"
	if len(subjects) > maxStoreLookups {
		return reason
	}
	ids := make([]erasure.SubjectID, len(subjects))
	for i, n := range subjects {
		ids[i] = n.ID
	}
	isLive, err := s.Keys.FindLive(ctx, ids)
	if err != nil {
		return reason
	}
	var live []namesake
	for i, n := range subjects {
		if isLive[i] {
			live = append(live, n)
		}
	}
	if live == nil {
		return ""
	}
	return reason + ", and may have values of the subject of this name " + describeOwners(live)
}

// describeOwners names the tenants of subjects, which must not be empty.
func describeOwners(subjects []namesake) string {
	var names []string
	for _, n := range subjects[:min(len(subjects), maxNamesakes)] {
		names = append(names, n.Tenant)
	}
	switch {
	case names[0] == "":
		return "without a tenant"
	case len(names) == 1:
		return "in the tenant " + names[0]
	}
	return "in the tenants " + strings.Join(names, ", ")
}

// orNil returns nil if it is certain that there are no namesakes.
func (r *NamesakeReport) orNil() *NamesakeReport {
	if len(r.Subjects) == 0 && r.Incomplete == "" {
		return nil
	}
	return r
}

// explainUnknown returns err, unless that denies a person whom the namesakes may be.
func (r *NamesakeReport) explainUnknown(err error) error {
	rejection := &RejectedError{Reason: NoValues, cause: err}
	switch {
	case !errors.Is(err, subject.ErrUnknown), errors.Is(r.Failure, subject.ErrUnknown):
		return err
	case r.orNil() == nil && len(r.unreadable) == 0:
		return err
	case r.orNil() == nil:
		var owners []namesake
		for _, n := range r.unreadable {
			owners = append(owners, namesake{Tenant: n.Tenant})
		}
		rejection.Detail = "this subject has no values, and those of its name " + describeOwners(owners) + " are erased or have expired"
	case r.Failure != nil:
		return &StepError{Err: r.Failure}
	case len(r.Subjects) == 0:
		rejection.Detail = "this subject has no values, but others of its name may: " + r.Incomplete
	default:
		rejection.Detail = "this subject has no values, but its name has values " + describeOwners(r.Subjects)
		if r.Incomplete != "" {
			rejection.Detail += "; " + r.Incomplete
		}
	}
	return rejection
}
