package writeplan

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
)

// ErrRetry indicates that a write's idempotency key is in use. CompareRetry has its result.
var ErrRetry = errors.New("writeplan: the write is a retry")

// dependsOnSubjects reports whether the subjects that cmd gets depend on those that its keys have: it
// inherits them, or names them under a tenant's prefix without being that tenant.
func (p *Planner) dependsOnSubjects(cmd *ledger.Command) bool {
	return canInherit(cmd.Ops) || p.findGuestPuts(cmd) != nil
}

// ChooseRequestHash sets the hash that the ledger compares and stores for cmd, if its request has two.
// If an earlier attempt has stored the other hash, CompareRetry corrects the resulting mismatch.
func (p *Plan) ChooseRequestHash(cmd *ledger.Command) error {
	if cmd.Hashes == nil {
		return nil
	}
	cmd.RequestHash = cmd.Hashes.Canonical
	if cmd.Principal == "" {
		return nil
	}
	// An attempt from before the ledger had access keys causes no mismatch. The ledger would apply
	// cmd a second time, unless cmd has the hash of that attempt. A member that knows of access keys
	// has applied every such attempt.
	anonymous, err := p.Ledger.FindOutcome(cmd.SentKey())
	if anonymous == nil {
		return err
	}
	if hash, ok := cmd.Hashes.Find(anonymous.Request[:]); ok {
		cmd.RequestHash = hash
	}
	return nil
}

// mayDifferIfEncrypted reports whether an earlier attempt of cmd can have stored another result of
// hashEncrypted: its plan chose other subjects, or its client named an erased version differently.
func (p *Planner) mayDifferIfEncrypted(cmd *ledger.Command) bool {
	return p.Keys != nil && (p.dependsOnSubjects(cmd) || replacesErasedVersion(cmd.Ops))
}

// replacesErasedVersion reports whether ops is one op whose If-Match names an erased version.
func replacesErasedVersion(ops []ledger.WriteOp) bool {
	return len(ops) == 1 && len(ops[0].Conditions) > 0 && ops[0].Conditions[0].KnowsErasure
}

// IsLateRetry reports whether applying cmd has found its idempotency key in use, and CompareRetry
// must confirm or correct the result r.
func (p *Planner) IsLateRetry(cmd *ledger.Command, r *ledger.Result) bool {
	if cmd.IdempotencyKey == "" {
		return false
	}
	if r.Receipt.Replayed {
		// The request hash does not cover plaintext, so the values may differ despite the match.
		return p.Keys != nil && (r.Receipt.Inherited || hasSubject(cmd.Ops))
	}
	// The ledger has compared only one of the hashes that the same request can have.
	return errors.Is(r.Err, ledger.ErrIdempotencyMismatch) && (cmd.Hashes != nil || p.mayDifferIfEncrypted(cmd))
}

// CompareRetry returns the receipt of the first attempt with the idempotency key of cmd, or
// ledger.ErrIdempotencyMismatch if that was another request. r is the result so far. This member
// must have applied the first attempt.
func (p *Planner) CompareRetry(ctx context.Context, cmd *ledger.Command, r ledger.Result) ledger.Result {
	first, err := p.Ledger.FindOutcome(cmd.IdempotencyKey)
	if first == nil && err == nil && errors.Is(r.Err, ErrRetry) {
		first, err = p.findAnonymousOutcome(cmd)
	}
	if err != nil {
		return ledger.Result{Err: err}
	}
	hasExpired := first == nil
	isMismatch := errors.Is(r.Err, ledger.ErrIdempotencyMismatch)
	if isMismatch && hasExpired && cmd.Hashes == nil {
		// The mismatch stands, because nothing is left to compare. It may be that of a claim.
		return r
	}
	if hasExpired {
		// A write with this idempotency key was applied, and it may or may not have been this one.
		return ledger.Result{Err: &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "the idempotency key expired while its retry was compared"}}
	}
	return p.compareWith(ctx, cmd, first, r)
}

// compareWith is CompareRetry for a first attempt that has been found.
func (p *Planner) compareWith(ctx context.Context, cmd *ledger.Command, first *ledger.Outcome, r ledger.Result) ledger.Result {
	isMismatch := errors.Is(r.Err, ledger.ErrIdempotencyMismatch)
	_, hasEitherHash := cmd.Hashes.Find(first.Request[:])
	hasSameHash := hasEitherHash || bytes.HasPrefix(cmd.RequestHash[:], first.Request[:])
	if hasSubject(cmd.Ops) || !hasSameHash {
		if isMismatch && (p.Ledger.Erasure().Revision == 0 || !p.mayDifferIfEncrypted(cmd)) {
			// The mismatch stands, because encryption cannot have caused it.
			return r
		}
		// The first attempt may have been encrypted, which replaces the hash of the request.
		if err := p.compareEncrypted(ctx, cmd, first); err != nil {
			return ledger.Result{Err: err}
		}
	}
	first.Replayed = true
	return ledger.Result{Receipt: first.Receipt}
}

