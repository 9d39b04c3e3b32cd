package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// maxNamesakes limits the subjects in a namesakeReport.
	maxNamesakes = 100
	// maxStoreLookups limits the subjects that one search looks up in the key store.
	maxStoreLookups = 1000
)

// A namesakeReport lists the other subjects of one name that have readable values under tenants' prefixes.
type namesakeReport struct {
	Subjects   []namesake `json:"subjects"`
	Incomplete string     `json:"incomplete,omitempty"` // the reason

	failure error // that has ended the search
	// The tenants' subjects that an access key without a tenant has written, by whether those values
	// are readable or expired, or all of the subject's values are erased.
	shared, erased []namesake
}

type namesake struct {
	ID       erasure.SubjectID `json:"subject_id"`
	Tenant   string            `json:"tenant,omitempty"`
	Count    int               `json:"count"`
	Seq      uint64            `json:"seq"`
	Key      string            `json:"key"`
	IsShared bool              `json:"shared,omitempty"`

	isPending bool // the keys of an earlier erasure are not destroyed yet
}

// findNamesakes searches the tenant's prefixes for the subject without a tenant if r is for a tenant's
// subject. Otherwise it searches for the subjects of all tenants. It takes at most half of the time
// that ctx has left. Unless isExhaustive is set, it stops when the report is full.
func (h subjectHandler) findNamesakes(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest, isExhaustive bool) *namesakeReport {
	report := &namesakeReport{Subjects: []namesake{}}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	if r.tenant != "" && c.auth.keys.Tenant(r.tenant) == nil {
		report.Incomplete = "the tenant is not recorded, so its prefixes are unknown"
	} else if c.auth.keys.HasTenants() {
		report.failure = h.searchNamesakes(ctx, c, keys, r, report, isExhaustive)
	}
	if errors.Is(report.failure, subject.ErrUnknown) {
		report.Incomplete = "the key store does not have the subject's name; give the name instead of the id"
	} else if report.failure != nil {
		report.Incomplete = classifyError(report.failure, false).detail
	}
	return report
}

func (h subjectHandler) searchNamesakes(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest, report *namesakeReport, isExhaustive bool) error {
	owner, candidates, err := listNamesakes(ctx, c.auth.keys, keys, r)
	if err == nil {
		err = c.admitScan()
	}
	if err != nil {
		return err
	}
	defer c.turn.end()
	var unsearched []namesake
	for _, n := range candidates {
		isPartial, wasShared, err := h.countValues(ctx, c, &n, owner, r.allPrefixes)
		if err != nil {
			return err
		}
		if n.IsShared {
			report.shared = append(report.shared, n)
		} else if wasShared && n.Count == 0 {
			report.erased = append(report.erased, n)
		}
		isReached := n.IsShared && r.isBareName() // even if all of its values have expired
		switch {
		case n.Count == 0 && isPartial:
			unsearched = append(unsearched, n)
		case n.Count == 0 && !isReached:
		case n.IsShared && r.allPrefixes:
			// The erasure does not leave this subject, so it must not fill the report.
		case !c.thresholds().IsReached("httpapi.maxNamesakes", len(report.Subjects), maxNamesakes):
			report.Subjects = append(report.Subjects, n)
		default:
			report.Incomplete = "more tenants have a subject of this name"
			if len(report.shared) > 1 && !r.allPrefixes {
				return nil // The name is ambiguous, whatever else it stands for.
			}
			if !isExhaustive {
				report.shared, report.erased = nil, nil // They may not be all.
				return nil
			}
		}
	}
	c.turn.end()
	report.Incomplete = cmp.Or(report.Incomplete, explainUnsearched(ctx, keys, unsearched))
	return nil
}

// listNamesakes returns the tenant of the subject of r, and the namesakes that it can have.
func listNamesakes(ctx context.Context, table *access.Table, keys *subject.Keys, r *subjectRequest) (owner string, all []namesake, err error) {
	name := r.name
	if name == "" {
		if name, err = keys.ReadName(ctx, r.id); err != nil {
			return "", nil, err
		}
	}
	owner = r.tenant
	if owner == "" {
		for _, tenant := range table.Tenants() {
			id, err := keys.ComputeID(ctx, subject.Qualify(tenant, name))
			if err != nil {
				return "", nil, err
			}
			all = append(all, namesake{ID: id, Tenant: tenant})
			if id == r.id {
				owner = tenant
			}
		}
	}
	if owner != "" {
		all = make([]namesake, 1)
		all[0].ID, err = keys.ComputeID(ctx, name)
	}
	return owner, all, err
}

// countValues completes n from its values that the caller may read and, unless owner is empty, that are
// under that tenant's prefixes. wasShared is like n.IsShared, but includes erased values.
func (h subjectHandler) countValues(ctx context.Context, c *call, n *namesake, owner string, mustBeExact bool) (isPartial, wasShared bool, err error) {
	var status *erasure.Status
	writers := writerLookup{reader: h.backend, table: c.auth.keys, tenant: n.Tenant, mustBeExact: mustBeExact,
		versions: make(map[string][]writerVersion)}
	isPartial, err = h.visitValues(ctx, c, n.ID, func(e *ledger.Entry) (_ bool, err error) {
		if owner != "" && c.auth.keys.TenantOf(e.Key) != owner {
			return false, nil
		}
		if status == nil {
			s, err := h.backend.SubjectStatus(n.ID)
			status = &s
			if err != nil {
				return false, err
			}
			n.isPending = s.IsPending()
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
func explainUnsearched(ctx context.Context, keys *subject.Keys, subjects []namesake) string {
	const reason = "segments from before feature level 7 were not searched"
	if len(subjects) > maxStoreLookups {
		return reason
	}
	ids := make([]erasure.SubjectID, len(subjects))
	for i, n := range subjects {
		ids[i] = n.ID
	}
	isLive, err := keys.FindLive(ctx, ids)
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
func (r *namesakeReport) orNil() *namesakeReport {
	if len(r.Subjects) == 0 && r.Incomplete == "" {
		return nil
	}
	return r
}

// findReached returns the one tenant's subject for which a name without a tenant also stands, or nil.
// If that name's own subject has no readable value either, an erased one counts, so that a caller can
// repeat an erasure.
func (r *namesakeReport) findReached(hasOwnValues bool) *namesake {
	reached := r.shared
	if reached == nil && !hasOwnValues {
		reached = r.erased
	}
	if len(reached) != 1 || r.failure != nil {
		return nil
	}
	return &reached[0]
}

// explainUnknown returns err, unless that denies a person whom the namesakes may be.
func (r *namesakeReport) explainUnknown(err error) error {
	p := &problem{status: http.StatusNotFound, code: codeSubjectNotFound, cause: err}
	switch {
	case !errors.Is(err, subject.ErrUnknown), errors.Is(r.failure, subject.ErrUnknown), r.orNil() == nil:
		return err
	case r.failure != nil:
		return classifyError(r.failure, false)
	case len(r.Subjects) == 0:
		p.detail = "this subject has no values, but others of its name may: " + r.Incomplete
	default:
		p.detail = "this subject has no values, but its name has values " + describeOwners(r.Subjects)
		if r.Incomplete != "" {
			p.detail += "; " + r.Incomplete
		}
	}
	return p
}
