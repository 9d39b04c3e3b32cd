package httpapi

import (
	"errors"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
)

const receiptFormat = "scribe-erasure-receipt-v1"

// An erasureReceipt proves a subject's status. See docs/reference/format/erasure.md.
type erasureReceipt struct {
	Format      string            `json:"format"`
	SubjectID   erasure.SubjectID `json:"subject_id"`
	Subject     string            `json:"subject,omitempty"`
	Salt        []byte            `json:"salt,omitempty"` // ties Subject to SubjectID
	Status      string            `json:"status"`
	Proof       string            `json:"proof"`
	VerifierKey string            `json:"verifier_key"`
}

// proveErasure serves /v1/proof/erasure/<id>. The receipt reveals no client key, so only a
// tenant's access is restricted.
func (h subjectHandler) proveErasure(c *call) error {
	id, err := erasure.ParseSubjectID(c.req.rawKey)
	if err != nil {
		return badRequest(err.Error())
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if isVisible, err := newPrivacyService(c).CanSee(id); err != nil {
		return err
	} else if !isVisible {
		return noErasureRecorded()
	}
	receipt, err := h.buildReceipt(c, id)
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, receipt)
}

// buildReceipt returns the receipt for a subject's newest status.
func (h subjectHandler) buildReceipt(c *call, id erasure.SubjectID) (*erasureReceipt, error) {
	e, _, err := findErasure(h.backend.Reads, id)
	if err != nil {
		return nil, err
	}
	signed, err := c.read.awaitCheckpoint(e.Seq)
	if err != nil {
		return nil, err
	}
	r := &erasureReceipt{Format: receiptFormat, SubjectID: id, Status: string(e.Value)}
	if r.Proof, err = portableProof(h.backend.Proofs, e.Key, e.Seq, func(uint64) (sign.Signed, error) { return signed, nil }); err != nil {
		return nil, proofError(err)
	}
	r.VerifierKey, err = newestSigner(h.backend.Tree.Signing(), signed.Note)
	return r, err
}

// findErasure returns the entry with a subject's newest status, or a 404 problem if the subject has
// no status that records an erasure.
func findErasure(r EntryReader, id erasure.SubjectID) (e *ledger.Entry, s erasure.Status, err error) {
	e, err = r.Get(erasure.StatusKey(id), ledger.Selector{})
	if errors.As(err, new(*ledger.NotFoundError)) {
		err = nil
	} else if err == nil && system.IsRecord(&e.Record) {
		s, err = erasure.ParseStatus(e.Value)
	}
	if err != nil {
		return e, s, err
	}
	if s.Erased == 0 {
		err = noErasureRecorded()
	}
	return e, s, err
}

func noErasureRecorded() error {
	return &problem{status: http.StatusNotFound, code: codeSubjectNotFound, detail: "no erasure is recorded for this subject"}
}
