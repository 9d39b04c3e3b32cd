package node

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// encrypter replaces the values of subjects with ciphertext before a write is encoded. It has no
// state of its own and is safe for concurrent use.
type encrypter struct {
	ledger  *ledger.Ledger
	keys    *subject.Keys // nil without a key store
	barrier func(context.Context) error
	status  *atomic.Pointer[raft.Status]

	isStrict bool // see Options.StrictInheritance
}

func hasSubject(ops []ledger.WriteOp) bool {
	for i := range ops {
		if ops[i].Subject != "" {
			return true
		}
	}
	return false
}

// level returns the cluster's feature level.
func (e *encrypter) level() uint16 { return e.status.Load().Members.Level }

// encrypt returns cmds if no op has a subject and plan, which may be nil, has no guard. Otherwise it
// returns encrypted copies. Each copy after the first has Follows set, so it is stale whenever the
// previous copy is. A command of a chain therefore never overtakes an earlier command that must be
// encrypted again.
func (e *encrypter) encrypt(ctx context.Context, cmds []*ledger.Command, plan *subjectPlan) ([]*ledger.Command, error) {
	if plan == nil {
		plan = &subjectPlan{}
	}
	var keys []*subject.Key
	names, err := subjectsOf(cmds, plan.tenants)
	revision := plan.revision
	switch {
	case err != nil:
	case names == nil:
		err = e.adoptStoreForEnvelopes(ctx, cmds)
	case e.keys == nil:
		err = nodeapi.ErrNoErasure
	default:
		keys, revision, err = e.chooseKeys(ctx, cmds, names, plan)
	}
	if err != nil || names == nil && !plan.guard.IsSet() {
		return cmds, err
	}
	guard := plan.guard
	if names == nil && e.ledger.Erasure().Revision == 0 {
		guard = command.Guard{AssumesNoSubjects: true}
	}
	encrypted := make([]*ledger.Command, len(cmds))
	for i, cmd := range cmds {
		encrypted[i], keys = encryptCommand(cmd, keys)
		encrypted[i].ErasureRevision, encrypted[i].Follows, encrypted[i].Guard = revision, i > 0, guard
	}
	return encrypted, nil
}

// chooseKeys returns the key for each name in subjectsOf(cmds), and a revision at which none of them
// was erased and the plan held.
func (e *encrypter) chooseKeys(ctx context.Context, cmds []*ledger.Command, names []string, plan *subjectPlan) ([]*subject.Key, uint64, error) {
	if plan.inherited == nil && !plan.guard.HasErasures {
		return e.keys.ForWrite(ctx, names)
	}
	keys := make([]*subject.Key, 0, len(names))
	var rest []string
	for _, cmd := range cmds {
		for i := range cmd.Ops {
			if op := &cmd.Ops[i]; op.Subject != "" {
				if plan.inherited[op] == nil {
					rest = append(rest, names[len(keys)])
				}
				keys = append(keys, plan.inherited[op])
			}
		}
	}
	var named []*subject.Key
	if len(rest) > 0 {
		var err error
		if named, _, err = e.keys.ForWrite(ctx, rest); err != nil {
			return nil, 0, err
		}
	}
	for i := range keys {
		if keys[i] == nil {
			keys[i], named = named[0], named[1:]
		}
	}
	return keys, plan.revision, nil
}

// subjectsOf validates the ops that have a subject, and returns their qualified names in order.
func subjectsOf(cmds []*ledger.Command, tenants subjectTenants) (names []string, err error) {
	for _, cmd := range cmds {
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
	}
	return names, nil
}

// adoptStoreForEnvelopes records the key store in the ledger before reconciliation appends
// encrypted values. That is needed if the failover lost the ledger's record of the store along with
// the values.
func (e *encrypter) adoptStoreForEnvelopes(ctx context.Context, cmds []*ledger.Command) (err error) {
	if e.keys == nil || e.ledger.Erasure().Revision > 0 {
		return nil
	}
	for _, cmd := range cmds {
		if slices.ContainsFunc(cmd.Ops, func(op ledger.WriteOp) bool { return erasure.IsEnvelope(op.ContentType) }) {
			_, _, err = e.keys.ForWrite(ctx, nil)
			break
		}
	}
	return err
}

