package client

import (
	"fmt"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// Policy is what a signed checkpoint has to meet beside the ledger's signature. *witness.Policy is one: witnesses have cosigned it, who
// see to it that the ledger shows everybody one history.
type Policy interface {
	// Open reads a checkpoint that one of the keys has signed, and fails unless it meets the policy.
	Open(note string, verifiers ...string) (sign.Signed, error)
}

// UnwitnessedError says that a checkpoint does not meet the policy (Options.Policy).
type UnwitnessedError struct {
	Checkpoint tlog.Checkpoint
	Err        error
}

func (e *UnwitnessedError) Error() string {
	return fmt.Sprintf("the checkpoint of %d entries does not meet the policy: %v", e.Checkpoint.Size, e.Err)
}

func (e *UnwitnessedError) Unwrap() error { return e.Err }

// SetPolicy replaces Options.Policy.
func (c *Client) SetPolicy(p Policy) {
	c.signersMu.Lock()
	c.policy = p
	c.signersMu.Unlock()
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	c.history.forget()
}

func (c *Client) currentPolicy() Policy {
	c.signersMu.Lock()
	defer c.signersMu.Unlock()
	return c.policy
}

// checkPolicy checks a checkpoint that a trusted key has signed.
func (c *Client) checkPolicy(note string, seen tlog.Checkpoint) error {
	policy := c.currentPolicy()
	if policy == nil {
		return nil
	}
	if _, err := policy.Open(note, c.verifiersOf(seen.Origin)...); err != nil {
		return &UnwitnessedError{Checkpoint: seen, Err: err}
	}
	return nil
}

// CheckPolicy checks the checkpoint of a portable proof against a policy.
func (e *Evidence) CheckPolicy(p Policy, verifiers ...string) error {
	if e.proof == nil {
		return errNothingProven
	}
	if _, err := p.Open(e.proof.Ledger.Checkpoint, verifiers...); err != nil {
		return &UnwitnessedError{Checkpoint: e.Checkpoint, Err: err}
	}
	e.passed("policy", "the checkpoint meets it")
	return nil
}
