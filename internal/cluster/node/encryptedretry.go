package node

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// resolveRetry returns the result that applying cmd would have, if cmd has or may inherit a subject
// and one of its idempotency keys is in use. Otherwise it returns nil. Such a retry must not be
// encrypted. If the subject was erased after the first attempt, encrypting the retry would create a
// new key with the subject's name, and would put the erased value in the log under that key. The
// subjects of its keys may also have changed, so it is compared under those of the first attempt.
func (e *encrypter) resolveRetry(ctx context.Context, cmd *ledger.Command) *ledger.Result {
	state := e.ledger.Erasure()
	if e.keys == nil || !(state.HasStatuses() && hasSubject(cmd.Ops) || state.Revision > 0 && e.dependsOnSubjects(cmd)) {
		return nil
	}
	first := e.findOutcome(cmd.IdempotencyKey)
	if first == nil {
		if slices.ContainsFunc(cmd.Claims, func(c *command.Claim) bool { return e.findOutcome(c.Key) != nil }) {
			return &ledger.Result{Err: ledger.ErrIdempotencyMismatch}
		}
		return nil
	}
	if hasSubject(cmd.Ops) || !bytes.HasPrefix(cmd.RequestHash[:], first.Request[:]) {
		if err := e.compareEncrypted(ctx, cmd, first); err != nil {
			return &ledger.Result{Err: err}
		}
	}
	first.Replayed = true
	return &ledger.Result{Receipt: first.Receipt}
}

// dependsOnSubjects reports whether the subjects that cmd gets depend on those that its keys have.
func (e *encrypter) dependsOnSubjects(cmd *ledger.Command) bool {
	return canInherit(cmd.Ops) || e.findGuestPuts(cmd) != nil
}

// compareEncrypted returns ErrIdempotencyMismatch unless cmd has the request hash of first, a write
// with encrypted values. It sets first.Inherited.
func (e *encrypter) compareEncrypted(ctx context.Context, cmd *ledger.Command, first *ledger.Outcome) error {
	tenants, err := e.findFirstTenants(ctx, cmd, first)
	if err != nil {
		return err
	}
	names, err := subjectsOf([]*ledger.Command{cmd}, tenants)
	if err != nil {
		return err
	}
	keys, err := e.keys.Placeholders(ctx, names)
	if err != nil {
		return err
	}
	encrypted, _ := encryptCommand(cmd, keys)
	ops := slices.Clone(encrypted.Ops)
	for i := range ops {
		if !ops[i].CanInherit() || cmd.CannotInherit {
			continue
		}
		stored, err := e.ledger.Peek(ops[i].Key, ledger.Selector{Kind: ledger.BySeq, Seq: first.FirstSeq + uint64(i)})
		if errors.Is(err, ledger.ErrVersionNotFound) {
			return ledger.ErrIdempotencyMismatch
		} else if err != nil {
			return err
		}
		if envelope, ok := erasure.ParseEnvelope(stored.ContentType); ok {
			envelope.ContentType = ops[i].ContentType
			ops[i].ContentType, first.Inherited = envelope.Encode(), true
		}
	}
	if hash := hashEncrypted(ops, cmd.Checks); !bytes.HasPrefix(hash[:], first.Request[:]) {
		return ledger.ErrIdempotencyMismatch
	}
	return nil
}

// settleRetry completes the result of cmd, if that is about an earlier use of its idempotency key.
func (e *encrypter) settleRetry(ctx context.Context, cmd *ledger.Command, r ledger.Result) ledger.Result {
	// This member may have chosen the subjects before it applied the first attempt.
	if errors.Is(r.Err, ledger.ErrIdempotencyMismatch) && e.keys != nil && cmd.IdempotencyKey != "" && e.dependsOnSubjects(cmd) {
		if err := e.barrier(ctx); err != nil {
			return ledger.Result{Err: err}
		}
		r = *cmp.Or(e.resolveRetry(ctx, cmd), new(r))
	}
	if err := e.checkReplay(ctx, cmd, &r.Receipt); err != nil {
		return ledger.Result{Err: err}
	}
	return r
}

// findOutcome returns the write that has used an idempotency key, or nil. It ignores errors,
// because the lookups that precede a proposal report them.
func (e *encrypter) findOutcome(key string) *ledger.Outcome {
	if key == "" {
		return nil
	}
	first, _ := e.ledger.FindOutcome(key)
	return first
}

// checkReplay returns ErrIdempotencyMismatch if r replays an earlier request whose values with a
// subject differ from those in cmd. The request hash cannot reveal such a difference, because it
// does not cover the plaintext. An erased value matches any value.
func (e *encrypter) checkReplay(ctx context.Context, cmd *ledger.Command, r *ledger.Receipt) error {
	if !r.Replayed || !r.Inherited && !hasSubject(cmd.Ops) {
		return nil
	}
	if err := e.barrier(ctx); err != nil {
		return err
	}
	reader := e.keys.NewReader(true)
	for i := range cmd.Ops {
		op := &cmd.Ops[i]
		if op.Subject == "" && !(r.Inherited && op.CanInherit()) {
			continue
		}
		first, err := e.ledger.Get(op.Key, ledger.Selector{Kind: ledger.BySeq, Seq: r.FirstSeq + uint64(i)})
		if err != nil {
			return err
		}
		envelope, ok := erasure.ParseEnvelope(first.ContentType)
		if !ok && op.Subject == "" {
			continue // the request hash covers this value
		} else if !ok {
			return ledger.ErrIdempotencyMismatch
		}
		switch plain, err := reader.Decrypt(ctx, first.Key, &envelope, first.Value); {
		case errors.Is(err, subject.ErrErased):
		case err != nil:
			return err
		case !bytes.Equal(plain.Value, op.Value):
			return ledger.ErrIdempotencyMismatch
		}
	}
	return nil
}
