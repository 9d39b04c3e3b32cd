package client

import (
	"crypto/sha256"
	"errors"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/evidence"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// An ErasureReceipt is a verified statement that a ledger has recorded the erasure of a subject. It
// does not prove that nobody has kept a copy of the values. Its fields describe the receipt;
// changing them does not affect the receipt itself.
type ErasureReceipt struct {
	SubjectID string
	Subject   string // the name; only the receipt of an admin has it
	// ErasedThrough is the last generation of the subject's keys that is erased. A write after the
	// erasure uses a later generation.
	ErasedThrough uint32
	Complete      bool // the keys were destroyed; otherwise their destruction is still pending
	Hold          bool // a legal hold prevents further erasure
	// Record is the entry that states all of the above. It may be later than the erasure.
	Record      tlog.Record
	Checkpoint  SignedCheckpoint
	VerifierKey string // the key with which the checkpoint was verified; see [Fingerprint]

	document string
}

type wireErasureReceipt struct {
	Format      *string `json:"format"`
	SubjectID   *string `json:"subject_id"`
	Subject     *string `json:"subject"`
	Salt        *string `json:"salt"`
	Status      *string `json:"status"`
	Proof       *string `json:"proof"`
	VerifierKey *string `json:"verifier_key"`
}

// CheckErasureReceipt verifies a receipt of erasure offline. One of the verifier keys must have
// signed it, or have endorsed its signer through the receipt's key chain. The caller must
// check that it is for the expected subject. [Refused] reports true for all errors except
// those that match [ErrInconclusive].
func CheckErasureReceipt(data []byte, verifiers ...string) (*ErasureReceipt, error) {
	r, err := checkErasureReceipt(data)
	if err != nil {
		return nil, err
	}
	verifiers = trust.FollowChain(r.Checkpoint.Note, strings.Fields(strings.Join(verifiers, " ")))
	if r.VerifierKey, err = trustedSigner(r.Checkpoint, r.VerifierKey, verifiers); err != nil {
		return nil, excuseSigner(err, r.Checkpoint.Note, verifiers)
	}
	return r, nil
}

// checkErasureReceipt verifies a receipt with the key that it names.
func checkErasureReceipt(data []byte) (*ErasureReceipt, error) {
	if len(data) > maxProofBytes {
		return nil, invalidProof("document", "a receipt has at most %d KiB", maxProofBytes>>10)
	}
	document := plaintext.DecodeDocument(data)
	w, err := decodeErasureReceipt(document)
	if err != nil {
		return nil, err
	}
	e, err := checkPortable(*w.Proof, []string{*w.VerifierKey})
	if err != nil {
		return nil, err
	}
	id, status, err := checkStatus(&e.Record, *w.Status)
	if err != nil {
		return nil, err
	}
	if *w.SubjectID != id.String() {
		return nil, invalidProof("status", "entry %d is not the status of subject_id %.40q", e.Record.Seq, *w.SubjectID)
	}
	if w.Subject != nil || w.Salt != nil {
		salt, _ := decodeSalt(valueOrZero(w.Salt))
		if salt == nil || w.Subject == nil || erasure.NewSubjectID((*erasure.Salt)(salt), *w.Subject) != id {
			return nil, invalidProof("subject", "the name and the salt do not give the subject's id")
		}
	}
	return &ErasureReceipt{SubjectID: *w.SubjectID, Subject: valueOrZero(w.Subject), ErasedThrough: status.Erased,
		Complete: !status.IsPending(), Hold: status.Hold, Record: e.Record, VerifierKey: *w.VerifierKey,
		Checkpoint: SignedCheckpoint{e.Checkpoint, e.proof.Ledger.Checkpoint}, document: document}, nil
}

func decodeErasureReceipt(document string) (*wireErasureReceipt, error) {
	var w wireErasureReceipt
	switch err := decodeExact(document, &w); {
	case w.Format != nil && *w.Format != evidence.ReceiptFormat:
		return nil, formatError(*w.Format, "a receipt of erasure has "+evidence.ReceiptFormat)
	case err != nil:
		return nil, invalidProof("document", "%w", err)
	case w.Format == nil || w.SubjectID == nil || w.Status == nil || w.Proof == nil || w.VerifierKey == nil:
		return nil, invalidProof("document", "a required field is missing: format, subject_id, status, proof or verifier_key")
	}
	return &w, checkNamedKey(*w.VerifierKey)
}

// checkStatus verifies that the proven record r, with the given value, erases values of a subject.
func checkStatus(r *tlog.Record, value string) (id erasure.SubjectID, s erasure.Status, err error) {
	id, ok := erasure.ParseStatusKey(r.Key)
	switch {
	case !ok || r.Op != tlog.OpPut || r.Principal != system.ErasurePrincipal:
		return id, s, invalidProof("status", "entry %d is not the status of a subject", r.Seq)
	case uint64(len(value)) != r.ValueSize || sha256.Sum256([]byte(value)) != r.ValueHash:
		return id, s, invalidProof("status", "the status differs from entry %d", r.Seq)
	}
	if s, err = erasure.ParseStatus([]byte(value)); err == nil && s.Erased == 0 {
		err = errors.New("the status erases nothing")
	}
	if err != nil {
		return id, s, invalidProof("status", "entry %d: %w", r.Seq, err)
	}
	return id, s, nil
}

// Time returns the time of r.Record.
func (r *ErasureReceipt) Time() time.Time { return time.UnixMicro(r.Record.Time).UTC() }

// JSON returns the receipt as a file that CheckErasureReceipt accepts.
func (r *ErasureReceipt) JSON() []byte { return []byte(r.document) }

// CheckPolicy checks the receipt's checkpoint against a policy.
func (r *ErasureReceipt) CheckPolicy(p Policy) error {
	return checkPolicy(p, r.Checkpoint, r.VerifierKey)
}

// checkCovers verifies that the receipt proves the erasure of a record's value.
func (r *ErasureReceipt) checkCovers(value *tlog.Record) error {
	envelope, isEncrypted, err := envelopeOf(value)
	switch key := envelope.Key; {
	case err != nil:
		return err
	case !isEncrypted:
		return invalidProof("status", "entry %d is not encrypted, so it cannot be erased", value.Seq)
	case key.Subject.String() != r.SubjectID || key.Generation > r.ErasedThrough:
		return invalidProof("status", "the receipt for subject %s through generation %d does not cover entry %d, which has subject %s and generation %d",
			r.SubjectID, r.ErasedThrough, value.Seq, key.Subject, key.Generation)
	}
	return nil
}
