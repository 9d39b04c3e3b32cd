package writeplan

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// This file decides whether a put is encrypted, and for which subject of which tenant. It does no
// I/O. httpapi/subject_write.go shows how a request sets the fields that these rules read:
// Op.Subject, Op.NoSubject, Command.Tenant and Command.UnlessErased.
//
// decideWrite first treats a command as a whole: a retry or a rejected command stores none of its
// puts. In any other command, each put is one of four kinds:
//
//  1. It names a subject (Op.Subject). It is encrypted for that subject, whatever subject its key
//     had. subjectTenants.tenantOf decides the tenant. If the subject is new or was erased,
//     Plan.Encrypt creates an encryption key for it. A node without a key store fails the write.
//  2. It opts out (Op.NoSubject). It is stored unencrypted, whatever subject its key had.
//  3. It is already ciphertext, which only the reconciliation after a failover may send. It is
//     stored as it is, and has the subject that its content type states.
//  4. It is any other put, or an add (Op.CanInherit). findSources finds the previous put of its
//     key. If there is none, or that put is unencrypted, this one is stored unencrypted too.
//     Otherwise decideWrite rejects an add, and a put inherits that subject or is rejected.
//
// A key's subject is that of its newest put, so every put also decides what the next one inherits.
// A delete is never encrypted and does not change the key's subject, and neither does an erasure.
// "Previous" refers to the order of the log: if another write changes the key's subject first, the
// command is stale and the node decides again.

// Facts are what the ledger and the key store say about one write.
type Facts struct {
	// isIdempotencyKeyUsed indicates that an earlier write had the command's idempotency key. In a
	// write stream, each op has an idempotency key of its own, called a claim, and isClaimUsed
	// indicates that an earlier write had one of those. If the lookup skips or misses such a write,
	// applying the command detects it, with the same effect.
	isIdempotencyKeyUsed, isClaimUsed bool
	// mayBeForgotten indicates a late resend whose idempotency key the ledger may have forgotten. If
	// that is true of a claim, isClaimUsed is set instead.
	mayBeForgotten bool
	// erased is a *ledger.SubjectError if the command has UnlessErased and a put names a subject
	// that was ever erased. For a writer without a tenant, an erasure of the same name without a
	// tenant also counts. erased is a *ledger.ErasedError if a condition refers to a value that was
	// erased after the writer read it. UnlessErased has no effect on a put that inherits.
	erased error
	// sources has an element for each put that can inherit and whose previous put is encrypted.
	sources []subjectSource

	// violation is the rule of a book that the command breaks. Otherwise demands has the conditions under
	// which it keeps the rules.
	violation *accounts.Violation
	demands   []accounts.Demand
}

// A subjectSource is the subject of the put that precedes the put at index.
type subjectSource struct {
	index int
	name  string        // set if the previous put is in the same command and names the subject
	id    erasure.KeyID // otherwise, the encryption key of the previous put

	// The lookup of id in the key store sets one of these fields, if the put needs that key.
	key       *subject.Key
	isErased  bool // the previous put's value was erased, even if the subject has newer values
	isMissing bool // the key store lacks that key, without an erasure

	hasExpired bool // the erasure was an expiry
}

// findSources returns the subjects that the puts of one command can inherit, in order.
//
// A put's previous put is the last earlier put of its key in the same command, or else the newest
// one in the ledger, even if the key was deleted since. stored describes the latter, with one
// element for each op that can inherit. It is empty if the ledger has never had a subject.
func findSources(ops []ledger.WriteOp, stored []ledger.KeySubject) (sources []subjectSource) {
	// chosen has the subject of each key's last put of kinds 1 to 3. A put of kind 4 needs no
	// element, because the next put of its key has the same source.
	var chosen map[string]subjectSource
	for i := range ops {
		op := &ops[i]
		if !op.IsPut() {
			continue
		}
		if !op.CanInherit() {
			if chosen == nil {
				chosen = make(map[string]subjectSource)
			}
			// A put that opts out has no name and no envelope, and so hides the stored subject.
			envelope, _ := erasure.ParseEnvelope(op.ContentType)
			chosen[string(op.Key)] = subjectSource{name: op.Subject, id: envelope.Key}
			continue
		}

		var source subjectSource
		if len(stored) > 0 {
			source.id = stored[0].Key
			stored = stored[1:]
		}
		if earlier, isChosen := chosen[string(op.Key)]; isChosen {
			source = earlier
		}
		isEncrypted := source.name != "" || source.id.Generation > 0
		if isEncrypted {
			source.index = i
			sources = append(sources, source)
		}
	}
	return sources
}

