package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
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
	// Expired and WasErased are as in SubjectStatus.
	Expired, WasErased bool
	// Record is the entry that states all of the above. It may be later than the erasure.
	Record      tlog.Record
	Checkpoint  SignedCheckpoint
	VerifierKey string // the key with which the checkpoint was verified; see [Fingerprint]
	// PendingReason states why the keys are not destroyed yet, and DestroyAt when they will be, if that
	// is known. Only [Client.Erase] sets them. They are the server's claim, and not part of the receipt.
	PendingReason string
	DestroyAt     time.Time
	// Left is nil unless the erasure leaves, or may leave, readable values under the same name. Tenant is
	// the tenant whose subject an erasure without a tenant has reached. They are claims too.
	Left   *Namesakes
	Tenant string
	// Reached has the ID and Tenant of each tenant's subject that [Client.EraseAllPrefixes] has covered. It
	// is a claim too.
	Reached []Subject
	// Remains and Plaintext describe what stays readable. Only an erasure sets them, and they are claims too.
	Remains   *Remains
	Plaintext *Plaintext

	document      string
	isFromArchive bool // an archive reader has served it, so it may lack a later erasure
}

// CheckErasureReceipt verifies a receipt of erasure offline. One of the verifier keys must have
// signed it, or have endorsed its signer through the receipt's key chain. The caller must
// check that it is for the expected subject. The error is a [*NotErasedError] if the receipt is genuine,
// but shows only an expiry or a pending erasure. [Refused] reports true for all other errors except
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
	return requireErasure(r)
}

// A NotErasedError indicates that a receipt is genuine, but shows only an expiry or a pending erasure. A
// caller that accepts those takes the receipt from the error.
type NotErasedError struct {
	Receipt *ErasureReceipt // verified; either Expired is set, or Complete is not
}

func (e *NotErasedError) Error() string {
	const expiry = "the receipt is for an expiry, which leaves newer values readable; "
	switch {
	case e.Receipt.WasErased:
		// That erasure does not count, because the receipt shows neither its time nor what it covered.
		return expiry + "the subject was erased earlier, but may have been written to since: " +
			"use the receipt of that erasure, or erase the subject again"
	case e.Receipt.Expired:
		return expiry + "the subject was not erased"
	}
	return "the receipt is for a pending erasure, whose keys are not destroyed yet; fetch a new receipt once they are"
}

// requireErasure returns r if it shows a complete erasure of the person, and otherwise a *NotErasedError.
func requireErasure(r *ErasureReceipt) (*ErasureReceipt, error) {
	if r.Expired || !r.Complete {
		return nil, &NotErasedError{Receipt: r}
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
		Expired: r.Status.IsExpiry(), WasErased: r.Status.IsExpiry() && r.Status.WasErased(),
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

// provenStatus returns how far the receipt erases its subject, and in which entry.
func (r *ErasureReceipt) provenStatus() verify.ProvenStatus {
	return verify.ProvenStatus{Status: erasure.Status{Erased: r.ErasedThrough}, Seq: r.Record.Seq}
}

// maxProvenErasures is the number of remembered statuses at which a client forgets them all.
const maxProvenErasures = 1 << 14

// provenErasures remembers the statuses that are consistent with the pin.
type provenErasures struct {
	mu       sync.Mutex
	era      uint64 // of the history in which they were accepted
	statuses map[erasure.SubjectID]rememberedStatus
}

type rememberedStatus struct {
	verify.ProvenStatus
	size uint64 // of the tree in which a server presented the status as the newest
}

// lookUp returns a subject's status from a tree of at least minSize entries, or the zero status.
func (p *provenErasures) lookUp(id erasure.SubjectID, minSize, era uint64) verify.ProvenStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.statuses[id]
	if p.era != era || known.size < minSize {
		return verify.ProvenStatus{}
	}
	return known.ProvenStatus
}

// add remembers statuses that are proven in the tree of the given size.
func (p *provenErasures) add(statuses subjectStatuses, size, era uint64, thresholds *threshold.Set) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isFull := thresholds.IsReached("client.maxProvenErasures", len(p.statuses), maxProvenErasures)
	if p.statuses == nil || p.era != era || isFull {
		p.era, p.statuses = era, make(map[erasure.SubjectID]rememberedStatus)
	}
	for id, status := range statuses {
		if status.Erased >= p.statuses[id].Erased { // A concurrent read may have proven a later one.
			p.statuses[id] = rememberedStatus{status, size}
		}
	}
}

// isErasureRemembered reports whether a remembered status erases the value of r, and agrees on
// whether that was an expiry.
func (vc *valueChecker) isErasureRemembered(r *tlog.Record, isExpired bool) bool {
	envelope, isEncrypted := erasure.ParseEnvelope(r.ContentType)
	_, era := vc.checkpoints.history.currentPin()
	status := vc.erasures.lookUp(envelope.Key.Subject, 0, era)
	return isEncrypted && status.IsErased(envelope.Key) && status.IsExpiry() == isExpired
}

