package client

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

var errNothingProven = errors.New("client: the evidence has no proof")

// Portable returns the proof as text that CheckPortable, or any other C2SP tlog-proof verifier, can
// check offline. It contains the entry's record, with the hash of the value but not the value
// itself. If the checkpoint is unsigned, the text would prove nothing, and Portable returns an
// *UnsignedError.
func (e *Evidence) Portable() (string, error) {
	p := e.proof
	if p == nil {
		return "", errNothingProven
	}
	if _, signatures, err := tlog.ParseCheckpoint(p.Ledger.Checkpoint); err == nil && signatures == "" {
		return "", &UnsignedError{Checkpoint: e.Checkpoint}
	}
	t := tlog.Proof{Extra: p.Record, Index: p.Ledger.Index, Path: p.Ledger.Proof, Checkpoint: p.Ledger.Checkpoint}
	return t.Text()
}

// CheckPortable verifies a portable proof offline: one of the verifier keys must have signed a
// checkpoint that includes the entry, or have endorsed its signer; see [Client.AddKeyChain]. The
// proof does not show that the entry is still its key's newest version. [Refused]
// reports true for verification errors. With an error, the returned Evidence lists the steps that
// passed.
func CheckPortable(text string, verifiers ...string) (*Evidence, error) {
	_, note, _ := strings.Cut(text, "\n\n")
	verifiers = trust.FollowChain(note, verifiers)
	e, err := checkPortable(text, verifiers)
	if !errors.Is(err, ErrClientTooOld) && errors.Is(excuseSigner(err, note, verifiers), ErrInconclusive) {
		p, _, _ := parsePortable(text) // checkPortable has parsed it.
		if _, invalid := p.Check(Claim{Key: p.Key}); invalid != nil {
			return e, invalid
		}
	}
	return e, err
}

// checkPortable is like CheckPortable, but follows no key chain.
func checkPortable(text string, verifiers []string) (*Evidence, error) {
	p, v, err := verify.CheckPortable(text, verifiers)
	err = convertError(err)
	if v == nil {
		return &Evidence{}, err
	}
	e := evidenceOf(proofOf(p), v, Claim{})
	c, _, _ := tlog.ParseCheckpoint(p.Ledger.Checkpoint) // Its signature is valid.
	signature := Step{"signature", fmt.Sprintf("of %s, %d entries, by %s", c.Origin, c.Size, strings.Join(trustedOf(p.Ledger.Checkpoint, verifiers), ", "))}
	e.Steps = append([]Step{signature}, e.Steps...)
	if err != nil {
		return e, err
	}
	e.markSigned()
	return e, nil
}

// CheckValue checks that value is the value of the proven entry.
func (e *Evidence) CheckValue(value []byte) error { return e.CheckPlaintext(value, "", nil) }

// CheckPlaintext is like CheckValue for an encrypted entry. It also checks the name of the subject.
// A read returns the salt with the value.
func (e *Evidence) CheckPlaintext(value []byte, subject string, salt []byte) error {
	if e.proof == nil {
		return errNothingProven
	}
	claim, v := Claim{Value: value, HasValue: true, Subject: subject, Salt: salt}, verify.Inclusion{Record: e.Record}
	err := verify.CheckValue(e.proof.toVerifier(), &v, verify.Claim(claim))
	e.addChecks(&v, claim)
	return convertError(err)
}
