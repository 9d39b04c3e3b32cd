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

// acceptCosigned is like accept, for a checkpoint that may be too recent to be cosigned. If the
// checkpoint does not meet the policy, it must be a prefix of a published checkpoint that meets the
// policy. In that case acceptCosigned returns the published checkpoint.
func (ca *checkpointAcceptor) acceptCosigned(ctx context.Context, via sender, note string) (tlog.Checkpoint, error) {
	from := ca.endpoints.preferred.Load()
	seen, err := ca.accept(ctx, via, note)
	if !errors.As(err, new(*UnwitnessedError)) {
		return seen, err
	}
	unmet := err
	if err := ca.awaitPublished(ctx, via, seen.Size, unmet); err != nil {
		ca.noteDistrust(via, from, seen, err)
		return seen, err
	}
	cosigned := ca.history.newestSigned()
	if cosigned.Size < seen.Size { // The caller replaced the pin concurrently.
		return seen, unmet
	}
	return cosigned, ca.withNotes(ca.checkConsistent(ctx, via, cosigned, seen), note)
}

// awaitPublished waits until the published checkpoint has at least size entries, and returns the
// result of verifying it. It returns unmet on timeout.
func (ca *checkpointAcceptor) awaitPublished(ctx context.Context, via sender, size uint64, unmet error) error {
	for range cosignWait / cosignPoll {
		published, err := ca.fetchPublished(ctx, via)
		if published.Note != "" && published.Size >= size {
			return err
		}
		// The ledger may have published nothing yet, or only an earlier checkpoint that lacks cosignatures.
		canWait := err == nil || IsCode(err, CodeNoRoute) || errors.As(err, new(*UnwitnessedError))
		if !canWait {
			return err
		}
		if err := via.d.opts.Sleep(ctx, cosignPoll); err != nil {
			return err
		}
	}
	return unmet
}
