package cosig

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Key types, as numbered by C2SP signed-note.
const (
	TypeNote        = 1 // Ed25519 over a note's text, used by logs
	typeCosignature = 4 // Ed25519 over cosignature/v1, used by witnesses
	typeMLDSA       = 6 // ML-DSA-44, which is recognized but not supported
)

const (
	maxKeyBytes = 8 << 10 // maximum length of an encoded key of any type, including ML-DSA
	idBytes     = 4
)

// A Key is a public Ed25519 key for cosignature/v1.
type Key struct {
	name   string
	id     uint32
	public ed25519.PublicKey
}

// ParseKey parses a verifier key of the form name+id+key, as published by a witness's operator.
func ParseKey(text string) (Key, error) {
	name, id, kind, key, err := SplitKey(text)
	switch {
	case err != nil:
		return Key{}, err
	case kind == TypeNote:
		return Key{}, errors.New("this is a log's key (type 1); a witness key has type 4")
	case kind == typeMLDSA:
		return Key{}, errors.New("this is an ML-DSA key (type 6), which this release does not support; use the witness's Ed25519 key (type 4)")
	case kind != typeCosignature:
		return Key{}, fmt.Errorf("unsupported key type %d; this release supports only type 4 (Ed25519) for witnesses", kind)
	case len(key) != ed25519.PublicKeySize:
		return Key{}, fmt.Errorf("the key has %d bytes, want %d", len(key), ed25519.PublicKeySize)
	case id != KeyID(name, kind, key):
		return Key{}, errors.New("the key's name, id and key data do not match; copy the whole key again")
	}
	return Key{name, id, key}, nil
}

// Name returns the name that the witness uses in its signature lines.
func (k *Key) Name() string { return k.name }

// Public returns the Ed25519 key.
func (k *Key) Public() ed25519.PublicKey { return k.public }

// String returns the form that ParseKey reads.
func (k *Key) String() string {
	return fmt.Sprintf("%s+%08x+%s", k.name, k.id, base64.StdEncoding.EncodeToString(append([]byte{typeCosignature}, k.public...)))
}

// SplitKey parses a verifier key of any type. It does not check the ID, which depends on the type.
func SplitKey(text string) (name string, id uint32, kind byte, key []byte, err error) {
	wrong := errors.New("is not a verifier key of the form name+id+key")
	name, rest, ok1 := strings.Cut(text, "+")
	hexID, encoded, ok2 := strings.Cut(rest, "+")
	if !ok1 || !ok2 || len(text) > maxKeyBytes || !isKeyName(name) || len(hexID) != 2*idBytes {
		return "", 0, 0, nil, wrong
	}
	n, err := strconv.ParseUint(hexID, 16, 32)
	if err != nil {
		return "", 0, 0, nil, wrong
	}
	b, ok := decodeBase64(encoded)
	if !ok || len(b) < 2 {
		return "", 0, 0, nil, wrong
	}
	return name, uint32(n), b[0], b[1:], nil
}

// KeyID returns the hash that identifies a key in signature lines.
func KeyID(name string, kind byte, key []byte) uint32 {
	h := sha256.New()
	h.Write([]byte(name + "\n"))
	h.Write([]byte{kind})
	h.Write(key)
	return binary.BigEndian.Uint32(h.Sum(nil))
}

// isKeyName reports whether s is a valid signer name in a signed note.
func isKeyName(s string) bool {
	return s != "" && utf8.ValidString(s) && !strings.Contains(s, "+") && strings.IndexFunc(s, unicode.IsSpace) < 0
}

// decodeBase64 accepts only the canonical encoding.
func decodeBase64(s string) ([]byte, bool) {
	b, err := base64.StdEncoding.Strict().DecodeString(s)
	// Re-encoding catches the line breaks that the decoder skips.
	return b, err == nil && base64.StdEncoding.EncodeToString(b) == s
}
