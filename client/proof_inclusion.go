package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// VerifyOptions holds the optional parameters of [Client.Verify].
type VerifyOptions struct {
	Seq           *uint64 // the version to prove; nil means the newest
	Value         []byte  // the expected value, if HasValue is set
	HasValue      bool
	NoValue       bool // do not fetch and check the value; only its hash is proven
	InclusionOnly bool // like Options.InclusionOnly, for this call
}

// Verify fetches the proof of a version, verifies it locally, checks that its checkpoint is
// consistent with the pin, and pins the newer of the two. The package documentation describes what
// this proves. [Refused] reports true for verification errors. With an error, the returned
// Evidence, if not nil, lists the steps that passed and proves nothing.
//
// With Options.Verifiers, it also proves that the version is the newest, unless o.Seq is set. "Not
// found" is proven as in Get.
//
// The record of an erased value is still proven, and Evidence.Erased is set. An expected value can
// then no longer be checked, so passing one results in an *Error with CodeErased.
func (c *Client) Verify(ctx context.Context, key string, o VerifyOptions) (*Evidence, error) {
	e, err := c.verifyIncluded(ctx, key, o)
	if !c.verifiesReads() || (err != nil && !isNotFound(err)) || (err == nil && (o.Seq != nil || c.versions.wantsInclusion(ctx, o.InclusionOnly))) {
		return e, err
	}
	var sel Selector
	if o.Seq != nil {
		sel = AtSeq(*o.Seq)
	}
	s, proofErr := c.versions.proveSelected(ctx, key, sel, Consistency{}, false)
	switch {
	case proofErr != nil:
		return e, proofErr
	case s.record == nil && e != nil:
		return e, invalidProof("segment", "the proof of the newest version omits entry %d", e.Record.Seq)
	case s.record == nil:
		return nil, c.absenceError(sel, nil, s.proven)
	case err != nil || e.Record.Seq < s.record.Seq: // The key may have been written since.
		o.Seq = &s.record.Seq
		if e, err = c.verifyIncluded(ctx, key, o); err != nil {
			return e, proofRequestError("proving the newest version", err)
		}
	}
	if e.Leaf != s.record.LeafHash() {
		return e, invalidProof("segment", "the proof of the newest version omits entry %d", e.Record.Seq)
	}
	if !sel.isExact() {
		e.Proven = s.proven
		e.addStep("newest", "the key has no later version among the first %d entries", s.proven.AsOf)
		if s.proven.Signed {
			e.addStep("signed", "a member has signed that there is no later version; that is not proven")
		}
	}
	return e, nil
}

// verifyIncluded is like Verify, but lets the server select the version, and passes on its "not
// found".
func (c *Client) verifyIncluded(ctx context.Context, key string, o VerifyOptions) (*Evidence, error) {
	p, err := c.FetchProof(ctx, key, o.Seq)
	if err != nil {
		return nil, err
	}
	claim := Claim{Key: key, Seq: o.Seq, Value: o.Value, HasValue: o.HasValue}
	if r, _ := tlog.ParseRecord(p.Record); verify.IsEncrypted(&r) {
		claim.HasValue = false // until a read has supplied the salt
	}
	e, err := p.Check(claim)
	if err != nil {
		return e, err
	}
	read := &Value{}
	if !claim.HasValue && (o.HasValue || !o.NoValue) && e.Record.Op == tlog.OpPut {
		if read, err = c.versions.readVersion(ctx, key, GetOptions{Version: AtSeq(e.Record.Seq)}); err != nil {
			return e, fmt.Errorf("reading the value of entry %d: %w", e.Record.Seq, err)
		}
		claim.HasValue, claim.Subject, claim.Salt = !read.Erased, read.Subject, read.Salt
		if !o.HasValue {
			claim.Value = read.Data
		}
		// Repeat the checks in order, now including the value.
		if e, err = p.Check(claim); err != nil {
			return e, err
		}
	}
	if err := c.acceptEvidence(ctx, e); err != nil {
		return e, err
	}
	if read.Erased || read.SubjectID != "" {
		if err := c.checkContent(ctx, read.toContent(), &e.Record); err != nil {
			return e, err
		}
	}
	if read.Erased {
		e.addStep("erased", "the ledger records the erasure of subject %s", read.SubjectID)
		e.Erased = true
		if o.HasValue {
			return e, c.erasedError(valueOf(&e.Record, read.toContent(), e.Proven))
		}
	}
	if o.Seq != nil {
		return e, nil
	}
	return e, c.checkAge(ctx, e.Checkpoint)
}

// FetchProof fetches and parses the proof of the key's newest version, or of the version at seq. It
// does not verify the proof.
func (c *Client) FetchProof(ctx context.Context, key string, seq *uint64) (*Proof, error) {
	return c.fetchProof(ctx, key, seq, Consistency{})
}

func (c *Client) fetchProof(ctx context.Context, key string, seq *uint64, consistency Consistency) (*Proof, error) {
	var q query
	if seq != nil {
		q.addUint("seq", *seq)
	}
	consistency.addTo(&q)
	a, err := c.do(ctx, &call{method: http.MethodGet, target: keyPath("/verify/", key) + q.String(), limit: maxProofBytes})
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
	if errors.Is(err, errRetiredSigner) {
		err = c.proveAgain(ctx, e)
	}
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
	e.Pinned = earlier.Origin != ""
	if e.Pinned {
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
	if err := c.checkConsistent(ctx, signed, e.Checkpoint); err != nil {
		return err
	}
	e.Checkpoint = signed
	return nil
}
