package client

import (
	"context"
	"errors"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
)

// prove fetches the proof of a claim and checks all of it but its age. What it shows is of the pinned history then, and signed where keys
// are trusted.
func (c *Client) prove(ctx context.Context, claim Claim, consistency Consistency) (*Evidence, error) {
	p, err := c.fetchProof(ctx, claim.Key, claim.Seq, consistency)
	if err != nil {
		return nil, err
	}
	e, err := p.Check(claim)
	if err != nil {
		return e, err
	}
	return e, c.settle(ctx, e)
}

// settle checks the checkpoint of a proof that holds by itself.
func (c *Client) settle(ctx context.Context, e *Evidence) error {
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
		e.passed("signature", "none of this checkpoint; the entry is in the signed one of %d entries, too", e.Checkpoint.Size)
	case err != nil:
		return err
	case c.checks():
		e.passed("signature", "by %s", strings.Join(trustedOf(note, c.verifiersOf(e.Checkpoint.Origin)), ", "))
	}
	if c.checks() {
		e.markSigned()
	}
	if c.checks() && c.currentPolicy() != nil {
		e.passed("policy", "the checkpoint meets it")
	}
	if e.Pinned = earlier.Origin != ""; e.Pinned {
		e.passed("history", "of one history with the pinned checkpoint of %d entries, root %s", earlier.Size, earlier.Root)
	} else {
		e.passed("history", "no earlier checkpoint is known; this one is trusted from now on")
	}
	c.history.date(&e.Record, c.inTime(dated{time: e.Record.Time}))
	return nil
}

// coverUnsigned finds a signed checkpoint for an entry whose proof has an unsigned one, as proofs do while nobody is there who can sign.
// One of the two is a prefix of the other, so an entry below both sizes is in both, at the same place.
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
	e.Checkpoint.Origin = signed.Origin // a ledger that was restored has its first origin in what it does not sign
	if err := c.consistent(ctx, signed, e.Checkpoint); err != nil {
		return err
	}
	e.Checkpoint = signed
	return nil
}

// anyBytes is the content type with which a version is read that has none.
const anyBytes = "application/octet-stream"

// getProven is Get where reads are checked.
func (c *Client) getProven(ctx context.Context, key string, o GetOptions) (*Value, error) {
	ctx, err := c.within(ctx, o.Consistency)
	if err != nil {
		return nil, err
	}
	if read := localOf(ctx); read != nil && o.Version.name == "" {
		return c.getNewest(ctx, key, read)
	}
	v, err := c.get(ctx, key, o)
	if isNotFound(err) {
		var seq uint64
		if seq, err = c.checkNotFound(ctx, key, o, err); err != nil {
			return nil, err
		}
		o = GetOptions{Version: AtSeq(seq)}
		if v, err = c.get(ctx, key, o); isNotFound(err) {
			return nil, refuse("value", "entry %d is proven to be a put of the key: %v", seq, err)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := c.checkVersion(ctx, key, o, v); err != nil {
		return nil, unproven("the proof of the version that was read", err)
	}
	return v, nil
}

// checkVersion has a version proven that was read, and fills in its principal.
func (c *Client) checkVersion(ctx context.Context, key string, o GetOptions, v *Value) error {
	e, err := c.prove(ctx, Claim{Key: key, Seq: &v.Seq, Value: v.Data, HasValue: true}, o.Consistency)
	if err != nil {
		return err
	}
	r := &e.Record
	if err := v.agrees(r); err != nil {
		return err
	}
	if !o.Version.allows(r) {
		return refuse("record", "entry %d of %s is not the version that was asked for", r.Seq, v.Time.Format(timeLayout))
	}
	if !o.Version.exact() {
		if err := c.fresh(ctx, e.Checkpoint); err != nil {
			return err
		}
	}
	v.Principal = r.Principal
	return nil
}

// agrees compares what an answer says of a version with its proven record.
func (v *Value) agrees(r *tlog.Record) error {
	switch {
	case r.Time != v.Time.UnixMicro():
		return refuse("record", "its time is %d µs, the answer says %d", r.Time, v.Time.UnixMicro())
	case r.ContentType != v.ContentType && (r.ContentType != "" || v.ContentType != anyBytes):
		return refuse("record", "its content type is %q, the answer says %q", r.ContentType, v.ContentType)
	}
	return nil
}

// writeProven is write for one whose receipt is to have a proof. Where keys are trusted, one that does not hold leaves open what the write
// has done: nobody but the server says that it was applied.
func (c *Client) writeProven(ctx context.Context, r *call, claim Claim) (Receipt, error) {
	r.target += "?wait=checkpoint"
	out, err := c.write(ctx, r)
	if err != nil || out.Proof == "" || !c.checks() {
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
			err = c.settle(ctx, e)
		}
		if err == nil && e.proof != p { // a cosigned proof has replaced the receipt's
			out.Proof, err = e.Portable()
		}
	}
	if err != nil {
		return Receipt{}, &OutcomeUnknownError{IdempotencyKey: r.key, Err: err}
	}
	return out, nil
}

// checkReceipt compares a receipt with the record of its proof. The claim of a delete is the one without a value.
func checkReceipt(out *Receipt, e *Evidence, claim Claim) error {
	r := &e.Record
	if !claim.HasValue && r.Op != tlog.OpDelete {
		return refuse("record", "entry %d is no delete", r.Seq)
	}
	if out.LeafHash != e.Leaf || out.Time.UnixMicro() != r.Time || out.Size != r.ValueSize || out.Principal != r.Principal {
		return refuse("record", "the receipt is not what the record of entry %d says", r.Seq)
	}
	return nil
}
