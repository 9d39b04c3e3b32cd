package httpapi

import (
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxNamesakes limits the subjects in a namesakeReport.
const maxNamesakes = 100

// A namesakeReport lists the other subjects of one name that have readable values under tenants' prefixes.
type namesakeReport struct {
	Subjects   []namesake `json:"subjects"`
	Incomplete string     `json:"incomplete,omitempty"` // the reason
}

type namesake struct {
	ID     erasure.SubjectID `json:"subject_id"`
	Tenant string            `json:"tenant,omitempty"`
	Count  int               `json:"count"`
	Seq    uint64            `json:"seq"`
	Key    string            `json:"key"`
}

// findNamesakes searches the caller's prefixes. For an admin, it searches those of r's tenant, or of all.
func (h subjectHandler) findNamesakes(ctx context.Context, c *call, keys *subject.Keys, r *subjectRequest) (_ *namesakeReport, err error) {
	report := &namesakeReport{Subjects: []namesake{}}
	only := new(listFilter).selectKeys(c)
	if only == nil && r.tenant != "" {
		only = new(ledger.Selection)
		for _, s := range c.auth.keys.TenantSpans(r.tenant) {
			only.Spans = append(only.Spans, ledger.KeySpan(s))
		}
		if only.Spans == nil {
			report.Incomplete = "the tenant has no access key, so its prefixes are unknown"
			return report, nil
		}
	}
	if !c.auth.keys.HasTenants() {
		return report, nil
	}
	name := r.name
	if name == "" {
		if name, err = keys.ReadName(ctx, r.id); errors.Is(err, subject.ErrUnknown) {
			report.Incomplete = "the key store does not have the subject's name; give the name instead of the id"
			return report, nil
		} else if err != nil {
			return nil, err
		}
	}
	if err := c.admitScan(); err != nil {
		return nil, err
	}
	defer c.turn.end()
	walk := feed.Selected(h.backend, only, 0, h.backend.NextSeq(), true)
	defer walk.Close()
	ids := make(map[string]erasure.SubjectID) // of name, by tenant
	for report.Incomplete == "" && walk.Next() {
		e := walk.Entry()
		if envelope, ok := erasure.ParseEnvelope(e.ContentType); ok && envelope.Key.Subject != r.id && c.auth.checkKey(e.Key) == nil {
			owner := c.auth.keys.TenantOf(e.Key)
			for _, tenant := range [...]string{"", owner} {
				if _, ok := ids[tenant]; !ok {
					ids[tenant], err = keys.ComputeID(ctx, subject.Qualify(tenant, name))
				}
				if err == nil && owner != "" && ids[tenant] == envelope.Key.Subject {
					err = h.countNamesake(report, namesake{ids[tenant], tenant, 1, e.Seq, string(e.Key)}, envelope.Key)
				}
				if err != nil {
					return nil, err
				}
			}
		}
		if err := c.turn.yield(); err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			report.Incomplete = "it takes longer than the request timeout"
		}
	}
	return report, walk.Err()
}

// countNamesake adds one value of n to the report, unless its key is erased.
func (h subjectHandler) countNamesake(report *namesakeReport, n namesake, key erasure.KeyID) error {
	if status, err := h.backend.SubjectStatus(n.ID); err != nil || status.IsErased(key) {
		return err
	}
	switch i := slices.IndexFunc(report.Subjects, func(s namesake) bool { return s.ID == n.ID }); {
	case i >= 0:
		report.Subjects[i].Count++
	case len(report.Subjects) < maxNamesakes:
		report.Subjects = append(report.Subjects, n)
	default:
		report.Incomplete = "more tenants have a subject of this name"
	}
	return nil
}
