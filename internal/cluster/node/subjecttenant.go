package node

import (
	"context"
	"errors"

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
func (e *encrypter) findGuestPuts(cmd *ledger.Command) (puts []int) {
	if table := e.ledger.Access(); cmd.Tenant == "" && e.keys != nil && table.HasTenants() {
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
func (t *subjectTenants) keepIfSame(ctx context.Context, e *encrypter, op *ledger.WriteOp, stored erasure.KeyID) error {
	if stored.Generation == 0 {
		return nil
	}
	tenant := e.ledger.Access().TenantOf(op.Key)
	id, err := e.keys.ComputeID(ctx, subject.Qualify(tenant, op.Subject))
	if err == nil && id == stored.Subject {
		if t.kept == nil {
			t.kept = make(map[namedPut]string)
		}
		t.kept[namedPut{string(op.Key), op.Subject}] = tenant
	}
	return err
}

// chooseTenants adds the tenants of the subjects of cmd to the plan. Below subject.LevelTenantOfKey, a
// writer without a tenant names a tenant's subject only by updating one of that subject's keys.
func (p *subjectPlan) chooseTenants(ctx context.Context, cmd *ledger.Command) error {
	if p.level() >= subject.LevelTenantOfKey {
		p.tenants.table = p.ledger.Access()
		return nil
	}
	var keys [][]byte
	puts := p.findGuestPuts(cmd)
	for _, i := range puts {
		keys, p.guard.HasSubjects = append(keys, cmd.Ops[i].Key), true
	}
	stored, err := p.ledger.FindSubjects(ctx, keys, p.size)
	for i := 0; i < len(puts) && err == nil; i++ {
		err = p.tenants.keepIfSame(ctx, p.encrypter, &cmd.Ops[puts[i]], stored[i].Key)
	}
	return err
}

// findFirstTenants returns the tenants that the subjects of cmd got in its first attempt, which may
// precede the tenant or the feature level.
func (e *encrypter) findFirstTenants(ctx context.Context, cmd *ledger.Command, first *ledger.Outcome) (t subjectTenants, _ error) {
	for _, i := range e.findGuestPuts(cmd) {
		stored, err := e.ledger.Peek(cmd.Ops[i].Key, ledger.Selector{Kind: ledger.BySeq, Seq: first.FirstSeq + uint64(i)})
		if errors.Is(err, ledger.ErrVersionNotFound) {
			return t, ledger.ErrIdempotencyMismatch
		} else if err != nil {
			return t, err
		}
		envelope, _ := erasure.ParseEnvelope(stored.ContentType)
		if err := t.keepIfSame(ctx, e, &cmd.Ops[i], envelope.Key); err != nil {
			return t, err
		}
	}
	return t, nil
}
