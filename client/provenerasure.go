package client

import (
	"context"
	"fmt"
	"net/http"
	"sync"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxProvenErasures limits the subjects whose receipts a client remembers.
const maxProvenErasures = 1 << 14

// provenErasures remembers the receipts that are consistent with the pin.
type provenErasures struct {
	mu      sync.Mutex
	era     uint64 // of the history in which they were accepted
	through map[erasure.SubjectID]uint32
}

func (p *provenErasures) covers(key erasure.KeyID, era uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.era == era && key.Generation <= p.through[key.Subject]
}

func (p *provenErasures) add(id erasure.SubjectID, through uint32, era uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.through == nil || p.era != era || len(p.through) >= maxProvenErasures {
		p.era, p.through = era, make(map[erasure.SubjectID]uint32)
	}
	p.through[id] = through
}

// checkContent verifies what a response claims about the value of a proven record.
func (c *Client) checkContent(ctx context.Context, claimed content, r *tlog.Record) error {
	if err := convertError(claimed.Check(r)); err != nil || !claimed.Erased {
		return err
	}
	envelope, _, _ := verify.EnvelopeOf(r)
	_, era := c.history.currentPin()
	if c.erasures.covers(envelope.Key, era) {
		return nil
	}
	// A node that serves stale reads may lag behind the node that reported the value as erased.
	receipt, err := c.fetchErasureReceipt((*localRead)(nil).attachTo(ctx), claimed.SubjectID)
	switch {
	case IsCode(err, CodeSubjectNotFound, CodeNoRoute):
		return invalidProof("status", "the server calls entry %d erased, but has no receipt: %v", r.Seq, err)
	case err != nil:
		return proofRequestError("proving the erasure", err)
	}
	c.erasures.add(envelope.Key.Subject, receipt.ErasedThrough, era)
	return receipt.checkCovers(r)
}

// ErasureReceipt returns a receipt for the newest erasure of the subject with the given id. If the
// subject has never been erased, it returns an *Error with CodeSubjectNotFound, which is not
// proven.
//
// It verifies the receipt, and accepts its checkpoint as Verify does. Without Options.Verifiers, it
// verifies the receipt with the key that the receipt names.
func (c *Client) ErasureReceipt(ctx context.Context, subjectID string) (*ErasureReceipt, error) {
	r, err := c.fetchErasureReceipt(ctx, subjectID)
	if err == nil {
		c.embedKeyChain(ctx, &r.Checkpoint, &r.document)
	}
	return r, err
}

func (c *Client) fetchErasureReceipt(ctx context.Context, subjectID string) (*ErasureReceipt, error) {
	id, err := erasure.ParseSubjectID(subjectID)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/v1/proof/erasure/" + id.String(), limit: maxProofBytes})
	if err != nil {
		return nil, err
	}
	return c.acceptErasureReceipt(ctx, a.body, id.String())
}

// acceptErasureReceipt verifies the receipt for a subject, and accepts its checkpoint.
func (c *Client) acceptErasureReceipt(ctx context.Context, data []byte, subjectID string) (*ErasureReceipt, error) {
	r, err := checkErasureReceipt(data)
	if err != nil {
		return nil, err
	}
	if r.SubjectID != subjectID {
		return nil, invalidProof("status", "the receipt is for subject %s, want %s", r.SubjectID, subjectID)
	}
	if _, err := c.acceptCosigned(ctx, r.Checkpoint.Note); err != nil {
		return nil, err
	}
	if c.verifiesReads() {
		if r.VerifierKey, err = trustedSigner(r.Checkpoint, r.VerifierKey, c.verifiersOf(r.Checkpoint.Origin)); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// erasedError returns the error for a read of an erased value.
func (d *dispatcher) erasedError(v *Value) error {
	return &Error{Endpoint: d.describe(), Status: http.StatusGone, Code: CodeErased, Seq: v.Seq, HasSeq: true,
		SubjectID: v.SubjectID, Proven: v.Proven, Detail: fmt.Sprintf("the value of entry %d was erased", v.Seq)}
}

// missingKeyError returns the error for a read of a value whose key is missing.
func (d *dispatcher) missingKeyError(seq uint64, subjectID string, isLost bool) error {
	code := CodeSubjectKeyMissing
	if isLost {
		code = CodeSubjectKeyLost
	}
	return &Error{Endpoint: d.describe(), Status: http.StatusInternalServerError, Code: code, Seq: seq, HasSeq: true,
		SubjectID: subjectID, Detail: fmt.Sprintf("the key store lacks the key of entry %d", seq)}
}
