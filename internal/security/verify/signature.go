package verify

import (
	"errors"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// CheckSignature checks that one of the verifier keys has signed a checkpoint, and that all
// signatures by those keys are valid. It returns a *SignatureError.
func CheckSignature(text string, seen tlog.Checkpoint, verifiers []string) error {
	return CheckSignatureWith(nil, text, seen, verifiers)
}

// CheckSignatureWith is like CheckSignature, but keeps the parsed keys in cache, which may be nil.
func CheckSignatureWith(cache *sign.KeyCache, text string, seen tlog.Checkpoint, verifiers []string) error {
	if _, err := cache.Open(text, verifiers...); err != nil {
		return &SignatureError{seen, text, errors.As(err, new(*note.InvalidSignatureError)), err}
	}
	return nil
}

// TrustedSigner returns one of the verifier keys that has signed a checkpoint. It prefers the key
// named, which is known to have signed it.
func TrustedSigner(text string, seen tlog.Checkpoint, named string, verifiers []string) (string, error) {
	if err := CheckSignature(text, seen, verifiers); err != nil || slices.Contains(verifiers, named) {
		return named, err
	}
	// During a rotation, two keys sign.
	return verifiers[slices.IndexFunc(verifiers, func(v string) bool { return CheckSignature(text, seen, []string{v}) == nil })], nil
}

// checkNamedKey checks the syntax of the verifier key that a document names.
func checkNamedKey(key string) error {
	if _, err := note.NewVerifier(key); err != nil || strings.ContainsAny(key, "\r\n") {
		return invalidProof("document", "verifier_key is malformed")
	}
	return nil
}
