package node

import (
	"bytes"
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// resolveRetry returns the result that applying cmd would have, if cmd has a subject and one of its
// idempotency keys is in use. Otherwise it returns nil. Such a retry must not be encrypted. If the
// subject was erased after the first attempt, encrypting the retry would create a new key with the
// subject's name, and would put the erased value in the log under that key.
func (e *encrypter) resolveRetry(ctx context.Context, cmd *ledger.Command) *ledger.Result {
	if e.keys == nil || !e.ledger.Erasure().HasStatuses() || !hasSubject(cmd.Ops) {
		return nil
	}
	mismatch := ledger.Result{Err: ledger.ErrIdempotencyMismatch}
	for _, c := range cmd.Claims {
		if e.findOutcome(c.Key) != nil {
			return new(mismatch)
		}
	}
	first := e.findOutcome(cmd.IdempotencyKey)
	if first == nil {
		return nil
	}
	names, err := subjectsOf([]*ledger.Command{cmd})
	if err != nil {
		return &ledger.Result{Err: err}
	}
	keys, err := e.keys.Placeholders(ctx, names)
	if err != nil {
		return &ledger.Result{Err: err}
	}
	if hashed, _ := encryptCommand(cmd, keys); !bytes.HasPrefix(hashed.RequestHash[:], first.Request[:]) {
		return new(mismatch)
	}
	first.Replayed = true
	return &ledger.Result{Receipt: first.Receipt}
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
	if !r.Replayed || !hasSubject(cmd.Ops) {
		return nil
	}
	if err := e.barrier(ctx); err != nil {
		return err
	}
	reader := e.keys.NewReader(true)
	for i := range cmd.Ops {
		op := &cmd.Ops[i]
		if op.Subject == "" {
			continue
		}
		first, err := e.ledger.Get(op.Key, ledger.Selector{Kind: ledger.BySeq, Seq: r.FirstSeq + uint64(i)})
		if err != nil {
			return err
		}
		envelope, ok := erasure.ParseEnvelope(first.ContentType)
		if !ok {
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
