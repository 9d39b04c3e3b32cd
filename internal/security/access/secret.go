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
	// secretMark begins every secret, so that scanners of repositories and logs find one that was left there.
	secretMark  = "scribe_"
	secretBytes = 32
)

var secretText = base32.StdEncoding.WithPadding(base32.NoPadding)

// ErrSecret says that a text is no secret of this package's making.
var ErrSecret = errors.New("not a key: one begins with scribe_ and has 52 letters and digits behind it")

// NewSecret draws a secret: what a client shows, as Bearer token or as password.
func NewSecret(random io.Reader) (string, error) {
	var b [secretBytes]byte
	if _, err := io.ReadFull(random, b[:]); err != nil {
		return "", err
	}
	return secretMark + strings.ToLower(secretText.EncodeToString(b[:])), nil
}

// Redact leaves the secrets out of a text, such as a name in whose place one was pasted. Half a secret is left out too.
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

// Hash is the SHA-256 of a secret, all that is kept of it.
type Hash [sha256.Size]byte

// HashSecret returns what the table knows a secret by. Letter case and white space around it do not matter.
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

// decodeSecret reads what secretText writes, in either letter case. Every request is held up by it, and the standard decoder takes two
// allocations.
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

// MarshalText writes the hash in hex.
func (h Hash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

// UnmarshalText reads what MarshalText writes.
func (h *Hash) UnmarshalText(b []byte) error {
	if n, err := hex.Decode(h[:], b[:min(len(b), 2*len(h))]); err != nil || n != len(h) || len(b) != 2*len(h) {
		return fmt.Errorf("access: %.70q is no SHA-256", b)
	}
	return nil
}
