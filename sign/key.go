package sign

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"golang.org/x/mod/sumdb/note"
)

// ErrKey indicates that a string is not a valid key. Errors never include the string, because it
// may be a private key.
var ErrKey = errors.New("sign: invalid ledger key")

const (
	privatePrefix = "PRIVATE+KEY+"
	// maxKeyBytes is the maximum length of an encoded private or public key.
	maxKeyBytes = MaxOriginBytes + 128
	// MaxOriginBytes is the maximum length of an origin, which appears in every checkpoint and key
	// name.
	MaxOriginBytes = 255
)

// A Key is a ledger's private Ed25519 signing key for one origin. Formatting or logging it shows
// only the public part.
type Key struct {
	signer   note.Signer
	secret   *string // a pointer, so that package fmt prints only its address
	verifier string
}

// NewKey generates a key for an origin.
func NewKey(origin string, random io.Reader) (*Key, error) {
	if err := CheckOrigin(origin); err != nil {
		return nil, err
	}
	secret, _, err := note.GenerateKey(random, origin)
	if err != nil {
		return nil, fmt.Errorf("sign: generate a key: %w", err)
	}
	return ParseKey(secret)
}

// ParseKey parses the output of [Key.Secret], ignoring surrounding white space.
func ParseKey(secret string) (*Key, error) {
	secret = strings.TrimSpace(secret)
	if len(secret) > len(privatePrefix)+maxKeyBytes {
		return nil, ErrKey
	}
	signer, err := note.NewSigner(secret)
	if err != nil || CheckOrigin(signer.Name()) != nil {
		return nil, ErrKey
	}
	// NewSigner has checked the format: a name and a hash, neither containing +, then the encoded
	// algorithm and seed, which may contain +.
	parts := strings.SplitN(strings.TrimPrefix(secret, privatePrefix), "+", 3)
	seed, err := base64.StdEncoding.DecodeString(parts[len(parts)-1])
	if err != nil || len(seed) != 1+ed25519.SeedSize {
		// Unreachable: NewSigner has decoded the same text, and checked the length of the seed.
		return nil, ErrKey
	}
	public := ed25519.NewKeyFromSeed(seed[1:]).Public().(ed25519.PublicKey)
	verifier, err := note.NewEd25519VerifierKey(signer.Name(), public)
	if err != nil {
		// Unreachable: it rejects only a key of the wrong length, and NewKeyFromSeed returns none.
		return nil, ErrKey
	}
	return &Key{newFastSigner(signer, seed[1:]), &secret, verifier}, nil
}

// Origin returns the origin, which is the first line of the checkpoints that the key signs.
func (k *Key) Origin() string { return k.signer.Name() }

// Verifier returns the public key in C2SP signed-note form: the origin, hash and key, joined by
// "+".
func (k *Key) Verifier() string { return k.verifier }

// Secret returns the private key as text. Store it only in a file with mode 0600.
func (k *Key) Secret() string { return *k.secret }

// String returns the public key.
func (k *Key) String() string { return k.verifier }

// GoString returns the public key.
func (k *Key) GoString() string { return k.verifier }

// LogValue returns the public key.
func (k *Key) LogValue() slog.Value { return slog.StringValue(k.verifier) }

// IsVerifier reports whether text is a public key in the form returned by Key.Verifier.
func IsVerifier(text string) bool {
	_, err := note.NewVerifier(text)
	return err == nil
}
