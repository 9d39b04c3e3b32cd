package sign

import (
	"crypto/fips140"
	"encoding/base64"
	"strings"

	"github.com/oasisprotocol/curve25519-voi/primitives/ed25519"
	"golang.org/x/mod/sumdb/note"
)

// algorithmEd25519 is the first byte of an Ed25519 verifier key (C2SP signed-note).
const algorithmEd25519 = 1

// A fastVerifier checks signatures with curve25519-voi, which is faster than crypto/ed25519. That check
// is the largest cost of a client's proven call.
//
// Ed25519 libraries differ in the unusual signatures that they accept. Members and auditors of every
// version must agree, so this verifier uses the library's mode that accepts exactly what Go accepts.
type fastVerifier struct {
	note.Verifier // has the key's name and hash
	public        ed25519.PublicKey
}

// newVerifier is like note.NewVerifier.
func newVerifier(key string) (note.Verifier, error) {
	standard, err := note.NewVerifier(key)
	if err != nil {
		return nil, err
	}
	if fips140.Enabled() {
		return standard, nil // Only Go's own implementation is validated.
	}
	fields := strings.SplitN(key, "+", 3) // the name, the hash and the key
	encoded, err := base64.StdEncoding.DecodeString(fields[2])
	if err != nil {
		return nil, err
	}
	if encoded[0] != algorithmEd25519 {
		return standard, nil
	}
	return fastVerifier{Verifier: standard, public: encoded[1:]}, nil
}

// Verify implements note.Verifier.
func (v fastVerifier) Verify(message, signature []byte) bool {
	return ed25519.VerifyWithOptions(v.public, message, signature, &ed25519.Options{Verify: ed25519.VerifyOptionsStdLib})
}
