package sign

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/tlog"
)

// ErrUnsigned says that a note has no signature of the keys that count.
var ErrUnsigned = errors.New("sign: the checkpoint is not signed by a key of the ledger")

// ErrNoSigner says that nobody can sign for the ledger at present: no member within reach has its key, or it has none yet.
var ErrNoSigner = errors.New("nobody can sign for the ledger now")

// Signed is a checkpoint with the signed note that says so. The zero Signed is none.
type Signed struct {
	tlog.Checkpoint
	Note string // C2SP signed note: the checkpoint's text, and signatures of the ledger's keys and of witnesses
}

// Checkpoint returns the signed note of a checkpoint. All keys are for its origin.
func Checkpoint(c *tlog.Checkpoint, keys ...*Key) (string, error) {
	text, err := c.Text()
	if err != nil {
		return "", err
	}
	for _, k := range keys {
		if k.Origin() != c.Origin {
			return "", fmt.Errorf("sign: a key for the origin %q does not sign a checkpoint of %q", k.Origin(), c.Origin)
		}
	}
	return signText(text, keys...)
}

func signText(text string, keys ...*Key) (string, error) {
	if len(keys) == 0 {
		return "", errors.New("sign: no key to sign with")
	}
	signers := make([]note.Signer, len(keys))
	for i, k := range keys {
		signers[i] = k.signer
	}
	signed, err := note.Sign(&note.Note{Text: text}, signers...)
	return string(signed), err
}

// Open reads a signed checkpoint, and checks that one of the keys has signed it, each as Key.Verifier returns it. Signatures of
// others are passed over; a wrong one of these keys is an error. Errors: tlog.ErrMalformed, ErrUnsigned, ErrKey.
func Open(text string, verifiers ...string) (tlog.Checkpoint, error) {
	c, signatures, err := tlog.ParseCheckpoint(text)
	switch {
	case err != nil:
		return tlog.Checkpoint{}, err
	case signatures == "":
		return tlog.Checkpoint{}, ErrUnsigned
	}
	if err := checkSignatures(text, c.Origin, verifiers); err != nil {
		return tlog.Checkpoint{}, err
	}
	return c, nil
}

// checkSignatures checks that one of the keys for an origin has signed a note.
func checkSignatures(text, origin string, verifiers []string) error {
	known := make([]note.Verifier, 0, len(verifiers))
	for i, text := range verifiers {
		v, err := note.NewVerifier(strings.TrimSpace(text))
		if err != nil {
			return fmt.Errorf("%w: %w", ErrKey, err)
		}
		twice := slices.ContainsFunc(verifiers[:i], func(other string) bool { return strings.TrimSpace(other) == strings.TrimSpace(text) })
		if v.Name() == origin && !twice {
			known = append(known, v)
		}
	}
	n, err := note.Open([]byte(text), note.VerifierList(known...))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnsigned, err)
	}
	for _, s := range n.Sigs { // package note ignores the padding bits of base64, so one byte could be changed unnoticed
		if _, err := base64.StdEncoding.Strict().DecodeString(s.Base64); err != nil {
			return fmt.Errorf("%w: %w", ErrUnsigned, &note.InvalidSignatureError{Name: s.Name, Hash: s.Hash})
		}
	}
	return nil
}
