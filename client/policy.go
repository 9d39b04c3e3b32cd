package client

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Policy is a requirement that a checkpoint must meet in addition to the ledger's signature.
// *witness.Policy implements it by requiring cosignatures from witnesses, which ensure that all
// clients see one history.
type Policy interface {
	// Open parses a checkpoint signed by one of the verifier keys, and fails unless it meets the
	// policy.
	Open(note string, verifiers ...string) (sign.Signed, error)
}

// An UnwitnessedError indicates that a checkpoint does not meet Options.Policy.
type UnwitnessedError struct {
	Checkpoint tlog.Checkpoint
	Err        error

	isInconclusive bool // the witnesses may still cosign
}

func (e *UnwitnessedError) Error() string {
	return fmt.Sprintf("the checkpoint of %d entries does not meet the policy: %v", e.Checkpoint.Size, e.Err)
}

func (e *UnwitnessedError) Unwrap() error { return e.Err }

// Is reports whether target is ErrInconclusive, and an honest ledger can have caused e.
func (e *UnwitnessedError) Is(target error) bool {
	return target == ErrInconclusive && e.isInconclusive
}

// SetPolicy replaces Options.Policy.
func (c *Client) SetPolicy(p Policy) {
	c.signersMu.Lock()
	c.policy = p
	c.signersMu.Unlock()
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	c.history.startEra()
}

func (t *trustedKeys) currentPolicy() Policy {
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	return t.policy
}

// checkPolicy checks a checkpoint, already known to be signed by a trusted key, against the policy.
func (t *trustedKeys) checkPolicy(note string, seen tlog.Checkpoint) error {
	policy := t.currentPolicy()
	if policy == nil {
		return nil
	}
	if _, err := policy.Open(note, t.verifiersOf(seen.Origin)...); err != nil {
		return &UnwitnessedError{Checkpoint: seen, Err: err, isInconclusive: !errors.Is(err, sign.ErrUnsigned)}
	}
	return nil
}

// CheckPolicy checks the checkpoint of a portable proof against a policy.
func (e *Evidence) CheckPolicy(p Policy, verifiers ...string) error {
	if e.proof == nil {
		return errNothingProven
	}
	note := e.proof.Ledger.Checkpoint
	if _, err := p.Open(note, trust.FollowChain(note, verifiers)...); err != nil {
		return &UnwitnessedError{Checkpoint: e.Checkpoint, Err: err}
	}
	e.addStep("policy", "the checkpoint meets it")
	return nil
}
