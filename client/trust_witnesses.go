package client

import (
	"context"
	"errors"
	"fmt"
	"time"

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

const (
	// cosignWait limits the wait for a cosigned checkpoint. A ledger contacts its witnesses once
	// per second and by default waits 5 s for them.
	cosignWait = 10 * time.Second
	cosignPoll = 250 * time.Millisecond
)

// proveCosigned proves an entry again under the published checkpoint. It is called if the
// checkpoint in e does not meet the policy. That is normal for a new entry, which the ledger proves
// before its witnesses have responded. If no checkpoint is published in time, it returns unmet, the
// policy's error.
func (c *Client) proveCosigned(ctx context.Context, e *Evidence, unmet error) error {
	if err := c.awaitPublished(ctx, e.Record.Seq+1, unmet); err != nil {
		return err
	}
	return c.proveAgain(ctx, e)
}

// proveAgain replaces e with a new proof of the same entry, and accepts its checkpoint.
func (c *Client) proveAgain(ctx context.Context, e *Evidence) error {
	seq := e.Record.Seq
	p, err := c.FetchProof(ctx, e.proof.Key, &seq)
	if err != nil {
		return err
	}
	again, err := p.Check(Claim{Key: e.proof.Key, Seq: &seq, Value: e.Value, HasValue: e.ValueChecked, Subject: e.Subject, Salt: e.Salt})
	if err != nil {
		return err
	}
	if again.Leaf != e.Leaf {
		return invalidProof("record", "two proofs of entry %d have different records", seq)
	}
	*e = *again
	_, err = c.Accept(ctx, p.Ledger.Checkpoint)
	return err
}

// acceptCosigned is like Accept, for a checkpoint that may be too recent to be cosigned. If the
// checkpoint does not meet the policy, it must be a prefix of a published checkpoint that meets the
// policy. In that case acceptCosigned returns the published checkpoint.
func (c *Client) acceptCosigned(ctx context.Context, note string) (tlog.Checkpoint, error) {
	seen, err := c.Accept(ctx, note)
	if !errors.As(err, new(*UnwitnessedError)) {
		return seen, err
	}
	if err := c.awaitPublished(ctx, seen.Size, err); err != nil {
		return seen, err
	}
	cosigned := c.history.newestSigned()
	if cosigned.Size < seen.Size { // The caller replaced the pin concurrently.
		return seen, err
	}
	return cosigned, c.withNotes(c.checkConsistent(ctx, cosigned, seen), note)
}

// awaitPublished waits until the published checkpoint has at least size entries, and returns the
// result of verifying it. It returns unmet on timeout.
func (c *Client) awaitPublished(ctx context.Context, size uint64, unmet error) error {
	for range cosignWait / cosignPoll {
		s, err := c.Checkpoint(ctx)
		if (s.Note != "" && s.Size >= size) || (err != nil && !IsCode(err, CodeNoRoute) && !errors.As(err, new(*UnwitnessedError))) {
			return err
		}
		if err := c.opts.Sleep(ctx, cosignPoll); err != nil {
			return err
		}
	}
	return unmet
}
