package writeplan

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// This file gathers the facts from which subjectTenants.tenantOf decides.

// qualify returns the name by which the key store knows the subject of op, which belongs to cmd.
func (t subjectTenants) qualify(cmd *ledger.Command, op *ledger.WriteOp) string {
	return subject.Qualify(t.tenantOf(cmd, op), op.Subject)
}

// findGuestPuts returns the indexes of the puts that name a subject under a tenant's prefix, if the
// writer has no tenant.
func (p *Planner) findGuestPuts(cmd *ledger.Command) (puts []int) {
	table := p.Ledger.Access()
	if cmd.Tenant != "" || p.Keys == nil || !table.HasTenants() {
		return nil
	}
	for i := range cmd.Ops {
		if op := &cmd.Ops[i]; op.Subject != "" && table.TenantOf(op.Key) != "" {
			puts = append(puts, i)
		}
	}
	return puts
}

// keepIfSame gives op the tenant of its key if stored, which may be zero or erased, is a key of
// that tenant's subject of the same name.
func (t *subjectTenants) keepIfSame(ctx context.Context, p *Planner, op *ledger.WriteOp,
	stored erasure.KeyID) error {
	if stored.Generation == 0 {
		return nil
	}
	tenant := p.Ledger.Access().TenantOf(op.Key)
	id, err := p.Keys.ComputeID(ctx, subject.Qualify(tenant, op.Subject))
	if err != nil {
		return err
	}
	if id != stored.Subject {
		return nil
	}
	if t.kept == nil {
		t.kept = make(map[namedPut]string)
	}
	t.kept[namedPut{key: string(op.Key), subject: op.Subject}] = tenant
	return nil
}
