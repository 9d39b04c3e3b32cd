package node

import (
	"cmp"
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// keptTenants has the puts by writers without a tenant that name the subject which their key already
// has, if that is a tenant's. Such a put keeps the subject, and so stays within the tenant's erasure.
type keptTenants map[namedPut]string

type namedPut struct{ key, subject string }

// qualify returns the qualified name of the subject of op, which belongs to cmd.
func (k keptTenants) qualify(cmd *ledger.Command, op *ledger.WriteOp) string {
	if len(k) == 0 {
		return subject.Qualify(cmd.Tenant, op.Subject)
	}
	return subject.Qualify(cmp.Or(cmd.Tenant, k[namedPut{string(op.Key), op.Subject}]), op.Subject)
}

// A guestPut is a put that names a subject under a tenant's prefix, by a writer without a tenant.
type guestPut struct {
	*ledger.WriteOp
	index  int
	tenant string
}

func (e *encrypter) findGuestPuts(cmd *ledger.Command) (puts []guestPut) {
	table := e.ledger.Access()
	if cmd.Tenant != "" || e.keys == nil || !table.HasTenants() {
		return nil
	}
	for i := range cmd.Ops {
		if op := &cmd.Ops[i]; op.Subject != "" {
			if tenant := table.TenantOf(op.Key); tenant != "" {
				puts = append(puts, guestPut{op, i, tenant})
			}
		}
	}
	return puts
}

// addIfSame adds put if stored, which may be zero or erased, is a key of the tenant's subject of its name.
func (k *keptTenants) addIfSame(ctx context.Context, keys *subject.Keys, put guestPut, stored erasure.KeyID) error {
	if stored.Generation == 0 {
		return nil
	}
	id, err := keys.ComputeID(ctx, subject.Qualify(put.tenant, put.Subject))
	if err == nil && id == stored.Subject {
		if *k == nil {
			*k = make(keptTenants)
		}
		(*k)[namedPut{string(put.Key), put.Subject}] = put.tenant
	}
	return err
}

// keepTenants adds the puts of cmd that keep a tenant's subject to the plan.
func (p *subjectPlan) keepTenants(ctx context.Context, cmd *ledger.Command) error {
	puts := p.findGuestPuts(cmd)
	if puts == nil {
		return nil
	}
	p.guard.HasSubjects = true
	keys := make([][]byte, len(puts))
	for i, put := range puts {
		keys[i] = put.Key
	}
	stored, err := p.ledger.FindSubjects(ctx, keys, p.size)
	for i := 0; i < len(puts) && err == nil; i++ {
		err = p.kept.addIfSame(ctx, p.keys, puts[i], stored[i].Key)
	}
	return err
}

// findKeptTenants returns the puts of cmd that kept a tenant's subject in its first attempt.
func (e *encrypter) findKeptTenants(ctx context.Context, cmd *ledger.Command, first *ledger.Outcome) (kept keptTenants, _ error) {
	for _, put := range e.findGuestPuts(cmd) {
		stored, err := e.ledger.Peek(put.Key, ledger.Selector{Kind: ledger.BySeq, Seq: first.FirstSeq + uint64(put.index)})
		if errors.Is(err, ledger.ErrVersionNotFound) {
			return nil, ledger.ErrIdempotencyMismatch
		} else if err != nil {
			return nil, err
		}
		envelope, _ := erasure.ParseEnvelope(stored.ContentType)
		if err := kept.addIfSame(ctx, e.keys, put, envelope.Key); err != nil {
			return nil, err
		}
	}
	return kept, nil
}

// QualifySubjects returns the qualified name of each subject that cmds name, if they were written now.
func (n *Node) QualifySubjects(ctx context.Context, cmds []*ledger.Command) ([]string, error) {
	p := subjectPlan{encrypter: n.submitter.encrypter, size: n.Ledger().NextSeq()}
	for _, cmd := range cmds {
		if err := p.keepTenants(ctx, cmd); err != nil {
			return nil, lookupError(ctx, err)
		}
	}
	return subjectsOf(cmds, p.kept)
}
