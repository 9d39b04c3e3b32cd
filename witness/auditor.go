package witness

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"io"
	"strings"
	"time"
	"unicode"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
)

const auditorSecretPrefix = "PRIVATE+AUDITOR+"

// An Auditor is the private key with which an auditor cosigns the checkpoints that it has checked. See
// docs/reference/format/audit.md.
type Auditor struct {
	public  cosig.Key
	private *ed25519.PrivateKey // a pointer, so that package fmt prints only its address
}

// NewAuditor generates a key. Its name gets the prefix "auditor/" unless it has it.
func NewAuditor(name string, random io.Reader) (*Auditor, error) {
	_, private, err := ed25519.GenerateKey(random)
	if err != nil {
		return nil, err
	}
	name = strings.TrimPrefix(name, cosig.AuditorPrefix)
	a := &Auditor{cosig.KeyOf(cosig.AuditorPrefix+name, private), &private}
	if _, err := cosig.ParseAuditorKey(a.Verifier()); err != nil || name == "" || strings.ContainsFunc(name, unicode.IsControl) {
		return nil, errors.New("an auditor's name must have 1 to 190 bytes, and no white space or plus sign")
	}
	return a, nil
}

// ParseAuditor parses the result of [Auditor.Secret], ignoring surrounding white space.
func ParseAuditor(secret string) (*Auditor, error) {
	rest, hasPrefix := strings.CutPrefix(strings.TrimSpace(secret), auditorSecretPrefix)
	name, encoded, _ := strings.Cut(rest, "+")
	seed, err := base64.StdEncoding.DecodeString(encoded)
	if !hasPrefix || err != nil || len(seed) != ed25519.SeedSize {
		return nil, errors.New("not an auditor's private key; make one with scribe audit keygen")
	}
	private := ed25519.NewKeyFromSeed(seed)
	return &Auditor{cosig.KeyOf(name, private), &private}, nil
}

// Secret returns the private key as text. Store it only in a file with mode 0600.
func (a *Auditor) Secret() string {
	return auditorSecretPrefix + a.public.Name() + "+" + base64.StdEncoding.EncodeToString(a.private.Seed())
}

// Verifier returns the public key, which readers use to check a confirmation.
func (a *Auditor) Verifier() string { return a.public.String() }

// Cosign returns a signed checkpoint with the auditor's cosignature.
func (a *Auditor) Cosign(note string, at time.Time) (string, error) {
	note = a.public.Cosign(note, at, *a.private)
	_, _, err := a.public.Open(note)
	return note, err
}
