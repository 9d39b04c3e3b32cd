package client

import (
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/security/verify"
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
	r, err := converted(verify.CheckReceipt(document))
	if err != nil {
		return nil, err
	}
	return &ErasureReceipt{SubjectID: r.SubjectID, Subject: r.Subject, ErasedThrough: r.Status.Erased,
		Complete: !r.Status.IsPending(), Hold: r.Status.Hold, Record: r.Record, VerifierKey: r.VerifierKey,
		Checkpoint: SignedCheckpoint{r.Checkpoint, r.Note}, document: document}, nil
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
	return convertError(verify.CheckErased(value, r.SubjectID, r.ErasedThrough))
}
