package sign

import (
	"crypto/fips140"

	"github.com/oasisprotocol/curve25519-voi/primitives/ed25519"
	"golang.org/x/mod/sumdb/note"
)

// A fastSigner signs with curve25519-voi, which is faster than crypto/ed25519. Ed25519 is
// deterministic, so both produce the same bytes.
type fastSigner struct {
	note.Signer // has the key's name and hash

	// sign holds the private key in a closure, because package fmt can print any field, and can follow
	// a pointer.
	sign func(message []byte) []byte
}

// newFastSigner returns a signer that is equivalent to standard, whose private key has the given seed.
func newFastSigner(standard note.Signer, seed []byte) note.Signer {
	if fips140.Enabled() {
		return standard // Only Go's own implementation is validated.
	}
	private := ed25519.NewKeyFromSeed(seed)
	return &fastSigner{Signer: standard, sign: func(message []byte) []byte { return ed25519.Sign(private, message) }}
}

// Sign implements note.Signer.
func (s *fastSigner) Sign(message []byte) ([]byte, error) { return s.sign(message), nil }
