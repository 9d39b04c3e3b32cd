package client

import (
	"context"
	"fmt"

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
// With Options.Verifiers, it also proves that the version is the newest, unless o.Seq is set, or
// InclusionOnly in o or in Options. "Not found" is proven as in Get.
//
// The record of an erased value is still proven, and Evidence.Erased is set. An expected value can
// then no longer be checked, so passing one results in an *Error with CodeErased.
func (c *Client) Verify(ctx context.Context, key string, o VerifyOptions) (*Evidence, error) {
	var sel Selector
	if o.Seq != nil {
		sel = AtSeq(*o.Seq)
	}
	return readReached(ctx, c, sel, Consistency{}, func() (*Evidence, error) { return c.verifySelected(ctx, key, sel, o) })
}

// verifySelected implements Verify. sel is the selector of o.Seq.
func (c *Client) verifySelected(ctx context.Context, key string, sel Selector, o VerifyOptions) (*Evidence, error) {
	e, err := c.verifyIncluded(ctx, key, o)
	if !c.verifiesReads() || (err != nil && !isNotFound(err)) {
		return e, err
	}

	// So far the server has chosen the version, or has only claimed that there is none. It could
	// be hiding a later write, so the version that the options select needs a proof of its own.
	via := c.direct()
	plan := c.chooser.plan(via, readKey, sel.point()).allowingInclusion(o.InclusionOnly)
	if err == nil && plan.settlesForInclusion() {
		// The version is exact, or the caller has asked for no more than inclusion. Inclusion
		// cannot prove "not found", so that response still needs the proof below.
		return e, nil
	}

	s, proofErr := c.versions.proveSelected(ctx, via, key, sel, Consistency{})
	switch {
	case proofErr != nil:
		return e, proofErr
	case s.record == nil && e != nil:
		// An absence contradicts the entry that the server has just proven.
		return e, invalidProof("segment", "the proof of the newest version omits entry %d", e.Record.Seq)
	case s.record == nil:
		return nil, c.absenceError(sel, nil, s.proven)
	case err != nil || e.Record.Seq < s.record.Seq:
		// This is no lie, because the key may have been written between the two requests.
		o.Seq = &s.record.Seq
		if e, err = c.verifyIncluded(ctx, key, o); err != nil {
			return e, proofRequestError("proving the newest version", err)
		}
	}

	// Both proofs must show one entry. Otherwise the evidence would call a version the newest
	// because of a proof of an older one.
	if e.Leaf != s.record.LeafHash() {
		return e, invalidProof("segment", "the proof of the newest version omits entry %d", e.Record.Seq)
	}

	// A version that was selected by its seq may have been superseded.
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
	via := c.direct()
	p, err := via.fetchProof(ctx, key, o.Seq, Consistency{})
	if err != nil {
		return nil, err
	}

	// Check the record first, because it determines whether there is a value to read.
	claim := Claim{Key: key, Seq: o.Seq, Value: o.Value, HasValue: o.HasValue}
	if r, _ := tlog.ParseRecord(p.Record); verify.IsEncrypted(&r) {
		claim.HasValue = false // until a read has supplied the salt
	}
	e, err := p.Check(claim)
	if err != nil {
		return e, err
	}

	// The read names the proven seq, so that a concurrent write cannot look like a forged value.
	read := &Value{}
	wantsValueChecked := o.HasValue || !o.NoValue
	if wantsValueChecked && !claim.HasValue && e.Record.Op == tlog.OpPut {
		if read, err = via.readVersion(ctx, key, AtSeq(e.Record.Seq), valueOptions{}); err != nil {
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

	// Anyone can build a tree around a record. The proof counts only once its checkpoint is accepted.
	if err := c.inclusion.acceptEvidence(ctx, via, e); err != nil {
		return e, err
	}

	// An erasure needs its own proof, or a server could withhold any value by calling it erased. A
	// subject id must match the record, or a server could attribute the value to another person.
	if read.Erased || read.SubjectID != "" {
		if read.Expired, err = c.values.checkContent(ctx, via, read.toContent(), &e.Record); err != nil {
			return e, err
		}
	}
	if read.Erased {
		recorded := "the erasure"
		if read.Expired {
			recorded = "the expiry of the older values"
		}
		e.addStep("erased", "the ledger records %s of subject %s", recorded, read.SubjectID)
		e.Erased = true
		e.Expired = read.Expired
		if o.HasValue {
			return e, c.erasedError(valueOf(&e.Record, read.toContent(), e.Proven))
		}
	}

	// An old checkpoint could hide a later version. An exact version never changes, so the age of
	// its checkpoint does not matter.
	if o.Seq != nil {
		return e, nil
	}
	return e, c.age.checkAge(ctx, via, e.Checkpoint)
}