// decideWrite returns the decision about one command. A put of the returned command is encrypted
// if it has a Subject.
func (p *Plan) decideWrite(cmd *ledger.Command, f Facts) Write {
	switch {
	case f.isIdempotencyKeyUsed:
		// The first attempt's subjects stand. Encrypting the retry could create a new key for a
		// subject that was erased since, and put the erased value in the log again.
		return Write{Cmd: cmd, Err: ErrRetry}
	case f.isClaimUsed:
		// Only some of the ops may be retries. The stream sends each op again by itself.
		return Write{Cmd: cmd, Err: ledger.ErrIdempotencyMismatch}
	case f.mayBeForgotten:
		// Applying the command could not detect that its first attempt was applied.
		return Write{Cmd: cmd, Err: nodeapi.ErrForgotten}
	case f.violation != nil:
		return Write{Cmd: cmd, Err: f.violation}
	case f.erased != nil:
		// The write could bring back data that was erased.
		return Write{Cmd: cmd, Err: f.erased}
	case len(f.sources) == 0:
		// No put has a subject to inherit, so exactly those that name one are encrypted.
		return Write{Cmd: cmd}
	}
	if index, hasAdd := findAdd(cmd, f.sources); hasAdd {
		// Members compute the sum when they apply the command, without encryption keys. An add
		// cannot opt out, so this also holds after a delete or an erasure.
		balance := command.Balance{Failure: command.HasSubject}
		return Write{Cmd: cmd, Err: &ledger.AddError{OpIndex: index, Balance: balance}}
	}
	return p.applyInheritance(cmd, f.sources)
}

// findAdd returns the index of the first add whose key has a subject.
func findAdd(cmd *ledger.Command, sources []subjectSource) (index int, found bool) {
	for _, s := range sources {
		if cmd.Ops[s.index].Add != nil {
			return s.index, true
		}
	}
	return 0, false
}

// applyInheritance returns a write with a copy of cmd, in which each put of sources is encrypted for
// the previous put's subject, in that subject's tenant. Neither the writer's tenant nor the tenant of
// the key's prefix changes that. It rejects the write at the first put that cannot inherit.
func (p *Plan) applyInheritance(cmd *ledger.Command, sources []subjectSource) Write {
	copied := *cmd
	copied.Ops = slices.Clone(cmd.Ops)

	for _, source := range sources {
		op := &copied.Ops[source.index]
		if reason := p.findObstacle(op, source); reason != "" {
			return Write{Cmd: cmd, Err: &ledger.SubjectError{OpIndex: source.index, Reason: reason}}
		}
		p.inherit(op, source)
	}
	return Write{Cmd: &copied, Inherits: true}
}

// findObstacle returns the reason why op cannot inherit the subject of source, or "" if it can.
func (p *Plan) findObstacle(op *ledger.WriteOp, source subjectSource) string {
	switch {
	case p.Keys == nil:
		// This member is configured differently from the one that encrypted the previous put.
		return "this node has no key store"
	case len(op.ContentType) > erasure.MaxContentTypeBytes:
		// The stored content type must also hold the parameters of the encryption.
		return fmt.Sprintf("the content type of a value with a subject can have at most %d bytes",
			erasure.MaxContentTypeBytes)
	case source.hasExpired:
		// The subject's name is destroyed with the encryption key.
		return "its previous value has expired"
	case source.isErased:
		// The value may be a copy of the erased one. The writer must name a subject or opt out.
		return "that subject was erased"
	case source.isMissing:
		// The subject's name is stored only with its encryption key.
		return "the key store lacks that subject's key"
	default:
		return ""
	}
}

// inherit gives op the subject of source.
func (p *Plan) inherit(op *ledger.WriteOp, source subjectSource) {
	if source.key == nil {
		// An earlier put of the command has named the subject. Both puts have the same writer and
		// key, so tenantOf gives them the same tenant.
		op.Subject = source.name
		return
	}
	// The put is encrypted with the previous put's encryption key, which belongs to one subject of
	// one tenant. Choosing a key by name could create one for a subject that was just erased.
	// Plan.chooseInherited makes one exception, under a retention.
	op.Subject = source.key.Name
	if p.inherited == nil {
		p.inherited = make(map[*ledger.WriteOp]*subject.Key)
	}
	p.inherited[op] = source.key
}

// subjectTenants has the facts that decide the tenant of a named subject. Subjects of the same name
// in different tenants, or without a tenant, are unrelated.
type subjectTenants struct {
	// table has the tenants' prefixes. It is set for a new write.
	table *access.Table
	// kept is set instead for the comparison of a retry. It has the tenant of each put whose key is
	// under that tenant's prefix, and whose first attempt has stored that tenant's subject of the same
	// name, erased or not.
	kept map[namedPut]string
}

type namedPut struct{ key, subject string }

// tenantOf returns the tenant of the subject that op names, or "" if the subject has no tenant.
func (t subjectTenants) tenantOf(cmd *ledger.Command, op *ledger.WriteOp) string {
	switch {
	case cmd.Tenant != "":
		// A tenant's access key can name only the subjects of its own tenant.
		return cmd.Tenant
	case t.table.HasTenants():
		// The writer, such as an admin, has no tenant. The subject belongs to the tenant whose
		// prefix covers the key, if any, so that the tenant's erasure reaches the value.
		return t.table.TenantOf(op.Key)
	case t.kept != nil:
		// The first attempt may precede the tenant, so its stored envelopes decide.
		return t.kept[namedPut{key: string(op.Key), subject: op.Subject}]
	default:
		// The ledger has no tenants, or no put updates a value of a tenant's subject.
		return ""
	}
}
