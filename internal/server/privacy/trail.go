package privacy

import (
	"context"
	"encoding/json"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/ledger"
)

// A Trail is the value of the entry that Caller.Record appends.
type Trail struct {
	Asked       string `json:"asked"`
	RequestID   string `json:"request_id"`
	Tenant      string `json:"tenant,omitempty"` // verified to own the subject
	ByTenant    bool   `json:"by_tenant,omitempty"`
	WithoutHold bool   `json:"without_hold,omitempty"` // a replay has placed no hold
}

// subjectTrailName returns the name of a subject's entries in the audit trail.
func subjectTrailName(id erasure.SubjectID) string { return "subjects/" + id.String() }

// record appends to a subject's audit trail, before an action that may still be rejected.
func (s *Service) record(ctx context.Context, id erasure.SubjectID, tenant, action string) error {
	return s.Caller.Record(ctx, subjectTrailName(id), Trail{Asked: action, Tenant: tenant})
}

// findRecordedTenant returns the tenant that the audit trail shows for a subject, or "".
func (s *Service) findRecordedTenant(id erasure.SubjectID) string {
	if !s.Caller.Table().Protected() {
		return ""
	}
	var asked Trail
	e, err := s.Ledger.Get([]byte(s.Caller.Table().Prefix()+subjectTrailName(id)), ledger.Selector{})
	if err != nil || json.Unmarshal(e.Value, &asked) != nil {
		return ""
	}
	return asked.Tenant
}