// decryptForIndexes returns cmd, or a copy that has the plaintext of each value which arrived
// encrypted, as in a reconciliation, and whose key is covered by an index with fields in clear.
func (e *encrypter) decryptForIndexes(ctx context.Context, cmd *ledger.Command, indexes *index.Table) (*ledger.Command, error) {
	if e.keys == nil || indexes.Revision() == 0 {
		return cmd, nil
	}
	var sources []subjectSource
	for i := range cmd.Ops {
		if op := &cmd.Ops[i]; op.Plaintext == nil && erasure.IsEnvelope(op.ContentType) && indexes.HasClearFields(op.Key) {
			if envelope, ok := erasure.ParseEnvelope(op.ContentType); ok {
				sources = append(sources, subjectSource{index: i, key: envelope.Key})
			}
		}
	}
	if sources == nil {
		return cmd, nil
	}
	out, reader := *cmd, e.keys.NewReader(false)
	out.Ops = slices.Clone(cmd.Ops)
	for group := range slices.Chunk(sources, prefetchedKeys) {
		reader.Prefetch(ctx, keysOf(group))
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
	if out.RequestHash = (merkle.Hash{}); out.IdempotencyKey != "" {
		out.RequestHash = hashEncrypted(out.Ops, out.Checks)
	}
	if out.Claims = slices.Clone(cmd.Claims); out.ValidateClaims() == nil { // otherwise encoding fails
		for i, c := range cmd.Claims {
			if from, to := c.FirstSeq, c.FirstSeq+c.Count; hasSubject(cmd.Ops[from:to]) {
				out.Claims[i] = &command.Claim{Key: c.Key, Request: hashEncrypted(out.Ops[from:to], nil), FirstSeq: from, Count: c.Count}
			}
		}
	}
	return &out, keys
}

// hashEncrypted returns the request hash of a write with encrypted values. It covers their lengths,
// content types and subject IDs, so it is the same for every encryption of the request.
func hashEncrypted(ops []ledger.WriteOp, checks []ledger.Check) (sum merkle.Hash) {
	h := sha256.New()
	b := binary.AppendUvarint(append(make([]byte, 0, 256), "scribe-encrypted-request-v1\n"...), uint64(len(ops)))
	for i := range ops {
		op := &ops[i]
		e, isEncrypted := erasure.ParseEnvelope(op.ContentType)
		value := op.Value
		if isEncrypted {
			value = nil
		} else {
			e = erasure.Envelope{ContentType: op.ContentType}
		}
		if op.Add != nil {
			b = op.Add.Append(append(b, 0)) // no op is 0
		}
		b = appendField(appendField(append(append(b, byte(op.Op)), e.Key.Subject[:]...), op.Key), e.ContentType)
		h.Write(binary.AppendUvarint(appendConditions(b, op.Conditions...), uint64(len(op.Value))))
		h.Write(value)
		b = b[:0]
	}
	for _, c := range checks {
		h.Write(appendConditions(appendField(appendField(wire.AppendBool(b, c.IsRange), c.Key), c.End), c.Condition))
	}
	h.Sum(sum[:0])
	return sum
}

func appendField[T string | []byte](b []byte, field T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

func appendConditions(b []byte, conditions ...ledger.Condition) []byte {
	b = append(b, byte(len(conditions)))
	for _, c := range conditions {
		b = binary.AppendUvarint(wire.AppendBool(append(b, byte(c.Kind)), c.Any), uint64(len(c.Seqs)))
		for _, seq := range c.Seqs {
			b = binary.AppendUvarint(b, seq)
		}
	}
	return b
}
