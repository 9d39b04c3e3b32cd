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

// ErrUnsigned indicates that a note has no valid signature by a trusted key.
var ErrUnsigned = errors.New("sign: the checkpoint is not signed by a key of the ledger")

// ErrNoSigner indicates that the ledger cannot currently sign. Either no reachable member has the
// signing key, or the ledger has no key yet.
var ErrNoSigner = errors.New("no member can currently sign for the ledger")

// Signed is a checkpoint together with its signed note. The zero Signed means no checkpoint.
type Signed struct {
	tlog.Checkpoint
	Note string // C2SP signed note: the checkpoint's text and the signatures of the ledger and its witnesses
}

// Checkpoint returns the signed note for a checkpoint. All keys must be for its origin.
func Checkpoint(c *tlog.Checkpoint, keys ...*Key) (string, error) {
	text, err := c.Text()
	if err != nil {
		return "", err
	}
	for _, k := range keys {
		if k.Origin() != c.Origin {
			return "", fmt.Errorf("sign: a key for origin %q cannot sign a checkpoint of %q", k.Origin(), c.Origin)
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

// Open parses a signed checkpoint and checks that it is signed by one of verifiers, which are in
// the form returned by Key.Verifier. It ignores signatures by other keys, but an invalid signature
// by one of the verifiers is an error. It may return tlog.ErrMalformed, ErrUnsigned or ErrKey.
func Open(text string, verifiers ...string) (tlog.Checkpoint, error) {
	return (*KeyCache)(nil).Open(text, verifiers...)
}

// Open is like the function [Open].
func (kc *KeyCache) Open(text string, verifiers ...string) (tlog.Checkpoint, error) {
	c, signatures, err := tlog.ParseCheckpoint(text)
	switch {
	case err != nil:
		return tlog.Checkpoint{}, err
	case signatures == "":
		return tlog.Checkpoint{}, ErrUnsigned
	}
	if err := kc.checkSignatures(text, c.Origin, verifiers); err != nil {
		return tlog.Checkpoint{}, err
	}
	return c, nil
}

// checkSignatures checks that the note is signed by one of the verifiers for origin.
func (kc *KeyCache) checkSignatures(text, origin string, verifiers []string) error {
	known := make([]note.Verifier, 0, len(verifiers))
	for i, text := range verifiers {
		v, err := kc.verifier(strings.TrimSpace(text))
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
	// package note ignores base64 padding bits, so a changed byte could go unnoticed
	for _, s := range n.Sigs {
		if _, err := base64.StdEncoding.Strict().DecodeString(s.Base64); err != nil {
			return fmt.Errorf("%w: %w", ErrUnsigned, &note.InvalidSignatureError{Name: s.Name, Hash: s.Hash})
		}
	}
	return nil
}
