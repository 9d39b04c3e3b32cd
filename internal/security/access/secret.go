package access

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
)

const (
	// secretMark is the prefix of every secret, which lets secret scanners detect leaks in
	// repositories and logs.
	secretMark  = "scribe_"
	secretBytes = 32
)

var secretText = base32.StdEncoding.WithPadding(base32.NoPadding)

// ErrSecret indicates that a string does not have the format of a secret.
var ErrSecret = errors.New(`invalid access key: expected "scribe_" followed by 52 letters and digits`)

// NewSecret generates a secret, which a client presents as a bearer token or password.
func NewSecret(random io.Reader) (string, error) {
	var b [secretBytes]byte
	if _, err := io.ReadFull(random, b[:]); err != nil {
		return "", err
	}
	return secretMark + strings.ToLower(secretText.EncodeToString(b[:])), nil
}

// Redact masks the secrets in text, such as one pasted in place of a name. It also masks partial
// secrets.
func Redact(text string) string {
	for at := 0; at+len(secretMark) <= len(text); at++ {
		behind := at + len(secretMark)
		if !strings.EqualFold(text[at:behind], secretMark) {
			continue
		}
		rest := strings.TrimLeft(text[behind:], "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789")
		if len(text)-behind-len(rest) >= secretBytes/2 {
			text = text[:behind] + "…" + rest
		}
	}
	return text
}

// Hash is the SHA-256 of a secret. The secret itself is never stored.
type Hash [sha256.Size]byte

// HashSecret returns the hash by which a table identifies secret. It ignores case and surrounding
// whitespace. It also ignores the four unused bits of the last character. A client may choose its
// own secret with any value in those bits, and the stored hash does not show which value it chose.
func HashSecret(secret string) (Hash, error) {
	secret = strings.TrimSpace(secret)
	const length = len(secretMark) + (secretBytes*8+4)/5
	if len(secret) != length || !strings.EqualFold(secret[:len(secretMark)], secretMark) {
		return Hash{}, ErrSecret
	}
	b, ok := decodeSecret(secret[len(secretMark):])
	if !ok {
		return Hash{}, ErrSecret
	}
	return sha256.Sum256(b[:]), nil
}

// decodeSecret decodes the secretText encoding in either case. It runs on every request, so it
// avoids the standard decoder's two allocations.
func decodeSecret(text string) (b [secretBytes]byte, ok bool) {
	at, bits, have := 0, uint(0), 0
	for i := range len(text) {
		c := text[i]
		switch {
		case 'a' <= c && c <= 'z':
			c -= 'a'
		case 'A' <= c && c <= 'Z':
			c -= 'A'
		case '2' <= c && c <= '7':
			c -= '2' - 26
		default:
			return b, false
		}
		bits, have = bits<<5|uint(c), have+5
		if have >= 8 && at < len(b) {
			have -= 8
			b[at] = byte(bits >> have)
			at++
		}
	}
	return b, at == len(b)
}

// MarshalText encodes the hash in hex.
func (h Hash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

// UnmarshalText decodes a hash from hex.
func (h *Hash) UnmarshalText(b []byte) error {
	if n, err := hex.Decode(h[:], b[:min(len(b), 2*len(h))]); err != nil || n != len(h) || len(b) != 2*len(h) {
		return fmt.Errorf("access: invalid SHA-256 hash %.70q", b)
	}
	return nil
}
