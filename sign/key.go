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

// ErrKey says that a text is no key. What it says is in no message, since it may be a private one.
var ErrKey = errors.New("sign: no key of a ledger")

const (
	privatePrefix = "PRIVATE+KEY+"
	// maxKeyBytes bounds the text of a key, private or public.
	maxKeyBytes = MaxOriginBytes + 128
	// MaxOriginBytes bounds an origin: it stands in every checkpoint, and in the names of keys.
	MaxOriginBytes = 255
)

// Key is a private key of a ledger, Ed25519, for one origin. However it is printed, only its public part shows.
type Key struct {
	signer   note.Signer
	secret   string
	verifier string
}

// NewKey draws a key for an origin.
func NewKey(origin string, random io.Reader) (*Key, error) {
	if err := CheckOrigin(origin); err != nil {
		return nil, err
	}
	secret, _, err := note.GenerateKey(random, origin)
	if err != nil {
		return nil, fmt.Errorf("sign: draw a key: %w", err)
	}
	return ParseKey(secret)
}

// ParseKey reads what Secret returns, with or without white space around it.
func ParseKey(secret string) (*Key, error) {
	secret = strings.TrimSpace(secret)
	if len(secret) > len(privatePrefix)+maxKeyBytes {
		return nil, ErrKey
	}
	signer, err := note.NewSigner(secret)
	if err != nil || CheckOrigin(signer.Name()) != nil {
		return nil, ErrKey
	}
	// NewSigner has checked that name and hash, which have no +, are followed by the algorithm and a seed, whose text may have one.
	parts := strings.SplitN(strings.TrimPrefix(secret, privatePrefix), "+", 3)
	seed, err := base64.StdEncoding.DecodeString(parts[len(parts)-1])
	if err != nil || len(seed) != 1+ed25519.SeedSize {
		return nil, ErrKey
	}
	public := ed25519.NewKeyFromSeed(seed[1:]).Public().(ed25519.PublicKey)
	verifier, err := note.NewEd25519VerifierKey(signer.Name(), public)
	if err != nil {
		return nil, ErrKey
	}
	return &Key{signer, secret, verifier}, nil
}

// Origin is the first line of the checkpoints that the key signs.
func (k *Key) Origin() string { return k.signer.Name() }

// Verifier is the public key, as C2SP signed-note writes it: origin, hash and key, joined by "+".
func (k *Key) Verifier() string { return k.verifier }

// Secret is the private key as text. It belongs into a file of mode 0600, and nowhere else.
func (k *Key) Secret() string { return k.secret }

// String is the public key.
func (k *Key) String() string { return k.verifier }

// GoString is the public key, too.
func (k *Key) GoString() string { return k.verifier }

// LogValue is the public key, too.
func (k *Key) LogValue() slog.Value { return slog.StringValue(k.verifier) }

// IsVerifier says whether a text is a public key, as Key.Verifier returns one.
func IsVerifier(text string) bool {
	_, err := note.NewVerifier(text)
	return err == nil
}
