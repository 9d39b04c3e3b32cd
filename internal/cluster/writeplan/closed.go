package writeplan

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
)

// The API rejects a put under a closed tenant. An admitted put can still wait for the key store while its
// tenant is closed, and its value would then escape the erasure. A closing therefore makes the writes in
// flight stale before it searches for values, and each plan checks the tenants after its revision.

// rejectIfClosed returns w, or its rejection if it has a put with a subject under a closed tenant.
func rejectIfClosed(w Write, tenants *access.Table) Write {
	if w.Err != nil {
		return w
	}
	for i := range w.Cmd.Ops {
		if op := &w.Cmd.Ops[i]; op.Subject != "" && tenants.IsClosed(op.Key) {
			return Write{Cmd: w.Cmd, Err: &ledger.SubjectError{OpIndex: i, IsTenantClosed: true}}
		}
	}
	return w
}

// hasMissedClosing reports whether the tenant of a planned put was closed after the plan began.
func (p *Plan) hasMissedClosing() bool {
	tenants := p.Ledger.Access()
	return tenants != p.access && slices.ContainsFunc(p.Writes, func(w Write) bool {
		return w.Err == nil && rejectIfClosed(w, tenants).Err != nil
	})
}
