package client

import (
	"context"
	"errors"
	"strings"
)

// proveClaim fetches the proof of a claim and verifies everything except its age. On success the
// entry is part of the pinned history, and signed if the client has verifier keys.
func (c *Client) proveClaim(ctx context.Context, claim Claim, consistency Consistency) (*Evidence, error) {
	p, err := c.fetchProof(ctx, claim.Key, claim.Seq, consistency)
	if err != nil {
		return nil, err
	}
	e, err := p.Check(claim)
	if err != nil {
		return e, err
	}
	return e, c.acceptEvidence(ctx, e)
}

// acceptEvidence verifies and accepts the checkpoint of an internally valid proof.
func (c *Client) acceptEvidence(ctx context.Context, e *Evidence) error {
	earlier := c.Pin()
	_, err := c.Accept(ctx, e.proof.Ledger.Checkpoint)
	if errors.As(err, new(*UnwitnessedError)) {
		err = c.proveCosigned(ctx, e, err)
	}
	note := e.proof.Ledger.Checkpoint
	var unsigned *UnsignedError
	switch {
	case errors.As(err, &unsigned) && len(unsigned.By) == 0:
		if err := c.coverUnsigned(ctx, e, unsigned); err != nil {
			return err
		}
		e.addStep("signature", "none on this checkpoint, but the signed checkpoint of %d entries also covers the entry", e.Checkpoint.Size)
	case err != nil:
		return err
	case c.verifiesReads():
		e.addStep("signature", "by %s", strings.Join(trustedOf(note, c.verifiersOf(e.Checkpoint.Origin)), ", "))
	}
	if c.verifiesReads() {
		e.markSigned()
	}
	if c.verifiesReads() && c.currentPolicy() != nil {
		e.addStep("policy", "the checkpoint meets it")
	}
	if e.Pinned = earlier.Origin != ""; e.Pinned {
		e.addStep("history", "consistent with the pinned checkpoint of %d entries, root %s", earlier.Size, earlier.Root)
	} else {
		e.addStep("history", "no earlier checkpoint is known")
	}
	c.records.rememberTime(&e.Record)
	return nil
}

// coverUnsigned finds a signed checkpoint that covers an entry whose proof has an unsigned
// checkpoint. Such proofs are issued while no node can sign. One checkpoint is a prefix of the
// other, so an entry below both sizes has the same position in both.
func (c *Client) coverUnsigned(ctx context.Context, e *Evidence, unsigned *UnsignedError) error {
	signed := c.history.newestSigned()
	if signed.Size <= e.Record.Seq {
		s, err := c.Checkpoint(ctx)
		if err != nil {
			unsigned.Err, unsigned.isInconclusive = err, IsCode(err, CodeNoSigner)
			return unsigned
		}
		signed = s.Checkpoint
	}
	if signed.Size <= e.Record.Seq {
		return unsigned
	}
	e.Checkpoint.Origin = signed.Origin // Unsigned checkpoints of a restored ledger name its first origin.
	if err := c.checkConsistent(ctx, signed, e.Checkpoint); err != nil {
		return err
	}
	e.Checkpoint = signed
	return nil
}
