package client

import (
	"context"
	"errors"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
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
		e.addStep("history", "no earlier checkpoint is known; this one is trusted from now on")
	}
	c.history.recordTime(&e.Record, c.isRecent(provenTime{time: e.Record.Time}))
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
			unsigned.Err = err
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

// anyBytes is the content type that the server reports for a version that was stored without one.
const anyBytes = "application/octet-stream"

// getProven implements Get for a client with verifier keys.
func (c *Client) getProven(ctx context.Context, key string, o GetOptions) (*Value, error) {
	ctx, err := c.startBoundedRead(ctx, o.Consistency)
	if err != nil {
		return nil, err
	}
	if read := localOf(ctx); read != nil && o.Version.name == "" {
		return c.getNewest(ctx, key, read)
	}
	v, err := c.getUnverified(ctx, key, o)
	if isNotFound(err) {
		var seq uint64
		if seq, err = c.checkNotFound(ctx, key, o, err); err != nil {
			return nil, err
		}
		o = GetOptions{Version: AtSeq(seq)}
		if v, err = c.getUnverified(ctx, key, o); isNotFound(err) {
			return nil, invalidProof("value", "entry %d is proven to be a put of the key: %v", seq, err)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := c.checkVersion(ctx, key, o, v); err != nil {
		return nil, proofRequestError("proving the version that was read", err)
	}
	return v, nil
}

// checkVersion proves a version that was read, and fills in its principal.
func (c *Client) checkVersion(ctx context.Context, key string, o GetOptions, v *Value) error {
	e, err := c.proveClaim(ctx, Claim{Key: key, Seq: &v.Seq, Value: v.Data, HasValue: true}, o.Consistency)
	if err != nil {
		return err
	}
	r := &e.Record
	if err := v.matchRecord(r); err != nil {
		return err
	}
	if !o.Version.canSelect(r) {
		return invalidProof("record", "entry %d of %s is not the requested version", r.Seq, v.Time.Format(timeLayout))
	}
	if !o.Version.isExact() {
		if err := c.checkAge(ctx, e.Checkpoint); err != nil {
			return err
		}
	}
	v.Principal = r.Principal
	return nil
}

// matchRecord compares the metadata in a response with the version's proven record.
func (v *Value) matchRecord(r *tlog.Record) error {
	switch {
	case r.Time != v.Time.UnixMicro():
		return invalidProof("record", "record has time %d µs, but the response has %d", r.Time, v.Time.UnixMicro())
	case r.ContentType != v.ContentType && (r.ContentType != "" || v.ContentType != anyBytes):
		return invalidProof("record", "record has content type %q, but the response has %q", r.ContentType, v.ContentType)
	}
	return nil
}

// writeProven sends a write whose receipt must carry a proof. If the client has verifier keys and
// the proof is invalid, the outcome is unknown, because only the server claims that the write was
// applied.
func (c *Client) writeProven(ctx context.Context, r *call, claim Claim) (Receipt, error) {
	r.target += "?wait=checkpoint"
	out, err := c.sendWrite(ctx, r)
	if err != nil || out.Proof == "" || !c.verifiesReads() {
		return out, err
	}
	claim.Seq = &out.Seq
	p, _, err := parsePortable(out.Proof)
	if err == nil {
		var e *Evidence
		if e, err = p.Check(claim); err == nil {
			err = checkReceipt(&out, e, claim)
		}
		if err == nil {
			err = c.acceptEvidence(ctx, e)
		}
		if err == nil && e.proof != p { // A cosigned proof replaced the receipt's.
			out.Proof, err = e.Portable()
		}
	}
	if err != nil {
		return Receipt{}, &OutcomeUnknownError{IdempotencyKey: r.key, Err: err}
	}
	return out, nil
}

// checkReceipt compares a receipt with the record in its proof. A claim without a value denotes a
// delete.
func checkReceipt(out *Receipt, e *Evidence, claim Claim) error {
	r := &e.Record
	if !claim.HasValue && r.Op != tlog.OpDelete {
		return invalidProof("record", "entry %d is not a delete", r.Seq)
	}
	if out.LeafHash != e.Leaf || out.Time.UnixMicro() != r.Time || out.Size != r.ValueSize || out.Principal != r.Principal {
		return invalidProof("record", "receipt does not match the record of entry %d", r.Seq)
	}
	return nil
}
