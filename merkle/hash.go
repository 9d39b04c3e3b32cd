package merkle

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

// HashSize is the length of a Hash in bytes.
const HashSize = sha256.Size

// A Hash is a SHA-256 value: a leaf hash, an interior node or a root.
type Hash [HashSize]byte

// String returns the hash in lower-case hexadecimal, as used in JSON.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// ParseHash parses the output of [Hash.String].
func ParseHash(s string) (Hash, error) {
	var h Hash
	if len(s) != 2*HashSize {
		return h, fmt.Errorf("merkle: a hash must have %d hex digits, got %d", 2*HashSize, len(s))
	}
	if _, err := hex.Decode(h[:], []byte(s)); err != nil {
		return h, fmt.Errorf("merkle: %w", err)
	}
	return h, nil
}