// compareEncrypted compares cmd with first, a write with encrypted values, under the subjects that those
// got. An erased value matches any value of its length. It sets first.Inherited.
func (p *Planner) compareEncrypted(ctx context.Context, cmd *ledger.Command, first *ledger.Outcome) error {
	if p.Keys == nil && hasSubject(cmd.Ops) {
		// Another member may have encrypted the first attempt. This member cannot compare the
		// values, so it must report neither a match nor a mismatch.
		return nodeapi.ErrNoErasure
	}
	if p.Keys == nil {
		// The request hashes differ, and this member encrypts nothing. A first attempt that
		// inherited a subject on a member with a key store also counts as a mismatch here.
		return ledger.ErrIdempotencyMismatch
	}

	// Read the envelopes of the first attempt. If an op's key has no version at the seq that the op
	// would have got, the first attempt was a different write. A put without a subject is read only
	// if it could have inherited one.
	at := func(i int) ledger.Selector {
		return ledger.Selector{Kind: ledger.BySeq, Seq: first.FirstSeq + uint64(i)}
	}
	stored := make([]erasure.Envelope, len(cmd.Ops)) // zero unless the op's first attempt was encrypted here
	for i := range cmd.Ops {
		if op := &cmd.Ops[i]; op.Subject != "" || op.CanInherit() {
			e, err := p.Ledger.Peek(op.Key, at(i))
			if errors.Is(err, ledger.ErrVersionNotFound) || errors.As(err, new(*ledger.NotFoundError)) {
				return ledger.ErrIdempotencyMismatch
			} else if err != nil {
				return err
			}
			stored[i], _ = erasure.ParseEnvelope(e.ContentType)
		}
	}

	// The first attempt may precede the tenant or the feature level that qualifies subjects by
	// tenant. A put by a writer without a tenant therefore gets a tenant's subject only if its
	// stored envelope has that subject.
	var tenants subjectTenants
	for _, i := range p.findGuestPuts(cmd) {
		if err := tenants.keepIfSame(ctx, p, &cmd.Ops[i], stored[i].Key); err != nil {
			return err
		}
	}

	// Rebuild the request hash, which covers the subjects and the lengths, but not the plaintext.
	names, err := appendSubjects(nil, cmd, tenants)
	if err != nil {
		return err
	}
	keys, err := p.Keys.Placeholders(ctx, names)
	if err != nil {
		return err
	}
	encrypted, _ := encryptCommand(cmd, keys)
	ops := slices.Clone(encrypted.Ops)
	for i, envelope := range stored {
		// The put names no subject but was encrypted, so it has inherited one. The stored hash
		// covers that subject too.
		if envelope.Key.Generation > 0 && cmd.Ops[i].Subject == "" {
			envelope.ContentType = ops[i].ContentType
			ops[i].ContentType = envelope.Encode()
			first.Inherited = true
		}
	}
	if !hasEncryptedHash(ops, cmd.Checks, first.Request[:]) {
		return ledger.ErrIdempotencyMismatch
	}

	// Without this comparison, another value of the same length would count as a retry, and be
	// dropped.
	reader := p.Keys.NewReader(false)
	for i := range stored {
		if stored[i].Key.Generation == 0 {
			continue // the request hash covers this value
		}
		e, err := p.Ledger.Get(cmd.Ops[i].Key, at(i))
		if err != nil {
			return err
		}
		plain, err := reader.Decrypt(ctx, e.Key, &stored[i], e.Value)
		switch {
		case errors.Is(err, subject.ErrErased):
			// Only the value's length remains, and the request hash has covered that.
		case err != nil:
			return err
		case !bytes.Equal(plain.Value, cmd.Ops[i].Value):
			return ledger.ErrIdempotencyMismatch
		}
	}
	return nil
}

// hasEncryptedHash reports whether stored is the start of the hashEncrypted of a request.
func hasEncryptedHash(ops []ledger.WriteOp, checks []ledger.Check, stored []byte) bool {
	if hash := hashEncrypted(ops, checks); bytes.HasPrefix(hash[:], stored) {
		return true
	}
	if !replacesErasedVersion(ops) {
		return false
	}
	// Some clients send the version's plain tag beside its erased one, so that its seq is listed twice.
	op := ops[0]
	op.Conditions = slices.Clone(op.Conditions)
	match := &op.Conditions[0]
	if seq := match.Seqs[0]; len(match.Seqs) == 1 {
		match.Seqs = []uint64{seq, seq}
	} else {
		match.Seqs = []uint64{seq}
	}
	hash := hashEncrypted([]ledger.WriteOp{op}, checks)
	return bytes.HasPrefix(hash[:], stored)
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
