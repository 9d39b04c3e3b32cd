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
// unless there is neither a subject nor an assumption. Each copy after the first has Follows set,
// so it is stale whenever the previous copy is, and never overtakes a command that must be
// encrypted again.
//
// It returns ledger.ErrStaleLookups if the plan is already outdated.
func (p *Plan) Encrypt(ctx context.Context) error {
	names, err := p.listSubjects()
	if err != nil {
		return err
	}
	keys, revision, err := p.fetchKeys(ctx, names)
	if err != nil {
		return err
	}
	currentRevision := p.Ledger.Erasure().Revision
	if p.checksErased && currentRevision != p.revision {
		// After an erasure since the plan, a key may be the subject's next one. Any later erasure
		// covers the chosen key, and so makes the write stale or erases it.
		return ledger.ErrStaleLookups
	}
	if p.hasMissedClosing() {
		return ledger.ErrStaleLookups
	}

	encrypts := len(names) > 0
	guard := decideGuard(guardFacts{
		assumed:           p.guard,
		size:              p.size,
		encrypts:          encrypts,
		ledgerHasSubjects: currentRevision > 0,
	})
	if !encrypts && !guard.IsSet() {
		return nil
	}
	follows := false
	for i := range p.Writes {
		w := &p.Writes[i]
		if w.Err != nil {
			continue
		}
		w.Cmd, keys = encryptCommand(w.Cmd, keys)
		w.Cmd.ErasureRevision = revision
		w.Cmd.Guard = guard
		w.Cmd.Follows = follows
		follows = true
	}
	return nil
}

// listSubjects returns the qualified name of the subject of each put to encrypt, in order.
func (p *Plan) listSubjects() (names []string, err error) {
	for _, w := range p.Writes {
		if w.Err != nil {
			continue
		}
		names, err = appendSubjects(names, w.Cmd, p.tenants)
		if err != nil {
			return nil, err
		}
	}
	return names, nil
}

// fetchKeys returns an encryption key for each of names, and the erasure revision that the plan's
// commands assume.
func (p *Plan) fetchKeys(ctx context.Context, names []string) ([]*subject.Key, uint64, error) {
	dependsOnRevision := p.inherited != nil || p.guard.HasErasures
	switch {
	case len(names) == 0:
		// No put needs encryption, but some may have arrived as ciphertext.
		return nil, p.revision, p.adoptStoreForEnvelopes(ctx)
	case p.Keys == nil:
		// A put that names a subject is never stored unencrypted.
		return nil, 0, nodeapi.ErrNoErasure
	case dependsOnRevision:
		// An inherited key or a condition is known to be valid only at the plan's revision.
		keys, err := p.chooseKeys(ctx, names)
		return keys, p.revision, err
	default:
		// The newer revision of the keys keeps an erasure since the plan from making it stale.
		return p.Keys.ForWrite(ctx, names)
	}
}

// chooseKeys returns the key for each of names. A put gets the current key of its subject, unless
// chooseInherited gives it one.
func (p *Plan) chooseKeys(ctx context.Context, names []string) ([]*subject.Key, error) {
	keys := make([]*subject.Key, 0, len(names))
	var rest []string // the names for the nil elements of keys
	for _, w := range p.Writes {
		for i := range w.Cmd.Ops {
			op := &w.Cmd.Ops[i]
			if w.Err != nil || op.Subject == "" {
				continue
			}
			key, name, err := p.chooseInherited(ctx, op, names[len(keys)])
			if err != nil {
				return nil, err
			}
			if key == nil {
				rest = append(rest, name)
			}
			keys = append(keys, key)
		}
	}
	if len(rest) == 0 {
		return keys, p.Keys.CheckNotLost(ctx)
	}
	named, _, err := p.Keys.ForWrite(ctx, rest)
	if err != nil {
		return nil, err
	}
	for i := range keys {
		if keys[i] == nil {
			keys[i] = named[0]
			named = named[1:]
		}
	}
	return keys, nil
}

// chooseInherited returns the key of the previous put, if op has inherited a stored subject. Otherwise,
// and if that key would make the new value expire early, it returns the subject's qualified name.
func (p *Plan) chooseInherited(ctx context.Context, op *ledger.WriteOp, name string) (*subject.Key, string, error) {
	key := p.inherited[op]
	if key == nil {
		return nil, name, nil
	}
	name, err := p.Keys.NameIfOutdated(ctx, key, name)
	if err != nil || name == "" {
		return key, "", err
	}
	// After a concurrent erasure, the name would get a new key, and make a copy of the value readable.
	p.checksErased = true
	return nil, name, nil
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
func (p *Plan) adoptStoreForEnvelopes(ctx context.Context) error {
	canAdopt := p.Keys != nil && p.Ledger.Erasure().Revision == 0
	if !canAdopt {
		return nil
	}
	appendsCiphertext := slices.ContainsFunc(p.Writes, func(w Write) bool {
		return w.Err == nil && hasEnvelope(w.Cmd.Ops)
	})
	if !appendsCiphertext {
		return nil
	}
	_, _, err := p.Keys.ForWrite(ctx, nil)
	return err
}

func hasEnvelope(ops []ledger.WriteOp) bool {
	return slices.ContainsFunc(ops, func(op ledger.WriteOp) bool {
		return erasure.IsEnvelope(op.ContentType)
	})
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
			op.Subject = ""
			keys = keys[1:]
		}
	}
	// The caller's hashes cover plaintext, and would let anyone confirm a guess of it.
	out.RequestHash = merkle.Hash{}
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
