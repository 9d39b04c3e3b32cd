package verify

import (
	"crypto/sha256"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Receipt is what a receipt of erasure proves to someone who trusts VerifierKey.
type Receipt struct {
	SubjectID, Subject string
	Status             erasure.Status
	Record             tlog.Record // the entry that has Status as its value
	Checkpoint         tlog.Checkpoint
	Note, VerifierKey  string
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

// CheckReceipt verifies a receipt with the key that it names.
func CheckReceipt(document string) (*Receipt, error) {
	w, err := decodeErasureReceipt(document)
	if err != nil {
		return nil, err
	}
	p, e, err := CheckPortable(*w.Proof, []string{*w.VerifierKey})
	if err != nil {
		return nil, err
	}
	id, status, err := CheckStatus(&e.Record, *w.Status)
	if err != nil {
		return nil, err
	}
	if *w.SubjectID != id.String() {
		return nil, invalidProof("status", "entry %d is not the status of subject_id %.40q", e.Record.Seq, *w.SubjectID)
	}
	if w.Subject != nil || w.Salt != nil {
		salt, _ := DecodeSalt(valueOrZero(w.Salt))
		if salt == nil || w.Subject == nil || erasure.NewSubjectID((*erasure.Salt)(salt), *w.Subject) != id {
			return nil, invalidProof("subject", "the name and the salt do not give the subject's id")
		}
	}
	return &Receipt{*w.SubjectID, valueOrZero(w.Subject), status, e.Record, e.Checkpoint, p.Ledger.Checkpoint, *w.VerifierKey}, nil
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

// CheckStatus verifies that the proven record r, with the given value, erases values of a subject.
func CheckStatus(r *tlog.Record, value string) (id erasure.SubjectID, s erasure.Status, err error) {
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

// CheckErased verifies that a proven erasure of a subject through a generation covers a record's value.
func CheckErased(value *tlog.Record, subjectID string, through uint32) error {
	envelope, isEncrypted, err := EnvelopeOf(value)
	switch key := envelope.Key; {
	case err != nil:
		return err
	case !isEncrypted:
		return invalidProof("status", "entry %d is not encrypted, so it cannot be erased", value.Seq)
	case key.Subject.String() != subjectID || key.Generation > through:
		return invalidProof("status", "the receipt for subject %s through generation %d does not cover entry %d, which has subject %s and generation %d",
			subjectID, through, value.Seq, key.Subject, key.Generation)
	}
	return nil
}
