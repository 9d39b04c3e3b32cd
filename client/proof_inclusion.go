package client

import (
	"context"
	"errors"
	"net/http"
	"strings"
)

// An inclusionProver proves that single entries are in the ledger.
type inclusionProver struct {
	checkpoints *checkpointAcceptor
	records     *recordReader // remembers the times of proven entries
}

// FetchProof fetches and parses the proof of the key's newest version, or of the version at seq. It
// does not verify the proof.
func (c *Client) FetchProof(ctx context.Context, key string, seq *uint64) (*Proof, error) {
	return c.direct().fetchProof(ctx, key, seq, Consistency{})
}

func (via sender) fetchProof(ctx context.Context, key string, seq *uint64, consistency Consistency) (*Proof, error) {
	var q query
	if seq != nil {
		q.addUint("seq", *seq)
	}
	consistency.addTo(&q)
	a, err := via.do(ctx, &call{
		method: http.MethodGet,
		target: keyPath("/verify/", key) + q.String(),
		limit:  maxProofBytes,
		// Another proof may have named that version.
		isCompared: seq != nil,
	})
	if err != nil {
		return nil, err
	}
	p, err := ParseProof(a.body)
	if err != nil {
		return nil, err
	}
	return p, nil
}

// proveClaim fetches the proof of a claim and verifies everything except its age. On success the
// entry is part of the pinned history, and signed if the client has verifier keys.
func (ip *inclusionProver) proveClaim(
	ctx context.Context, via sender, claim Claim, consistency Consistency,
) (*Evidence, error) {
	if claim.Seq != nil { // Another server may have named it.
		via = via.withMinEntries(max(via.minEntries, *claim.Seq+1))
	}
	p, err := via.fetchProof(ctx, claim.Key, claim.Seq, consistency)
	if err != nil {
		return nil, err
	}
	e, err := p.Check(claim)
	if err != nil {
		return e, err
	}
	return e, ip.acceptEvidence(ctx, via, e)
}

// acceptEvidence verifies and accepts the checkpoint of an internally valid proof, and adds those checks
// to the evidence's steps.
func (ip *inclusionProver) acceptEvidence(ctx context.Context, via sender, e *Evidence) error {
	earlier := ip.checkpoints.history.pinned()
	isCovered, err := ip.acceptCheckpointOf(ctx, via, e)
	if err != nil {
		return err
	}
	switch {
	case isCovered:
		e.addStep("signature", "none on this checkpoint, but the signed checkpoint of %d entries also covers the entry", e.Checkpoint.Size)
	case ip.checkpoints.verifiesReads():
		signers := trustedOf(e.proof.Ledger.Checkpoint, ip.checkpoints.verifiersOf(e.Checkpoint.Origin))
		e.addStep("signature", "by %s", strings.Join(signers, ", "))
	}
	if ip.checkpoints.verifiesReads() && ip.checkpoints.currentPolicy() != nil {
		e.addStep("policy", "the checkpoint meets it")
	}
	e.Pinned = earlier.Origin != ""
	if e.Pinned {
		e.addStep("history", "consistent with the pinned checkpoint of %d entries, root %s", earlier.Size, earlier.Root)
	} else {
		e.addStep("history", "no earlier checkpoint is known")
	}
	return nil
}

// acceptCheckpointOf makes the checks of acceptEvidence without describing them. isCovered indicates that
// the proof's checkpoint is unsigned, but a signed one covers the entry too.
func (ip *inclusionProver) acceptCheckpointOf(ctx context.Context, via sender, e *Evidence) (isCovered bool, _ error) {
	_, err := ip.checkpoints.accept(ctx, via, e.proof.Ledger.Checkpoint)
	if errors.Is(err, errRetiredSigner) {
		err = ip.proveAgain(ctx, via, e)
	}
	if errors.As(err, new(*UnwitnessedError)) {
		err = ip.proveCosigned(ctx, via, e, err)
	}
	if unsigned, ok := errors.AsType[*UnsignedError](err); ok && len(unsigned.By) == 0 {
		isCovered = true
		err = ip.coverUnsigned(ctx, via, e, unsigned)
	}
	if err != nil {
		return false, err
	}
	if ip.checkpoints.verifiesReads() {
		e.markSigned()
	}
	ip.records.rememberTime(&e.Record)
	return isCovered, nil
}

// coverUnsigned finds a signed checkpoint that covers an entry whose proof has an unsigned
// checkpoint. Such proofs are issued while no node can sign. One checkpoint is a prefix of the
// other, so an entry below both sizes has the same position in both.
func (ip *inclusionProver) coverUnsigned(ctx context.Context, via sender, e *Evidence, unsigned *UnsignedError) error {
	signed := ip.checkpoints.history.newestSigned()
	if signed.Size <= e.Record.Seq {
		s, err := ip.checkpoints.fetchPublished(ctx, via)
		if errors.As(err, new(*ProtocolError)) {
			return err // A gateway's page does not show that the ledger has no signed checkpoint.
		}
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
	if err := ip.checkpoints.checkConsistent(ctx, via, signed, e.Checkpoint); err != nil {
		return err
	}
	e.Checkpoint = signed
	return nil
}

// proveCosigned proves an entry again under the published checkpoint. It is called if the
// checkpoint in e does not meet the policy. That is normal for a new entry, which the ledger proves
// before its witnesses have responded. If no checkpoint is published in time, it returns unmet, the
// policy's error.
func (ip *inclusionProver) proveCosigned(ctx context.Context, via sender, e *Evidence, unmet error) error {
	if err := ip.checkpoints.awaitPublished(ctx, via, e.Record.Seq+1, unmet); err != nil {
		return err
	}
	return ip.proveAgain(ctx, via, e)
}

// proveAgain replaces e with a new proof of the same entry, and accepts its checkpoint.
func (ip *inclusionProver) proveAgain(ctx context.Context, via sender, e *Evidence) error {
	seq := e.Record.Seq
	p, err := via.fetchProof(ctx, e.proof.Key, &seq, Consistency{})
	if err != nil {
		return err
	}
	again, err := p.Check(Claim{
		Key:      e.proof.Key,
		Seq:      &seq,
		Value:    e.Value,
		HasValue: e.ValueChecked,
		Subject:  e.Subject,
		Salt:     e.Salt,
	})
	if err != nil {
		return err
	}
	if again.Leaf != e.Leaf {
		// The caller has compared the first record with its claim, and only the second one is cosigned.
		return invalidProof("record", "two proofs of entry %d have different records", seq)
	}
	*e = *again
	_, err = ip.checkpoints.accept(ctx, via, p.Ledger.Checkpoint)
	return err
}
