package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/witness"
)

// maxReceiptBytes is larger than any receipt of erasure.
const maxReceiptBytes = 512 << 10

// isErasureReceipt reports whether a file claims to be a receipt of erasure.
func isErasureReceipt(data []byte) bool {
	var doc struct{ Format string }
	return len(data) <= maxReceiptBytes && json.Unmarshal([]byte(plaintext.DecodeDocument(data)), &doc) == nil &&
		doc.Format == evidence.ReceiptFormat
}

// verifyReceipt is like verifyEvidence for a receipt of erasure. The argument is the name or the id
// of the expected subject.
func (vc *verifyCmd) verifyReceipt(data []byte, keys []string, policy *witness.Policy, args []string) error {
	if vc.flags.opts.HasValue {
		return &usageError{"--value cannot be checked against a receipt of erasure"}
	}
	var r *client.ErasureReceipt
	err := vc.checkSignedFile(data, keys, func(keys []string) (_, _ string, err error) {
		r, err = acceptAnyReceipt(client.CheckErasureReceipt(data, keys...))
		if err != nil {
			return "", "", err
		}
		if len(args) > 0 && (r.Subject == "" || args[0] != r.Subject) && !strings.EqualFold(args[0], r.SubjectID) {
			return "", "", &client.ProofError{Step: "subject", Err: errors.New("the receipt does not name the subject " + humanize.Key(args[0]))}
		}
		if policy != nil {
			err = r.CheckPolicy(policy)
		}
		return r.VerifierKey, r.Checkpoint.Note, err
	})
	if err != nil {
		return err
	}

	shortfall := checkErased(r, vc.flags.requiresErasure)
	verdict := "verified"
	if shortfall != nil {
		verdict = nameReceipt(r)
	}
	if err := vc.out.printErasure(r, true, verdict, nil, nil); err != nil {
		return err
	}
	if errors.Is(shortfall, errExpiryReceipt) {
		// Unlike a pending erasure, an expiry disproves the claim for which the file was presented.
		return &statusError{exitCorrupt, shortfall.Error()}
	}
	return shortfall
}

var (
	errExpiryReceipt       = errors.New("--require-erasure=false accepts the receipt of an expiry")
	errErasureNeedsReceipt = &usageError{"--require-erasure applies only to --proof with a receipt of erasure"}
)

// acceptAnyReceipt also returns the receipt of an expiry or a pending erasure, so that a command can print it.
func acceptAnyReceipt(r *client.ErasureReceipt, err error) (*client.ErasureReceipt, error) {
	if other, ok := errors.AsType[*client.NotErasedError](err); ok {
		return other.Receipt, nil
	}
	return r, err
}

// checkErased implements --require-erasure.
func checkErased(r *client.ErasureReceipt, isRequired bool) error {
	switch {
	case !isRequired:
		return nil
	case r.Expired:
		return fmt.Errorf("%w; %w", &client.NotErasedError{Receipt: r}, errExpiryReceipt)
	case !r.Complete:
		return fmt.Errorf("%w; --require-erasure=false accepts this one", &client.NotErasedError{Receipt: r})
	}
	return nil
}

// nameReceipt returns one word for what a receipt shows.
func nameReceipt(r *client.ErasureReceipt) string {
	switch {
	case r.Expired:
		return "expired"
	case !r.Complete:
		return "pending"
	}
	return "erased"
}

// saveReceipt writes a receipt to a file, unless name is empty.
func (pr *printer) saveReceipt(r *client.ErasureReceipt, name string) error {
	if name == "" {
		return nil
	}
	return pr.overwriteResult(name, userfile.Private, r.JSON())
}