// rememberReceipt remembers the status of a receipt that was requested in the given era.
func (vc *valueChecker) rememberReceipt(id erasure.SubjectID, r *ErasureReceipt, era uint64) {
	vc.erasures.add(subjectStatuses{id: r.provenStatus()}, r.Checkpoint.Size, era, vc.thresholds)
}

// checkContent verifies what a response claims about the value of a proven record, and reports whether
// the value has expired. A different claim about that is no error, because the subject's status can
// advance between the response and the receipt.
func (vc *valueChecker) checkContent(ctx context.Context, via sender, claimed content, r *tlog.Record) (isExpired bool, _ error) {
	if err := convertError(claimed.Check(r)); err != nil || !claimed.Erased {
		return false, err
	}
	envelope, _, _ := verify.EnvelopeOf(r)
	_, era := vc.checkpoints.history.currentPin()
	if vc.isErasureRemembered(r, claimed.Expired) {
		return claimed.Expired, nil
	}
	// A node that serves stale reads may lag behind the node that reported the value as erased.
	receipt, err := vc.fetchErasureReceipt(ctx, via.throughLeader(), claimed.SubjectID)
	rejection, isResponse := errors.AsType[*Error](err)
	switch {
	case IsCode(err, CodeSubjectNotFound) && isResponse && rejection.applied != "":
		return false, archiveLacksErasureError(r)
	case IsCode(err, CodeSubjectNotFound, CodeNoRoute):
		return false, invalidProof("status", "the server calls entry %d erased, but has no receipt: %v", r.Seq, err)
	case err != nil:
		return false, proofRequestError("proving the erasure", err)
	}
	vc.rememberReceipt(envelope.Key.Subject, receipt, era)
	err = receipt.checkCovers(r)
	if err != nil && receipt.isFromArchive {
		return false, archiveLacksErasureError(r)
	}
	return receipt.Expired, err
}

// archiveLacksErasureError is no violation, because a server that is further may have reported the erasure.
func archiveLacksErasureError(r *tlog.Record) error {
	return fmt.Errorf("%w: entry %d was reported as erased, but an archive reader lacks that erasure; "+
		"repeat the call, or ask a node", ErrInconclusive, r.Seq)
}

// ErasureReceipt returns a receipt for the newest erasure of the subject with the given id. It returns a
// [*NotErasedError] if that erasure is pending, or if the subject's newest status is an expiry.
// If the subject has had neither an erasure nor an expiry, it returns an *Error with CodeSubjectNotFound, which is not proven.
//
// It verifies the receipt, and accepts its checkpoint as Verify does. Without Options.Verifiers, it
// verifies the receipt with the key that the receipt names.
func (c *Client) ErasureReceipt(ctx context.Context, subjectID string) (*ErasureReceipt, error) {
	r, err := c.values.fetchErasureReceipt(ctx, c.direct(), subjectID)
	if err != nil {
		return r, err
	}
	c.embedKeyChain(ctx, &r.Checkpoint, &r.document)
	return requireErasure(r)
}

func (vc *valueChecker) fetchErasureReceipt(
	ctx context.Context, via sender, subjectID string,
) (*ErasureReceipt, error) {
	id, err := erasure.ParseSubjectID(subjectID)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	a, err := via.do(ctx, &call{
		method: http.MethodGet,
		target: "/v1/proof/erasure/" + id.String(),
		limit:  maxProofBytes,
	})
	if err != nil {
		return nil, err
	}
	receipt, err := vc.acceptErasureReceipt(ctx, via, a.body, id.String())
	if err != nil {
		return nil, err
	}
	receipt.isFromArchive = a.header.Get(appliedHeader) != ""
	return receipt, nil
}

// acceptErasureReceipt verifies the receipt for a subject, and accepts its checkpoint.
func (vc *valueChecker) acceptErasureReceipt(
	ctx context.Context, via sender, data []byte, subjectID string,
) (*ErasureReceipt, error) {
	r, err := checkErasureReceipt(data)
	if err != nil {
		return nil, err
	}
	if r.SubjectID != subjectID {
		return nil, invalidProof("status", "the receipt is for subject %s, want %s", r.SubjectID, subjectID)
	}
	if _, err := vc.checkpoints.acceptCosigned(ctx, via, r.Checkpoint.Note); err != nil {
		return nil, err
	}
	if vc.checkpoints.verifiesReads() {
		if r.VerifierKey, err = trustedSigner(r.Checkpoint, r.VerifierKey, vc.checkpoints.verifiersOf(r.Checkpoint.Origin)); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// erasedError returns the error for a read of an erased value.
func (d *dispatcher) erasedError(v *Value) error {
	outcome := "was erased"
	if v.Expired {
		outcome = "has expired"
	}
	return &Error{Endpoint: d.describe(), Status: http.StatusGone, Code: CodeErased, Seq: v.Seq, HasSeq: true,
		SubjectID: v.SubjectID, Expired: v.Expired, Proven: v.Proven, Detail: fmt.Sprintf("the value of entry %d %s", v.Seq, outcome)}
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
