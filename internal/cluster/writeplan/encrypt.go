package writeplan

import (
	"context"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Encrypt replaces the commands to propose with encrypted copies that carry the plan's assumptions,
// unless there is neither a subject nor an assumption. Each copy after the first has Follows set, so it
// is stale whenever the previous copy is, and never overtakes a command that must be encrypted again.
//
// It returns ledger.ErrStaleLookups if the plan is already outdated.
func (p *Plan) Encrypt(ctx context.Context) (err error) {
	var names []string
	for _, w := range p.Writes {
		if w.Err == nil && err == nil {
			names, err = appendSubjects(names, w.Cmd, p.tenants)
		}
	}
	var keys []*subject.Key
	revision, guard := p.revision, p.guard
	switch {
	case err != nil:
	case names == nil:
		err = p.adoptStoreForEnvelopes(ctx)
	case p.Keys == nil:
		err = nodeapi.ErrNoErasure
	case p.inherited == nil && (!guard.HasErasures || p.level < command.LevelGuard):
		keys, revision, err = p.Keys.ForWrite(ctx, names) // Nothing else depends on the plan's revision.
	default:
		keys, err = p.chooseKeys(ctx, names)
	}
	// After an erasure since the plan, a key may be the subject's next one. Any later erasure covers the
	// chosen key, and so makes the write stale or erases it.
	if err == nil && p.checksErased && p.Ledger.Erasure().Revision != p.revision {
		err = ledger.ErrStaleLookups
	}
	guard.Size = p.size
	if p.level < command.LevelGuard {
		guard = command.Guard{}
	}
	if err != nil || (names == nil && !guard.IsSet()) {
		return err
	}
	if names == nil && p.Ledger.Erasure().Revision == 0 {
		guard = command.Guard{AssumesNoSubjects: true}
	}
	follows := false
	for i := range p.Writes {
		if w := &p.Writes[i]; w.Err == nil {
			w.Cmd, keys = encryptCommand(w.Cmd, keys)
			w.Cmd.ErasureRevision, w.Cmd.Follows, w.Cmd.Guard, follows = revision, follows, guard, true
		}
	}
	return nil
}

// chooseKeys returns the key for each of the names of the plan's subjects, including the inherited ones.
func (p *Plan) chooseKeys(ctx context.Context, names []string) (keys []*subject.Key, err error) {
	keys = make([]*subject.Key, 0, len(names))
	var rest []string
	for _, w := range p.Writes {
		for i := range w.Cmd.Ops {
			if op := &w.Cmd.Ops[i]; w.Err == nil && op.Subject != "" {
				if p.inherited[op] == nil {
					rest = append(rest, names[len(keys)])
				}
				keys = append(keys, p.inherited[op])
			}
		}
	}
	var named []*subject.Key
	if len(rest) > 0 {
		if named, _, err = p.Keys.ForWrite(ctx, rest); err != nil {
			return nil, err
		}
	}
	for i := range keys {
		if keys[i] == nil {
			keys[i], named = named[0], named[1:]
		}
	}
	return keys, nil
}

// appendSubjects validates the ops that have a subject, and appends their qualified names in order.
func appendSubjects(names []string, cmd *ledger.Command, tenants subjectTenants) ([]string, error) {
	for i := range cmd.Ops {
		op := &cmd.Ops[i]
		if op.Subject == "" {
			continue
		}
		if op.Op != tlog.OpPut || len(op.ContentType) > erasure.MaxContentTypeBytes {
			return nil, fmt.Errorf("node: op %d: a subject needs a put with a content type of at most %d bytes",
				i, erasure.MaxContentTypeBytes)
		}
		if err := erasure.CheckName(op.Subject); err != nil {
			return nil, fmt.Errorf("node: op %d: %w", i, err)
		}
		names = append(names, tenants.qualify(cmd, op))
	}
	return names, nil
}

// adoptStoreForEnvelopes records the key store in the ledger before reconciliation appends
// encrypted values. That is needed if the failover lost the ledger's record of the store along with
// the values.
func (p *Plan) adoptStoreForEnvelopes(ctx context.Context) (err error) {
	if p.Keys != nil && p.Ledger.Erasure().Revision == 0 && slices.ContainsFunc(p.Writes, func(w Write) bool {
		return w.Err == nil && slices.ContainsFunc(w.Cmd.Ops, func(op ledger.WriteOp) bool { return erasure.IsEnvelope(op.ContentType) })
	}) {
		_, _, err = p.Keys.ForWrite(ctx, nil)
	}
	return err
}

// encryptCommand returns an encrypted copy of cmd. It uses one element of keys for each op with a
// subject, and returns the unused keys.
func encryptCommand(cmd *ledger.Command, keys []*subject.Key) (*ledger.Command, []*subject.Key) {
	out := *cmd
	if !hasSubject(cmd.Ops) {
		return &out, keys
	}
	out.Ops = slices.Clone(cmd.Ops)
	for i := range out.Ops {
		if op := &out.Ops[i]; op.Subject != "" {
			op.Plaintext = new(op.Value)
			op.ContentType, op.Value = keys[0].Encrypt(op.Key, op.ContentType, op.Value)
			op.Subject, keys = "", keys[1:]
		}
	}
	// The caller's hashes cover plaintext, and would let anyone confirm a guess of it.
	out.RequestHash = (merkle.Hash{})
	if out.IdempotencyKey != "" {
		out.RequestHash = hashEncrypted(out.Ops, out.Checks)
	}
	out.Claims = slices.Clone(cmd.Claims)
	if out.ValidateClaims() == nil { // otherwise encoding fails
		for i, c := range cmd.Claims {
			if from, to := c.FirstSeq, c.FirstSeq+c.Count; hasSubject(cmd.Ops[from:to]) {
				out.Claims[i] = &command.Claim{Key: c.Key, Request: hashEncrypted(out.Ops[from:to], nil), FirstSeq: from, Count: c.Count}
			}
		}
	}
	return &out, keys
}

// DecryptForIndexes returns cmd, or a copy that has the plaintext of each value which arrived
// encrypted, as in a reconciliation, and whose key is covered by an index with fields in clear.
func (p *Planner) DecryptForIndexes(ctx context.Context, cmd *ledger.Command, indexes *index.Table) (*ledger.Command, error) {
	if p.Keys == nil || indexes.Revision() == 0 {
		return cmd, nil
	}
	var sources []subjectSource
	for i := range cmd.Ops {
		if op := &cmd.Ops[i]; op.Plaintext == nil && erasure.IsEnvelope(op.ContentType) && indexes.HasClearFields(op.Key) {
			if envelope, ok := erasure.ParseEnvelope(op.ContentType); ok {
				sources = append(sources, subjectSource{index: i, id: envelope.Key})
			}
		}
	}
	if sources == nil {
		return cmd, nil
	}
	out, reader := *cmd, p.Keys.NewReader(false)
	out.Ops = slices.Clone(cmd.Ops)
	for group := range slices.Chunk(sources, prefetchedKeys) {
		reader.Prefetch(ctx, idsOf(group))
		for _, s := range group {
			op := &out.Ops[s.index]
			envelope, _ := erasure.ParseEnvelope(op.ContentType)
			plaintext, err := reader.DecryptIfReadable(ctx, op.Key, &envelope, op.Value)
			if err != nil {
				return nil, err
			}
			op.Plaintext = &plaintext
		}
	}
	return &out, nil
}