// printErasure prints what a receipt states, and a conclusion that starts with verdict. signed
// indicates that a trusted key has signed the receipt. The reports may be nil.
func (pr *printer) printErasure(r *client.ErasureReceipt, signed bool, verdict string, plaintext *plaintextReport, namesakes *namesakeReport) error {
	recordedAt, fingerprint := r.Time().Format(humanize.TimeLayout), client.Fingerprint(r.VerifierKey)
	if pr.json {
		return json.NewEncoder(pr.stdout).Encode(struct {
			Verified      bool             `json:"verified"`
			Signed        bool             `json:"signed"`
			Subject       string           `json:"subject,omitempty"`
			SubjectID     string           `json:"subject_id"`
			Tenant        string           `json:"tenant,omitempty"`
			Reached       []client.Subject `json:"reached,omitempty"`
			ErasedThrough uint32           `json:"erased_through"`
			Expired       bool             `json:"expired,omitempty"`
			WasErased     bool             `json:"was_erased,omitempty"`
			Complete      bool             `json:"complete"`
			PendingReason string           `json:"pending_reason,omitempty"`
			DestroyAt     time.Time        `json:"destroy_at,omitzero"`
			Hold          bool             `json:"hold"`
			Seq           uint64           `json:"seq"`
			Time          string           `json:"time"`
			Origin        string           `json:"origin"`
			Fingerprint   string           `json:"fingerprint"`
			Receipt       json.RawMessage  `json:"receipt"`
			Plaintext     *plaintextReport `json:"plaintext,omitempty"`
			Namesakes     *namesakeReport  `json:"namesakes,omitempty"`
			Remains       *client.Remains  `json:"remains,omitempty"`
		}{true, signed, r.Subject, r.SubjectID, r.Tenant, r.Reached, r.ErasedThrough, r.Expired, r.WasErased,
			r.Complete, r.PendingReason, r.DestroyAt, r.Hold, r.Record.Seq,
			recordedAt, r.Checkpoint.Origin, fingerprint, bytes.TrimSpace(r.JSON()), plaintext, namesakes, r.Remains})
	}
	p := humanize.Printer{W: pr.stdout}
	if r.Subject != "" {
		p.Printf("subject      %s\n", humanize.Key(r.Subject))
	}
	p.Printf("id           %s\n", r.SubjectID)
	if r.Tenant != "" && len(r.Reached) == 0 {
		p.Printf("reached      the subject of this name in the tenant %s\n", humanize.Line(r.Tenant))
	}
	for _, s := range r.Reached {
		p.Printf("reached      the subject of this name in the tenant %s, id %s\n", humanize.Line(s.Tenant), humanize.Line(s.ID))
	}
	p.Printf("recorded     entry %d, %s\n", r.Record.Seq, recordedAt)
	if r.Hold {
		p.Printf("hold         a legal hold prevents further erasure\n")
	}
	p.Printf("ledger       %s, %d entries, root %s\n", humanize.Line(r.Checkpoint.Origin), r.Checkpoint.Size, r.Checkpoint.Root)
	p.Printf("fingerprint  %s\n", fingerprint)
	state := "were destroyed"
	if !r.Complete {
		state = "are to be destroyed, but not yet that this is complete"
	}
	p.Printf("%s: the ledger records that the subject's keys through generation %d %s\n", verdict, r.ErasedThrough, state)
	if r.WasErased {
		p.Printf("this is an expiry, which leaves newer values readable; the subject was also erased before it\n")
	} else if r.Expired {
		p.Printf("this is an expiry, which leaves newer values readable; the subject was not erased\n")
	}
	if r.PendingReason != "" {
		p.Printf("pending: the values can no longer be read, and %s\n", describePending(r.PendingReason, r.DestroyAt))
	}
	if plaintext != nil {
		plaintext.print(&p)
	}
	if namesakes != nil {
		namesakes.print(&p)
	}
	return p.Err
}

// describePending states when the keys of a pending erasure will be destroyed. at may be zero.
func describePending(reason string, at time.Time) string {
	when := "when the key store can be used again"
	if !at.IsZero() {
		when = "at " + at.Format(time.RFC3339)
	}
	return fmt.Sprintf("the keys will be destroyed %s (%s)", when, humanize.Line(reason))
}

// errEncryptedValue explains why a file cannot confirm an expected value.
func errEncryptedValue(e *client.EvidenceRecord) error {
	if e.Expired {
		return fmt.Errorf("the value of entry %d has expired, so it cannot be checked or saved", e.Seq)
	}
	if e.Erased {
		return fmt.Errorf("the value of entry %d was erased, so it cannot be checked or saved", e.Seq)
	}
	return fmt.Errorf("entry %d is encrypted, so only evidence with values can confirm its value", e.Seq)
}
