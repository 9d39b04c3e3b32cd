package sign

import (
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/tlog"
)

// maxAudits limits State.Audits, and maxAuditsPerPrincipal those from one access key, so that it cannot
// displace the others.
const maxAudits, maxAuditsPerPrincipal = 16, 4

// MaxAuditBytes limits the note of an Audit.
const MaxAuditBytes = 8 << 10

// An Audit is an auditor's newest confirmation: a checkpoint that it has checked and cosigned.
type Audit struct {
	Auditor   string `json:"auditor"`             // its public key
	Principal string `json:"principal,omitempty"` // the access key that has sent it
	Note      string `json:"note"`
}

// Checkpoint returns the confirmed checkpoint, without checking a signature.
func (a *Audit) Checkpoint() tlog.Checkpoint {
	c, _, _ := tlog.ParseCheckpoint(a.Note)
	return c
}

// WithAudit returns the state with a confirmation. It returns s itself if that is for another origin, or
// does not cover more than the auditor's previous one.
func (s *State) WithAudit(a Audit) *State {
	c := a.Checkpoint()
	if s == nil || c.Origin != s.Origin ||
		slices.ContainsFunc(s.Audits, func(old Audit) bool { return old.Auditor == a.Auditor && old.Checkpoint().Size >= c.Size }) {
		return s
	}
	next, own := *s, 1
	next.Audits = []Audit{a}
	for _, old := range s.Audits {
		if old.Auditor == a.Auditor || len(next.Audits) == maxAudits || (old.Principal == a.Principal && own == maxAuditsPerPrincipal) {
			continue
		}
		next.Audits = append(next.Audits, old)
		if old.Principal == a.Principal {
			own++
		}
	}
	slices.SortStableFunc(next.Audits, func(x, y Audit) int { return cmp.Compare(y.Checkpoint().Size, x.Checkpoint().Size) })
	return &next
}
