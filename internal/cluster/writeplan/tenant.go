package writeplan

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// subjectTenants decides the tenants of the subjects that writers without a tenant name.
type subjectTenants struct {
	table *access.Table       // if it is set, the entry's key decides
	kept  map[namedPut]string // otherwise only these puts have a tenant
}

type namedPut struct{ key, subject string }

// qualify returns the qualified name of the subject of op, which belongs to cmd.
func (t subjectTenants) qualify(cmd *ledger.Command, op *ledger.WriteOp) string {
	tenant := cmd.Tenant
	if tenant == "" && t.table.HasTenants() {
		tenant = t.table.TenantOf(op.Key)
	} else if tenant == "" && t.kept != nil {
		tenant = t.kept[namedPut{string(op.Key), op.Subject}]
	}
	return subject.Qualify(tenant, op.Subject)
}

// findGuestPuts returns the indexes of the puts that name a subject under a tenant's prefix, if the
// writer has no tenant.
func (p *Planner) findGuestPuts(cmd *ledger.Command) (puts []int) {
	if table := p.Ledger.Access(); cmd.Tenant == "" && p.Keys != nil && table.HasTenants() {
		for i := range cmd.Ops {
			if op := &cmd.Ops[i]; op.Subject != "" && table.TenantOf(op.Key) != "" {
				puts = append(puts, i)
			}
		}
	}
	return puts
}

// keepIfSame gives op the tenant of its key if stored, which may be zero or erased, is a key of that
// tenant's subject of the same name.
func (t *subjectTenants) keepIfSame(ctx context.Context, p *Planner, op *ledger.WriteOp, stored erasure.KeyID) error {
	if stored.Generation == 0 {
		return nil
	}
	tenant := p.Ledger.Access().TenantOf(op.Key)
	id, err := p.Keys.ComputeID(ctx, subject.Qualify(tenant, op.Subject))
	if err == nil && id == stored.Subject {
		if t.kept == nil {
			t.kept = make(map[namedPut]string)
		}
		t.kept[namedPut{string(op.Key), op.Subject}] = tenant
	}
	return err
}

// findTenants looks up the tenants of the subjects of cmd below subject.LevelTenantOfKey, where a writer
// without a tenant names a tenant's subject only by updating one of that subject's keys.
func (p *Plan) findTenants(ctx context.Context, cmd *ledger.Command) error {
	if p.level >= subject.LevelTenantOfKey {
		return nil
	}
	var keys [][]byte
	puts := p.findGuestPuts(cmd)
	for _, i := range puts {
		keys, p.guard.HasSubjects = append(keys, cmd.Ops[i].Key), true
	}
	stored, err := p.Ledger.FindSubjects(ctx, keys, p.size)
	for i := 0; i < len(puts) && err == nil; i++ {
		err = p.tenants.keepIfSame(ctx, p.Planner, &cmd.Ops[puts[i]], stored[i].Key)
	}
	return err
}
